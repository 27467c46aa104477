package texts_test

import (
	"cmp"
	"fmt"

	"symkeep/internal/crash/paste/pastetest"
)

var _ = addSamples(map[string]sample{
	"one thread from rsyslog": {"Stack trace of thread 7:#012#0  0x5010 n/a (shop + 0x10)#012#1  0x5020 n/a (shop + 0x20)", "Linux\n*[7 ] shop+0x10 shop+0x20:R"},
	"coredumpctl": {`           PID: 827 (shop)
        Signal: 11 (SEGV)
    Executable: /opt/shop/shop
       Message: Process 827 (shop) of user 1000 dumped core.

                Module linux-vdso.so.1 without build-id.
                Module libnet.so.1 from rpm net, build-id=` + pastetest.BuildID + `
                Module /opt/shop/shop (deleted) with build-id ` + pastetest.BuildID + `
                Stack trace of thread 828:
                #0  0x000055d1c0000010 n/a (/opt/shop/shop (deleted) + 0x10)
                #1  0x00007f0000001004 send (libnet.so.1 + 0x1004)
                #2  0x0000000000000001 n/a (n/a + 0x0)
                #3  0x000055d1c0000030 n/a (/opt/shop/shop (deleted) + 0x30)

                Stack trace of thread 827:
                #0  0x00007f1000001000 poll (libc.so.6 + 0x1000)
                #1  0x000055d1c0000040 n/a (/opt/shop/shop (deleted) + 0x40)
                #2  0x00007f10000891f5 n/a (libc.so.6 + 0x891f5)
                #3  0x00007f100010989c n/a (libc.so.6 + 0x10989c)
                ELF object binary architecture: AMD x86-64
`, `Linux  SIGSEGV
*[828 ] shop#+0x10 libnet.so.1#+0x1004=send:R +0x1:R:G shop#+0x30:R:G
[827 ] libc.so.6+0x1000=poll shop#+0x40:R libc.so.6+0x891f5:R libc.so.6+0x10989c:R`},
	"journal with two builds": {`Jan 02 10:00:00.123456 host systemd-coredump[9]: Process 7 (shop) of user 0 dumped core.
    Found module shop with build-id: ` + pastetest.BuildID + `
    Stack trace of thread 7:
    #0  0x000055d1c0000010 n/a (shop + 0x10)
Fri 2026-01-02 11:00:00 UTC host systemd-coredump[19]: Process 17 (shop) of user 0 dumped core.
    Stack trace of thread 17:
    #0  0x000055d1c0000020 n/a (shop + 0x20)
`, `Linux
*[7 ] shop#+0x10
[17 ] shop+0x20`},
	"journal with the line of the kernel": {`Jan 02 10:00:00 host kernel: shop[8]: segfault at 0 ip 000055d1c0001106 sp 00007ffe1f8f4308 error 4 in shop[55d1c0001000+1000]
Jan 02 10:00:00 host systemd-coredump[9]: Process 7 (shop) of user 0 dumped core.
    Stack trace of thread 8:
    #0  n/a (shop + 0x1106)
    #1  cart::total(item const*) const (shop + 0x1200)
`, "Linux  segfault at 0x0\n*[8 ] shop+0x1106 shop+0x1200=cart::total(item const*) const:R"},
	"journal in rsyslog": {`Jan  2 10:00:00 host systemd-coredump[9]: Process 7 (shop) of user 0 dumped core.#012#012Stack trace of thread 7:#012#0  0x0000000000401010 n/a (shop)#012#1  0x00007f1000027305 __libc_start_main (libc.so.6)`, `Linux
*[7 ] shop+0x401010:L +0x7f1000027305=__libc_start_main:R`},
	"journal in JSON": {`{
	"MESSAGE" : "Process 7 (shop) of user 0 dumped core.\n\nModule shop with build-id ` + pastetest.BuildID + `\nStack trace of thread 7:\n#0  0x000055d1c0000010 n/a (shop + 0x10)\n#1  0x000055d1c0000020 n/a (shop + 0x20)",
	"_PID" : "9"
}`, `Linux
*[7 ] shop#+0x10 shop#+0x20:R`},
	"journal of old systemd": {`Stack trace of thread 7:
#0  0x000055d1c0000010 n/a (shop)`, `crash: the input does not include the base address of a module in the stack trace: systemd versions before 244 do not print offsets, so use the core dump from ` + "`" + `coredumpctl dump` + "`" + ``},
})

var _ = addPrinters(map[string]printer{
	"systemd": {heading: "Stack trace of thread 7:", numbered: true, limit: 64, frame: func(n int, f trueFrame) string {
		return fmt.Sprintf("#%-2d 0x%016x %s (%s + %#x)", n, f.address, cmp.Or(f.symbol, "n/a"), f.name(), f.offset())
	}},
})
