package texts_test

import (
	"fmt"
)

var _ = addSamples(map[string]sample{
	"LLVM": {`Stack dump:
0.	Program arguments: app
 #0 0x00007f0000001234 llvm::sys::PrintStackTrace(llvm::raw_ostream&, int) (/lib/libLLVM.so.19+0x1234)
 #1 0x00007f100003c050 (/lib/libc.so.6+0x3c050)
 #2 0x000055d1c0000010 (/opt/app+0x10)
 #3 0x000055d1c0000020 run(int) /src/app.cc:9:3
 #4 0x000055d1c0000030 main (/opt/app+0x30)
`, `
*[0 ] libLLVM.so.19+0x1234=llvm::sys::PrintStackTrace(llvm::raw_ostream&, int):L:R libc.so.6+0x3c050:L app+0x10:L +0x55d1c0000020=run(int):R:G app+0x30=main:L:R`},
	"LLVM without its symbolizer": {`Stack dump without symbol names (ensure you have llvm-symbolizer in your PATH):
0  app       0x0000000000401010
1  libc.so.6 0x00007f100003c050
2  libnet.so 0x00007f0000001004 send(int) + 4
`, `
*[0 ] app+0x401010:L:R +0x7f100003c050:R libnet.so!send+0x4=send(int)`},
})

var _ = addPrinters(map[string]printer{
	"LLVM": {heading: "Stack dump:", numbered: true, withHandler: true, frame: func(n int, f trueFrame) string {
		return fmt.Sprintf("#%d 0x%016x (%s+%#x)", n, f.address, f.path, f.offset())
	}},
})
