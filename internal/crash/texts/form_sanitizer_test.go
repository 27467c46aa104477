package texts_test

import (
	"fmt"

	"symkeep/internal/crash/paste/pastetest"
)

var _ = addSamples(map[string]sample{
	"handler that imitates a sanitizer": {"#0 0x5010 (/opt/app+0x10)\n#1 0x5020 (/opt/app+0x20)\n", "\n*[0 ] app+0x10:L app+0x20:L:R:E"},
	"Chromium":                          {"#0 0x5011 (/opt/app+0x10)\n#1 0x5021 (/opt/app+0x20)\n", "\n*[0 ] app+0x10:L app+0x20:L"},
	"AddressSanitizer": {`==12==ERROR: AddressSanitizer: heap-use-after-free on address 0x502000000010 at pc 0x55d1c0001235 bp 0x7ffd sp 0x7ffd
READ of size 4 at 0x502000000010 thread T0
    #0 0x55d1c0001234  (/opt/My App (2)/app+0x1234) (BuildId: ` + pastetest.BuildID + `)
    #1 0x7f0000027249 in std::call(void (*)(int)) (/lib/libc.so.6+0x27249)
    #2 0x55d1c0001300 in main /src/app.c:9:3
    #3 0x4000  (<unknown module>)

freed by thread T0 here:
    #0 0x55d1c0000100  (/opt/My App (2)/app+0x100)
(BuildId: ` + pastetest.BuildID + `)

SUMMARY: AddressSanitizer: heap-use-after-free (/opt/app+0x1234)
`, `AddressSanitizer: heap-use-after-free at 0x502000000010
*[0 READ of size 4 at 0x502000000010 thread T0] app#+0x1234:L libc.so.6+0x27249=std::call(void (*)(int)):L +0x55d1c0001300=main /src/app.c:9:3 +0x4000
[0 freed by thread T0 here] app#+0x100:L`},
	"ThreadSanitizer": {`WARNING: ThreadSanitizer: data race (pid=9)
  Write of size 4 at 0x10 by thread T1:
    #0 inner a.c:3 (app+0x12)
    #1 outer a.c:9 (app+0x12)
    #2 <null> <null> (app+0x40)
    #3 <null> <null> (app+0x40)

  Previous write of size 4 at 0x5555569e4698 by main thread:
    #0 <null> <null> (libc.so.6+0x50)
`, `ThreadSanitizer: data race
*[0 Write of size 4 at 0x10 by thread T1] app+0x12=outer a.c:9:L app+0x40:L app+0x40:L
[0 Previous write of size 4 at 0x5555569e4698 by main thread] libc.so.6+0x50:L`},
	"sanitizers of macOS and Windows": {"#0 0x102003f14 in main+0x14 (app:arm64+0x100003f14) (BuildId: 1111111122223333444455555555555532000000200000000100000000000b00)\n" +
		`#1 0x7ff6a1b21234  (C:\Program Files (x86)\app.exe+0x140001234)`, `
*[0 ] app#+0x100003f14=main+0x14:L app.exe+0x140001234:L`},
})

var _ = addPrinters(map[string]printer{
	"sanitizer": {heading: "==7==ERROR: AddressSanitizer: SEGV on unknown address", numbered: true, frame: func(n int, f trueFrame) string {
		return fmt.Sprintf("#%d %#x  (%s+%#x)", n, f.address-f.back(), f.path, f.offset()-f.back())
	}},
})
