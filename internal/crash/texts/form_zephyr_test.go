package texts_test

const zephyrCortexM = `[00:00:01.250,000] <err> os: ***** HARD FAULT *****
[00:00:01.250,000] <err> os:   Fault escalation (see below)
[00:00:01.250,000] <err> os: ***** BUS FAULT *****
[00:00:01.250,000] <err> os:   BFAR Address: 0x30000000
[00:00:01.250,000] <err> os: r3/a4:  0x00000000 r12/ip:  0x00000000 r14/lr:  0x08000341
[00:00:01.250,000] <err> os: Faulting instruction address (r15/pc): 0x08000120
[00:00:01.250,000] <err> os: >>> ZEPHYR FATAL ERROR 25: Unknown error on CPU 0
[00:00:01.250,000] <err> os: Current thread: 0x20000120 (main)
`

var _ = addSamples(map[string]sample{
	"Zephyr on Cortex-M": {zephyrCortexM, `BUS FAULT at 0x30000000
*[0 main] unnamed-program+0x8000120:L unnamed-program+0x8000341:L:R:G ...`},
	"Zephyr after a reset": {zephyrCortexM + "*** Booting Zephyr OS ***\nr3/a4:  0x00000000 r12/ip:  0x00000000 r14/lr:  0xfffffffd\n" +
		"Faulting instruction address (r15/pc): 0x000001a4\n>>> ZEPHYR FATAL ERROR 4: Kernel panic on CPU 0\n", `BUS FAULT at 0x30000000
*[0 main] unnamed-program+0x8000120:L unnamed-program+0x8000341:L:R:G ...
[0 ] unnamed-program+0x1a4:L ...`},
	"Zephyr 1": {"Faulting instruction address = 0xd8a\n", "\n*[0 ] unnamed-program+0xd8a:L ..."},
	"Zephyr on ARM with a trace": {`E: r3/a4:  0x00000000 r12/ip:  0x00000000 r14/lr:  0x00000111
E: Faulting instruction address (r15/pc): 0x00000120
E: call trace:
E:      0: lr: 0x00000120 [read+0x10]
E:      1: lr: 0x00000341 [main+0x11]
E: >>> ZEPHYR FATAL ERROR 3: Kernel oops on CPU 0`, "Kernel oops\n*[0 ] unnamed-program+0x120:L unnamed-program+0x341:L:R"},
	"Zephyr on RISC-V": {`E:  mcause: 7, Store/AMO access fault
E:      ra: 80000340
E:    mepc: 80000120
E: call trace:
E:       0: fp: 80004c30 ra: 80000120
E:       1: fp: 80004c40 ra: 80000340
E: >>> ZEPHYR FATAL ERROR 0: CPU exception on CPU 0
E: Current thread: 0x80003000 (unknown)`, "Store/AMO access fault\n*[0 ] unnamed-program+0x80000120:L unnamed-program+0x80000340:L:R"},
	"Zephyr on RISC-V without frame pointers": {"E:    mepc: 80000120\nE: call trace:\nE:       0: sp: 80004c30 ra: 80000120\nE:       1: sp: 80004c40 ra: 80000340\n",
		"\n*[0 ] unnamed-program+0x80000120:L unnamed-program+0x80000340:L:R:G"},
	"Zephyr on arm64": {`E: ELR_ELn: 0x0000000040001120
E:   EC:  0x25 (Data Abort taken without a change in Exception level)
E: FAR_ELn: 0x0000000000000008
E: x18: 0x0000000000000000  lr:  0x0000000040001200
E: call trace:
E:      0: fp: 0x0000000040009f00 lr: 0x0000000040001340
E: >>> ZEPHYR FATAL ERROR 0: CPU exception on CPU 0`, `Data Abort taken without a change in Exception level at 0x8
*[0 ] unnamed-program+0x40001120:L unnamed-program+0x40001200:L:R:G unnamed-program+0x40001340:L:R`},
	"Zephyr on x86": {`E: Page fault at address 0x8 (error code 0x2)
E: EIP: 0x00100120
E: call trace:
E:      0: 0x00100120
E:      1: 0x00100340
E: >>> ZEPHYR FATAL ERROR 0: CPU exception on CPU 0`, "Page fault at 0x8\n*[0 ] unnamed-program+0x100120:L unnamed-program+0x100340:L:R"},
	"Zephyr on Xtensa": {`E:  ** CPU 0 EXCCAUSE 29 (store prohibited)
E:  **  PC 0x400d0120 VADDR (nil)
E:  **  A0 0x800d0343  SP 0x3ffb5030  A2 (nil)  A3 0x1
E: Backtrace:
E: 0x400d011d:0x3ffb5030
E: 0x400d0340:0x3ffb5050
E: CORRUPTED`, "store prohibited\n*[0 ] unnamed-program+0x400d0120:L unnamed-program+0x400d0340:L ..."},
})
