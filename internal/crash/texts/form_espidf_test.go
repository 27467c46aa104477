package texts_test

const espRISCV = `Guru Meditation Error: Core  0 panic'ed (Store access fault). Exception was unhandled.

Core  0 register dump:
MEPC    : 0x42000120  RA      : 0x42000340  SP      : 0x3fc8f2f0  GP      : 0x3fc8a600
MSTATUS : 0x00001881  MTVEC   : 0x40380001  MCAUSE  : 0x00000007  MTVAL   : 0x00000008
`

var _ = addSamples(map[string]sample{
	"ESP-IDF on Xtensa": {`Guru Meditation Error: Core  1 panic'ed (LoadProhibited). Exception was unhandled.

Core  1 register dump:
PC      : 0x400d0120  PS      : 0x00060030  A0      : 0x800d0343  A1      : 0x3ffb5030
0x400d0120: read at /src/main.c:3
EXCVADDR: 0x00000008  LBEG    : 0x4000c46c  LEND    : 0x4000c477  LCOUNT  : 0xffffffff

Backtrace:0x400d011d:0x3ffb50300x400d0340:0x3ffb5050
0x400d0500:0x3ffb5070 |<-CORRUPTED
`, "LoadProhibited at 0x8\n*[0 core 1] unnamed-program+0x400d0120:L unnamed-program+0x400d0340:L unnamed-program+0x400d0500:L ..."},
	"ESP-IDF after a null call": {`PC      : 0x00000000  PS      : 0x00060030  A0      : 0x800d0343  A1      : 0x3ffb5030
Backtrace: 0xfffffffd:0x3ffb5030 0x400d0340:0x3ffb5050`, "\n*[0 ] unnamed-program+0x0:L unnamed-program+0x400d0340:L"},
	"ESP-IDF with an invalid PC": {"PC : 0x15383520 PS : 0x00060c30 A0 : 0x800d0343 A1 : 0x3fff7590",
		"\n*[0 ] unnamed-program+0x15383520:L unnamed-program+0x400d0343:L:R:G ..."},
	"ESP8266": {"PC      : 0x40100120  PS      : 0x00000030  A0      : 0x40220343  A1      : 0x3ffedf00\nBacktrace: 0x40100120:0x3ffedf00 0x40220343:0x3ffedf00",
		"\n*[0 ] unnamed-program+0x40100120:L unnamed-program+0x40220343:L:R"},
	"ESP-IDF with both cores": {`Guru Meditation Error: Core  0 panic'ed (Interrupt wdt timeout on CPU0).
Core  0 register dump:
PC      : 0x400d0120  PS      : 0x00060030  A0      : 0x800d0343  A1      : 0x3ffb5030
Backtrace: 0x400d011d:0x3ffb5030
Core  1 register dump:
PC      : 0x400d0720  PS      : 0x00060030  A0      : 0x800d0343  A1      : 0x3ffb5030
Backtrace: 0x400d071d:0x3ffb5030`, "Interrupt wdt timeout on CPU0\n*[0 core 0] unnamed-program+0x400d0120:L\n[0 core 1] unnamed-program+0x400d0720:L"},
	"ESP-IDF without registers": {"abort() was called at PC 0x400d0340 on core 0\n\nBacktrace: 0x40080120:0x3ffb5030 0x400d0340:0x3ffb5050 0xfffffffe:0x3ffb5070\n",
		"abort() was called\n*[0 ] unnamed-program+0x40080120:L unnamed-program+0x400d0340:L:R:E"},
	"ESP-IDF on RISC-V": {espRISCV, "Store access fault at 0x8\n*[0 core 0] unnamed-program+0x42000120:L unnamed-program+0x42000340:L:R:G ..."},
	"ESP-IDF on RISC-V with a backtrace": {espRISCV + "Backtrace: 0x42000120:0x3fc92120 0x42000340:0x3fc92120\n",
		"Store access fault at 0x8\n*[0 core 0] unnamed-program+0x42000120:L unnamed-program+0x42000340:L:R"},
	"ESP-IDF on RISC-V with gdb": {espRISCV + "#0  bar () at main.c:18\n#1  0x42000340 in foo () at main.c:22\n#2  app_main () at main.c:28\n#3  0x00000000 in ?? ()\n",
		"Store access fault at 0x8\n*[0 core 0] unnamed-program+0x42000120:L unnamed-program+0x42000340:L:R"},
	"ESP-IDF aborts on RISC-V": {"abort() was called at PC 0x42000501 on core 0\nCore  0 register dump:\nMEPC    : 0x40380120  RA      : 0x40380340  SP      : 0x3fc8f2f0\n",
		"abort() was called\n*[0 core 0] unnamed-program+0x40380120:L unnamed-program+0x42000501:L ..."},
})
