package texts

import (
	"cmp"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// The line with which Linux on x86 and x64 logs a fault of a process. It has one frame, and no id. It counts from the mapping of the code,
// which is not the base of the file.
//
// Source: Linux, show_signal_msg in arch/x86/mm/fault.c, show_signal in arch/x86/kernel/traps.c, and print_vma_addr in mm/memory.c.

var _ = register(&form{
	recognize: containsAny(": segfault at ", " ip:", "potentially unexpected fatal signal", ": unhandled exception: "),
	reader:    func(t *crashText) reader { return &kernelReader{t} },
	address:   exact,
	system:    "Linux",
})

type kernelReader struct{ *crashText }

var (
	//	app[4711]: segfault at 0 ip 000055d1c0001234 sp 00007ffe1f8f4308 error 4 in app[55d1c0001000+1000]
	//	traps: app[4711] general protection fault ip:55d1c0001234 sp:7ffe1f8f4308 error:0 in app[1234,55d1c0001000+1000]
	kernelFault = newForm("ip", `([^\s\[\]]*)\[(\d{1,10})\]:? (?:(segfault) at (HEX)|([a-z][a-z0-9 ]*?)) [re]?ip[: ] ?(HEX) [re]?sp[: ] ?HEX error[: ]HEX(.*)`)
	// kernelMapping matches the mapping, which may be in a line of its own. Since Linux 6.10 it begins with the offset in the file.
	kernelMapping = newForm("+", `^\s*in (.+?)(?: \(deleted\))?\[(?:(HEX),)?(HEX)\+(HEX)\]`)
	kernelOfARM   = newForm("", `potentially unexpected fatal signal|\]: unhandled exception: `)
)

func (t *kernelReader) frame(line string) bool {
	m := kernelFault.match(line)
	if m == nil {
		return false
	}
	t.setReason(m[3]+m[5], m[4])
	if strings.Contains(t.peek(), "Stack trace of thread "+m[2]+":") { // the journal also has the whole stack
		return true
	}
	f := api.CrashFrame{Module: -1, Offset: parseHex(m[6])}
	mapping := kernelMapping.match(m[7])
	if mapping == nil && m[7] == "" {
		next, _, _ := strings.Cut(t.rest, "\n")
		mapping = kernelMapping.match(next)
	}
	if mapping == nil {
		t.lacks("the kernel log line contains no file name, so either the line is truncated or the process jumped to an invalid address", "use a core dump")
	} else if start, size := parseHex(mapping[3]), parseHex(mapping[4]); f.Offset-start < size {
		f.Within = api.CodeRange{Size: size, Offset: f.Offset - start}
		f.Module, f.Offset = t.moduleIndex(elfModule(mapping[1], ""), 0, 0), cmp.Or(parseHex(mapping[2]), f.Within.Offset)
	}
	t.start(m[1], parseDecimal(m[2]))
	t.add(noNumber, f)
	t.cutOff("the kernel logs only the top frame")
	t.endStack()
	return true
}

func (t *kernelReader) context(line string) bool {
	found := kernelOfARM.match(line) != nil
	if found && t.lack == nil {
		t.lack = errKernelOfARM
	}
	return found
}

var errKernelOfARM = errmsg.New(nil, remedy.Say("use a core dump"), "this kernel message lists registers, but does not identify the file that crashed")
