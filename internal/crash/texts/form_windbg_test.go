package texts_test

import (
	"fmt"
)

var _ = addSamples(map[string]sample{
	"WinDbg": {"FAULTING_IP: app+0x1234\n # Child-SP          RetAddr               Call Site\n" +
		"00 (Inline Function) --------`--------     app!pack+0x4\n" +
		"01 000000ba`cfbfa820 00007ff8`2573e1fd     app!net::send(int n = 0n1)+0x68 [c:\\src\\net.cc @ 9]\n" +
		"*** WARNING: Unable to verify checksum for app.exe\n" +
		"02 000000ba`cfbfa900 00007ff8`2573f884     : 00000000`00000001 00000000`00000002 : app+0x1234\n" +
		"03 000000ba`cfbfa920 00000000`00000000     0x00007ff7`c62516cf\n\nChildEBP RetAddr\n" +
		"0012ff70 00401234 app+0x10\nWARNING: Stack unwind information not available. Following frames may be wrong.\n" +
		"0012ff80 00401234 00000001 kernel32!BaseThreadInitThunk+0xe (FPO: [Non-Fpo])\n", `Windows NT
[0 ] app!net::send+0x68=net::send(int n = 0n1) app+0x1234:R +0x7ff7c62516cf:R
[0 ] app+0x10 kernel32!BaseThreadInitThunk+0xe:R:G`},
	"WinDbg, twice": {"run 1:\n0012ff70 00401234 app+0x10\nrun 2:\n0012ff70 00401234 app+0x20\n", "Windows NT\n[0 ] app+0x10\n[0 ] app+0x20:E"},
	"WinDbg without calls": {"0012ff60 00401234 ntdll!KiUserExceptionDispatcher+0xf\n0012ff70 00401234 app!f+0x10\n(Inline) -------- app!g+0x4\n" +
		"0012ff80 00401234 app!h+0x10\n0012ff90 00401234 app!run<int (*)(int)> (FPO: [0,0,0]) [a.cc @ 1]\n", `Windows NT
*[0 ] ntdll!KiUserExceptionDispatcher+0xf app!f+0x10 app!h+0x10:R app!run<int (*)(int)>+0x0`},
	"WinDbg outside known functions": {"00 0019ff34 00401018 app!CloseHandle <PERF> (app+0x1000)\n01 0019ff74 00401040 app!f+0x10 <PERF> (app+0x1018)\n",
		"Windows NT\n*[0 ] app+0x1000 app+0x1018:R"},
	"WinDbg with all threads": {".  0  Id: ffc.c30 Suspend: 1 Teb: 7eeeb000 Unfrozen\n0012ff70 00401234 app+0x10\n" +
		"#  1  Id: ffc.10 Suspend: 1 Teb: 7eeea000 Unfrozen \"worker\"\nChildEBP RetAddr\n0022ff70 00401234 app+0x20\n", `Windows NT
[3120 ] app+0x10
*[16 worker] app+0x20`},
	"WinDbg's analysis": {"0012ff70 00401234 app+0x10\nSTACK_TEXT:  \n0022ff70 00401234 app+0x20\n", "Windows NT\n[0 ] app+0x10\n*[0 ] app+0x20"},
})

var _ = addPrinters(map[string]printer{
	"WinDbg": {heading: "ChildEBP RetAddr", renames: true, frame: func(n int, f trueFrame) string {
		return fmt.Sprintf("%08x 00401234 %s+%#x", 0x12f000+16*n, stem(f.name()), f.offset())
	}},
	"WinDbg with numbers": {heading: " # ChildEBP RetAddr", renames: true, numbered: true, frame: func(n int, f trueFrame) string {
		return fmt.Sprintf("%02x %08x 00401234 %s+%#x", n, 0x12f000+16*n, stem(f.name()), f.offset())
	}},
})
