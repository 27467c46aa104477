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
