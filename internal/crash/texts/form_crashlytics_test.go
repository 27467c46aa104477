package texts_test

import "fmt"

var _ = addSamples(map[string]sample{
	"Crashlytics": {`# Crashlytics - Stack trace
# Platform: apple

Fatal Exception: NSRangeException
0  CoreFoundation                 0x99288 __exceptionPreprocess
1  My Shop                        0x1200 (Missing UUID 11111111222233334444555555555555)

Crashed: com.apple.main-thread
0  Cart                           0x300 pack() + 3 (Pack.swift:3)
1  Cart                           0x300 Cart.total() + 26 (Cart.swift:26)
2  My Shop                        0x1300 main + 12
3  ???                            0x1b2c00950 (Missing)

com.example.worker
0  Net                            0x40 (Missing)
`, `NSRangeException
[0 Last Exception Backtrace] CoreFoundation+0x99288=__exceptionPreprocess:R My Shop#+0x1200:R
*[0 com.apple.main-thread] Cart+0x300=Cart.total() My Shop#+0x1300=main:R +0x1b2c00950:R
[0 com.example.worker] Net+0x40`},
	"Crashlytics with addresses": {"#0. Crashed: main\n0  Shop               0x392a25 (Missing)\n1  libdispatch.dylib  0x1b076083 _dispatch_client_callout + 22\n",
		"crash: the Crashlytics export does not include module base addresses: export it again, or use the crash report from the device"},
})

var _ = addPrinters(map[string]printer{"Crashlytics": {heading: "Crashed: com.apple.main-thread", numbered: true, frame: func(n int, f trueFrame) string {
	return fmt.Sprintf("%-2d %-30s %#x (Missing UUID %032x)", n, f.name(), f.offset(), f.base)
}}})
