package texts_test

import (
	"fmt"
)

var _ = addSamples(map[string]sample{
	"Visual Studio": {">\tMy App.exe!00007ff6a1b21234()\tUnknown\n \t[External Code]\t\n \tnet.dll!net::send(int n) + 0x1a bytes\t\n" +
		" \t[Inline Frame] net.dll!pack() Line 3\tC++\n \tnet.dll!run(int n) Line 5\tC++\n \tntdll.dll!00007ffb00001000()\tUnknown\n\n" +
		"My App.exe\tC:\\My App.exe\tN/A\tNo\tCannot find or open the PDB file.\t\t1\t\t00007FF6A1B20000-00007FF6A1B45000\t[12] My App.exe\n", `Windows NT
*[0 ] My App.exe+0x1234 net.dll!net::send+0x1a=net::send(int n):R +0x0=net.dll!run(int n) Line 5:R +0x7ffb00001000=ntdll.dll!00007ffb00001000:R ...`},
	"Visual Studio with a warning": {"ntdll.dll!wait() + 0x10 bytes\n[Frames below may be incorrect and/or missing, no symbols loaded for ntdll.dll]\napp.exe!run() + 0x20 bytes\n",
		"Windows NT\n*[0 ] ntdll.dll!wait+0x10=wait() app.exe!run+0x20=run():R:G"},
	"Visual Studio in German, with generated code": {"app.exe!00400010()\tUnbekannt\n2ea0a116()\tUnbekannt\nnet.dll!run(int n) Zeile 5\tC++\napp.exe!00400020()\tUnbekannt\n" +
		"app.exe\tC:\\app.exe\t00400000-00405000\n", `Windows NT
*[0 ] app.exe+0x10 +0x2ea0a116:R +0x0=net.dll!run(int n) Zeile 5:R app.exe+0x20:R`},
	"Visual Studio with offsets from lines": {"app.exe!run(int n=1)  Line 5 + 0x9 bytes\tC++\napp.exe!run()  行6 + 0x9 字节\tC++\nkernel32.dll!@Start@12()  + 0x12 bytes\n", `Windows NT
*[0 ] +0x0=app.exe!run(int n=1)  Line 5 +0x0=app.exe!run()  行6:R kernel32.dll!Start+0x12=@Start@12():R`},
})

var _ = addPrinters(map[string]printer{"Visual Studio": {
	renames: true,
	frame: func(_ int, f trueFrame) string {
		return fmt.Sprintf("%s.dll!start() + %#x bytes", stem(f.name()), f.address-f.start)
	},
}})
