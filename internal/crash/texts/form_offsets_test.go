package texts_test

import (
	"fmt"
)

var _ = addSamples(map[string]sample{
	"callers of a scanned frame": {" 0  app + 0x10\n 1  app + 0x20\nFound by: stack scanning\n 2  app + 0x30\nFound by: call frame info\n",
		"\n*[0 ] app+0x10 app+0x20:R:G app+0x30:R:G"},
	"bare addresses around a stack": {"Backtrace:\n0x0\n0x7f0010\nshop+0x10\n0x7f0020\nshop+0x20\n00000000007f0030\n",
		"\n*[0 ] +0x0 +0x7f0010:R shop+0x10:R +0x7f0020:R shop+0x20:R +0x7f0030:R"},
	"bare addresses with numbers":  {" 0  0x7f0010\n 1  shop + 0x10\n 2  0x7f0020 <unknown>\n", "\n*[0 ] +0x7f0010 shop+0x10:R +0x7f0020:R"},
	"bare addresses around a list": {"0x7f0010\nshop+0x10\n0x7f0020\n", "\n*[0 ] +0x7f0010 shop+0x10:E +0x7f0020"},
	"addresses apart from a stack": {"0x1\n0x2\nBacktrace:\n0x3\nshop+0x10\nshop+0x20\n\n0x4\n", "\n*[0 ] +0x3 shop+0x10:R shop+0x20:R"},
	"hexadecimal numbers":          {"09 app+0x10\n0a app+0x20\n10 app+0x30\n", "\n*[0 ] app+0x10:R:E app+0x20:R app+0x30:R:E ..."},
	"fix-stacks": {"#01: ???[/opt/fire fox/libxul.so +0x1234]\n#02: Run()[libxul.so +0x20]\n#01: ???[C:\\app.exe +0x30]\n", `
[0 ] libxul.so+0x1234 libxul.so+0x20=Run():R
[0 ] app.exe+0x30`},
	"offsets": {"It crashes at app.dll+0x1234, I think.\nSee [libnet.so+0x10]  send+0x4\nC:\\My App\\My App.exe + 0X1F\napp!main+0x1a, libstdc++.so.6+0x2\n\nlibc+++0x3\n" +
		"do_exit+0x12/0x40\napp.dll:token 0x6000001+0x5\n<main+0x12>", `
[0 ] app.dll+0x1234 libnet.so+0x10:E My App.exe+0x1f:E app!main+0x1a:E libstdc++.so.6+0x2:E
[0 ] libc+++0x3:E`},
	"offsets after a date": {"2026/01/02 10:00:00 [1/2] at shop+0x10\n2026/01/02 10:00:00 [2/2] at shop+0x20", "\n*[0 ] shop+0x10 shop+0x20:R:E"},
	"minidump_stackwalk": {`Thread 0
 0  shop + 0x8

Thread 1 (crashed)
 0  shop + 0x10
    rax = 0x0000000000000000   rdx = 0x00007ffd00000010
    Found by: given as instruction pointer in context
 1  shop + 0x20
    Found by: call frame info
 2  shop + 0x30
    Found by: stack scanning
`, `
[0 ] shop+0x8
*[0 ] shop+0x10 shop+0x20:R shop+0x30:R:G`},
	"offsets below a heading": {`Backtrace:
shop+0x10
shop+0x20
`, `
*[0 ] shop+0x10 shop+0x20:R`},
	"offsets with skipped numbers": {`#8 shop+0x10
#9 shop+0x20
#10 shop+0x30
#13 shop+0x40
`, `
*[0 ] shop+0x10:R:E shop+0x20:R shop+0x30:R shop+0x40:R:E ...`},
})

var _ = addPrinters(map[string]printer{
	"bare offsets": {open: true, frame: func(n int, f trueFrame) string {
		return fmt.Sprintf("%s+%#x", f.name(), f.offset())
	}},
	"fix-stacks": {numbered: true, frame: func(n int, f trueFrame) string {
		return fmt.Sprintf("#%02d: ???[%s +%#x]", n+1, f.path, f.offset())
	}},
	"unknown form with numbers": {numbered: true, frame: func(n int, f trueFrame) string {
		return fmt.Sprintf("%2d  %s + %#x", n, f.name(), f.offset())
	}},
	"unknown form with words": {heading: "we have crashed", frame: func(n int, f trueFrame) string {
		return fmt.Sprintf("at %s+%#x", f.name(), f.offset())
	}},
	"unknown form in a handler": {numbered: true, withHandler: true, open: true, frame: func(n int, f trueFrame) string {
		return fmt.Sprintf("frame %d: [%s+%#x]", n, f.path, f.offset())
	}},
})
