package texts

import (
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/sys/lazyre"
)

// The window Call Stack of Visual Studio. Its window Modules has the addresses of the modules, but no ids.

var _ = register(&form{
	recognize: hasLine(studioFrame, studioAddress, studioModule),
	rank:      rankLoose,
	address:   callersReturn,
	system:    "Windows NT",
	lineBreak: newForm("!", `(\s+|^)(?:\[Inline Frame\] )?[\w.-]+\.(?i:exe|dll)!`),
	damaged:   lazyre.New(`(?i)^\S+\.(?:exe|dll)!`),
	reader:    func(t *crashText) reader { return &studioReader{crashText: t} },
})

type studioReader struct{ *crashText }

var (
	// The window Call Stack has these forms:
	//
	//	app.exe!00007ff6a1b21234()	Unknown
	//	app.exe!net::send() + 0x1a bytes
	//	app.exe!main(int argc) Line 5	C++
	//	app.exe!main(int argc) Line 5 + 0x9 bytes	C++
	//	2ea0a116()	Unknown
	//
	// The words depend on the language of Visual Studio. An offset after a line counts from that line, so it is useless.
	studioFrame   = newForm("!", `^(\[Inline Frame\] )?([^!\t]+\.(?i:exe|dll|pyd|node|ocx|sys))!(?:([0-9a-fA-F]{8,16})\(\)|([^\t]+?\))(?: +\+ 0x(HEX) \pL+|( +\pL+ ?\d+)[^\t]*)?\s*(?:\t|$|C\+\+|Unknown))`)
	studioAddress = newForm("()", `^([0-9a-fA-F]{8}|[0-9a-fA-F]{16})\(\)(?:\s+\pL+)?\s*(?:\t|$)`)
	studioNote    = newForm("[", `^\[[^\]]*\]`)
	studioWarning = lazyre.New(`(?i)\.(?:dll|exe)\b|may be incorrect`)
	// studioModule matches a row of the window Modules, which has the name and the addresses.
	studioModule = newForm("000-", `^([^!\t]+?\.(?i:exe|dll|pyd|node|ocx|sys))\s.*\s([0-9A-F]{8,16})-([0-9A-F]{8,16})\b`)
)

func (t *studioReader) frame(line string) bool {
	if m := studioAddress.match(line); m != nil { // generated code, or a damaged stack
		t.add(noNumber, api.CrashFrame{Module: -1, Offset: parseHex(m[1])})
		return true
	}
	m := studioFrame.match(line)
	switch {
	case m == nil:
		return t.within() && t.remark(line)
	case m[1] != "":
		return true
	}
	f := api.CrashFrame{Module: -1, Offset: parseHex(m[3]), Function: m[2] + "!" + m[3] + m[4] + m[6]}
	if m[5] != "" {
		f.Module, f.Offset, f.Symbol, f.Function = t.namedModule(m[2]), parseHex(m[5]), symbolOf(m[4]), m[4]
	}
	t.add(noNumber, f)
	if m[3] != "" {
		t.placeLater(f.Offset, "")
	}
	return true
}

// remark reads a row in brackets. Its words depend on the language, but only the warning about missing symbols names a module.
func (t *studioReader) remark(line string) bool {
	m := studioNote.match(line)
	switch {
	case m == nil:
		return false
	case studioWarning().MatchString(m[0]):
		t.doubtCallers("Visual Studio marked this frame as possibly incorrect")
	case !strings.Contains(m[0], "Transition"):
		t.cutOff("Visual Studio omitted frames at " + m[0])
	}
	return true
}

func (t *studioReader) context(line string) bool {
	m := studioModule.match(line)
	if m != nil {
		t.addImage(loaded.Module{Name: m[1], Path: m[1], Vendor: loaded.IsVendorModule(m[1])}, parseHex(m[2]), parseHex(m[3])-1)
	}
	return m != nil
}
