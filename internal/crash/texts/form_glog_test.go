package texts_test

import (
	"cmp"
	"fmt"
)

var _ = addSamples(map[string]sample{
	"glog": {`*** Aborted at 1767348000 (unix time) try "date -d @1767348000" if you are using GNU date ***
PC: @           0x401106 (unknown)
*** SIGSEGV (@0x8) received by PID 43 (TID 0x7f00) from PID 8; stack trace: ***
    @     0x7f000003c050 (unknown)
    @           0x401106 (unknown)
    @           0x401120 main
    @                0x0 (unknown)
`, `SIGSEGV at 0x8
*[0 ] +0x7f000003c050:R unnamed-program+0x401106:L unnamed-program+0x401120=main:L:R +0x0:R`},
	"Abseil": {`[failure_signal_handler.cc : 345] RAW: *** SIGSEGV received at time=1767348000 on cpu 1 ***
[failure_signal_handler.cc : 345] RAW: PC: @           0x401106  (unknown)  price()
[failure_signal_handler.cc : 345] RAW:     @           0x402000         64  absl::AbslFailureSignalHandler()
[failure_signal_handler.cc : 345] RAW:     @     0x7f000003c050       3408  (unknown)
[failure_signal_handler.cc : 345] RAW:     @           0x401120         32  main
[failure_signal_handler.cc : 345] RAW:     @ ... and at least 3 more frames
`, `SIGSEGV
*[0 ] unnamed-program+0x402000=absl::AbslFailureSignalHandler():L:R +0x7f000003c050:R unnamed-program+0x401106=price():L unnamed-program+0x401120=main:L:R ...`},
	"glog without registers": {`PC: @                0x0 (unknown)
*** SIGSEGV (@0x0) received by PID 7 (TID 0x7f00) from PID 0; stack trace: ***
    @     0x7f1000008cfe (unknown)
    @     0x7f000003c050 (unknown)
    @           0x401136 (unknown)
    @           0x40113e (unknown)
    @               0x30 (unknown)
`, `SIGSEGV at 0x0
*[0 ] +0x7f1000008cfe:R +0x7f000003c050:R:E unnamed-program+0x401136:L unnamed-program+0x40113e:L:R +0x30:R:G`},
	"glog with modules": {`*** Check failure stack trace: ***
    @     0x55d1c0001120 (/opt/shop+0x111f)
`, `
*[0 ] shop+0x1120:L:R`},
})

var _ = addPrinters(map[string]printer{
	"glog": {heading: "*** SIGSEGV (@0x0) received by PID 7; stack trace: ***", withHandler: true, limit: 32, module: mapsLine, frame: func(n int, f trueFrame) string {
		return fmt.Sprintf("    @ %#18x %s", f.address, cmp.Or(f.symbol, "(unknown)"))
	}},
})
