package texts_test

import "fmt"

const (
	unityModules = `C:\My Game\My Game.exe:My Game.exe (00007FF7DB010000), size: 667648 (result: 0), SymType: '-deferred-', PDB: ''
C:\My Game\cart.dll:cart.dll (00007FF9F4620000), size: 65536 (result: 0), SymType: '-exported-', PDB: 'C:\My Game\cart.dll', fileVersion: 1.0.0.0
`
	unityTop   = "========== OUTPUTTING STACK TRACE ==================\n\n0x00007FF9F4621200 (cart) NearestExport\n"
	unityOuter = "0x0000021E3438B6FB (Mono JIT Code) Cart:Total ()\n" +
		"  ERROR: SymGetSymFromAddr64, GetLastError: 'No such address.\r\r\n' (Address: 00007FF7DB0111F2)\n" +
		"0x00007FF7DB0111F2 (My Game) (function-name not available)\n0x00007FF9F4621300 (cart) [C:\\src\\cart.c:30] run \n\n" +
		"========== END OF STACKTRACE ===========\n"
	unityStack = "Windows NT\n*[0 ] cart.dll+0x1200 +0x21e3438b6fb=Cart:Total ():R My Game.exe+0x11f2:R cart.dll+0x1300=run:R"
)

var _ = addSamples(map[string]sample{
	"Unity":                         {unityModules + unityTop + unityOuter, unityStack},
	"Unity with modules in a stack": {unityTop + unityModules + unityOuter, unityStack},
	"Unity without modules": {unityTop + unityOuter,
		`crash: the input does not include the base address of cart: include the "SymType" lines from Player.log or Editor.log, or use crash.dmp`},
	"Unity's error.log": {`cart.dll caused an Access Violation (0xc0000005)
Stack Trace of Crashed Thread 7936:
0x00007FF9F4621200 (cart) NearestExport
0x00007FF9F5000010 (UnityPlayer) UnityMain

Call Stack for Thread 8200:
0x0000021E3438B6FB (Assembly-CSharp) Cart.Total()

Module 1
C:\My Game\cart.dll
Image Base: 0xf4620000  Image Size: 0x00010000
`, `Windows NT  Access Violation (0xc0000005)
*[7936 ] cart.dll+0x1200 {0x00007FF9F5000010 (UnityPlayer) UnityMain}
[8200 ] +0x21e3438b6fb=Cart.Total()`},
	"Unity on Linux": {"Caught fatal signal - signo:11 code:1 errno:0 addr:0x8\nObtained 2 stack frames.\n#0  0x007fa69e361980 in funlockfile\n#1  0x007fa69e000010 in (Unknown)\n",
		"crash: Unity logs from Linux and macOS do not include base addresses: use the core dump or the operating system's crash report"},
})

var _ = addPrinters(map[string]printer{"Unity": {
	renames: true,
	heading: "========== OUTPUTTING STACK TRACE ==================",
	frame: func(_ int, f trueFrame) string {
		return fmt.Sprintf("0x%016X (%s) (function-name not available)", f.address, stem(f.name()))
	},
	module: func(f trueFrame) string {
		return fmt.Sprintf(`C:\Shop\%[1]s.dll:%[1]s.dll (%016[2]X), size: 4194304 (result: 0), SymType: '-deferred-', PDB: ''`, stem(f.name()), f.base)
	},
}})
