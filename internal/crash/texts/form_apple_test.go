package texts_test

import (
	"fmt"
	"strings"
)

const shopUUID = "11111111-2222-3333-4444-555555555555"

var _ = addSamples(map[string]sample{
	"link register as the top frame": {"Thread 0 Crashed:\n0 App 0x000c0121 0xc0000 + 289\n0xc0000 - 0xcffff App armv7  <0123456789abcdef0123456789abcdef> /var/App\n",
		"arm\n*[0 Thread 0] App#+0x121:R"},
	"backtrace_symbols of Apple, cut": {"0 App 0x104a00200 App + 512\n1 App 0x104a00300 0x104a00000 + 76", "\n*[0 ] App+0x200:E App+0x300:R"},
	"Apple text with a signal handler": {"Thread 0 Crashed:\n0 App 0x0000000104a00200 0x104a00000 + 512\n" +
		"1 libsystem_platform.dylib 0x0000000180001038 _sigtramp + 56\n2 App 0x0000000104a00300 0x104a00000 + 768\n", `
*[0 Thread 0] App+0x200 libsystem_platform.dylib!_sigtramp+0x38:R App+0x300:R:E ...`},
	"Apple JSON with a recursion": {`{"threads":[{"id":7,"originalLength":9000,"frames":[{"imageIndex":0,"imageOffset":16},{"imageIndex":0,"imageOffset":32}]}],` +
		`"usedImages":[{"name":"App","base":4096,"uuid":"` + shopUUID + `"}]}`, `iOS
*[7 ] App#+0x10 App#+0x20:R ...`},
})

// appKitReport returns a report of macOS with an "Application Specific Backtrace" whose first frame is in a library.
func appKitReport(exception, library string) string {
	return "Exception Type: " + exception + "\nApplication Specific Backtrace 0:\n0   " + library + " 0x000000018b082cd8 0x18b080000 + 11480\n" +
		"1   App 0x0000000104a00200 App + 512\n\nThread 0 Crashed:\n0   AppKit 0x000000018f3411fc 0x18f340000 + 4604\n"
}

var _ = addSamples(map[string]sample{
	"exception that AppKit caught": {appKitReport("EXC_BREAKPOINT", "libobjc.A.dylib"), `EXC_BREAKPOINT
[0 Last Exception Backtrace] libobjc.A.dylib+0x2cd8:R App+0x200:R
*[0 Thread 0] AppKit+0x11fc`},
	"TestFlight report with inlined calls and a recursion": {"Thread 0 Crashed:\n0   App 0x0000000104a00200 check() + 4 (Cart.swift:3)\n" +
		"1   App 0x0000000104a00200 price() + 16\n2   App 0x0000000104a00300 sum() + 8\n3   App 0x0000000104a00300 sum() + 8\n", `
*[0 Thread 0] App!price()+0x10 App!sum()+0x8:R App!sum()+0x8:R`},
	"earlier exception": {appKitReport("EXC_BAD_ACCESS", "libobjc.A.dylib"), `EXC_BAD_ACCESS
[0 Application Specific Backtrace 0] libobjc.A.dylib+0x2cd8:R App+0x200:R
*[0 Thread 0] AppKit+0x11fc`},
	"backtrace without an exception": {appKitReport("EXC_BREAKPOINT", "libxpc.dylib"), `EXC_BREAKPOINT
[0 Application Specific Backtrace 0] libxpc.dylib+0x2cd8:R App+0x200:R
*[0 Thread 0] AppKit+0x11fc`},
	"Apple JSON with an exception that AppKit caught": {`{"asiBacktraces":["0   libobjc.A.dylib 0x000000018b082cd8 objc_exception_throw + 88\n` +
		`1   App 0x0000000104a00200 App + 512\n"],"threads":[{"triggered":true,"frames":[{"imageIndex":0,"imageOffset":16}]}],` +
		`"usedImages":[{"name":"App","base":4372561920,"size":8192,"uuid":"` + shopUUID + `"}]}`, `iOS
*[0 ] App#+0x10
[0 Last Exception Backtrace] libobjc.A.dylib!objc_exception_throw+0x58:R App#+0x200:R`},
})

// appleImageLine returns the line of "Binary Images" for the module of a frame.
func appleImageLine(f trueFrame) string {
	return fmt.Sprintf("%#x - ??? %s (1.0) <%032x> %s", f.base, f.name(), f.base, f.path)
}

var _ = addPrinters(map[string]printer{"Apple": {heading: "Thread 0 Crashed:", numbered: true, frame: func(n int, f trueFrame) string {
	return fmt.Sprintf("%-3d %-30s\t0x%016x %#x + %d", n, f.name(), f.address, f.base, f.offset())
}}})

var _ = addPrinters(map[string]printer{"Apple JSON": {whole: func(stack []trueFrame) string {
	var frames, images []string
	for i, f := range stack {
		frames = append(frames, fmt.Sprintf(`{"imageOffset":%d,"imageIndex":%d}`, f.offset(), i))
		images = append(images, fmt.Sprintf(`{"base":%d,"name":%q,"uuid":%q}`, f.base, f.name(), shopUUID))
	}
	return fmt.Sprintf(`{"threads":[{"frames":[%s]}],"usedImages":[%s]}`, strings.Join(frames, ","), strings.Join(images, ",\n"))
}}})
