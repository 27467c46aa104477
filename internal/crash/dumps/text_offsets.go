package dumps

import (
	"regexp"
	"strconv"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/symfile/msvc"
	"symkeep/internal/symid"
)

// This file reads the forms that count from the base of a module and have no ids: the stacks of WinDbg and Visual Studio, the lines
// for Mozilla's fix-stacks, and module+offset.

// namedModule returns the index of a module of which only a path or name is known.
func (t *crashText) namedModule(path string) int {
	return t.moduleIndex(module{name: symid.BaseName(path), path: path, vendor: isVendorModule(path)}, 0, 0)
}

var (
	// The commands k, kn, kb, kv and kp print an optional number, two or more addresses, and the call site:
	//
	//	01 000000ba`cfbfa900 00007ff8`2573f884     app+0x1234
	//	0012ff70 00401234 00000001 00000002 00000003 kernel32!BaseThreadInitThunk+0xe (FPO: [Non-Fpo])
	windbgFrame = newForm(" ", `^(?:([0-9a-f]{2,4}) +)?(?:(?:[0-9a-f]{8}`+"`?"+`){1,2}[ :]+){2,}(?:0x([0-9a-f`+"`"+`]{1,17})$|([\pL\pN_.<>-]+)(?:!(.+)|\+0x(HEX)(?: [(\[].*)?)?$)`)
	// windbgOffset matches a function with its parameters, and the offset. The values of parameters may look like an offset, too.
	windbgOffset = newForm("+0x", `^(.+)\+0x(HEX)(?: [(\[].*)?$`)
	// windbgRemarks matches the end of a call site without an offset.
	windbgRemarks = regexp.MustCompile(` (?:\((?:FPO|CONV|TrapFrame)\b.*|\[[^\[]* @ \d+\])$`)
	// windbgNote matches lines between the frames.
	windbgNote = newForm("", `^(?:(?:[0-9a-f]{2,4} +)?(\(Inline)|WARNING: |\*\*\* )`)
	// windbgThread matches the heading of a thread in the output of ~*k. The thread with the exception has a #.
	windbgThread = newForm(" Id: ", `^([.#])?\s*\d+\s+Id: HEX\.(HEX) Suspend: [^"]*(?:"(.*)")?`)
)

func (t *crashText) windbgFrame(line string) bool {
	if m := windbgNote.match(line); m != nil && (m[1] != "" || t.open) {
		if m[1] != "" {
			t.inlined++
		}
		return true
	}
	m := windbgFrame.match(line)
	if m == nil || m[2]+m[4]+m[5] == "" {
		return false
	}
	number := noNumber
	if m[1] != "" {
		number = int(parseHex(m[1]))
	}
	f := api.CrashFrame{Module: -1, Offset: parseHex(strings.ReplaceAll(m[2], "`", "")), Return: t.isCaller(number)}
	if m[3] != "" {
		f.Module, f.Offset, f.Function = t.namedModule(m[3]), parseHex(m[5]), windbgRemarks.ReplaceAllString(m[4], "")
		if site := windbgOffset.match(f.Function); site != nil {
			f.Function, f.Offset = site[1], parseHex(site[2])
		}
		f.Symbol = symbolOf(f.Function)
	}
	// No call precedes the start of a function, or the instruction that has raised an exception.
	if above := t.stack(number); f.Symbol != "" && f.Offset == 0 || len(above) > 0 && strings.HasPrefix(above[len(above)-1].Symbol, "KiUserExceptionDispatch") {
		f.Return = false
	}
	t.crash.System.OS = "Windows NT"
	t.add(number, f)
	return true
}

func (t *crashText) windbgHeading(line string) {
	if m := windbgThread.match(line); m != nil {
		t.start(m[3], uint64(parseHex(m[2])))
		t.crashes = m[1] == "#"
	} else if line == "STACK_TEXT:" { // !analyze prints the stack of the exception
		t.open, t.crashes = false, true
	}
}

// nameToken matches the brackets in the name of a function, and the operators that look like brackets. The parenthesis of a type follows a
// blank, as in void (__cdecl*)(int).
var nameToken = regexp.MustCompile(`\boperator ?(?:\(\)|<=>|<<?|->|>>?)|\(anonymous| \((?:[^()]*\)\()?|[<>()]`)

// symbolOf returns the name of a function without its parameters, and without the marks of a calling convention.
func symbolOf(function string) string {
	depth := 0
	for _, at := range nameToken.FindAllStringIndex(function, -1) {
		switch token := function[at[0]:at[1]]; {
		case token == "(" && depth == 0 && at[0] > 0:
			return string(msvc.TrimConvention([]byte(function[:at[0]])))
		case token == ">" || token == ")":
			depth = max(depth-1, 0)
		case !strings.HasPrefix(token, "operator"):
			depth++
		}
	}
	return string(msvc.TrimConvention([]byte(function)))
}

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
	// studioModule matches a row of the window Modules, which has the name and the addresses.
	studioModule = newForm("000-", `^([^!\t]+?\.(?i:exe|dll|pyd|node|ocx|sys))\s.*\s([0-9A-F]{8,16})-([0-9A-F]{8,16})\b`)
)

func (t *crashText) studioFrame(line string) bool {
	if m := studioAddress.match(line); m != nil { // generated code, or a damaged stack
		t.add(noNumber, api.CrashFrame{Module: -1, Offset: parseHex(m[1]), Return: t.isCaller(noNumber)})
		return true
	}
	m := studioFrame.match(line)
	switch {
	case m == nil:
		return t.open && t.crash.System.OS == "Windows NT" && studioNote.match(line) != nil // such as [External Code]
	case m[1] != "":
		return true
	}
	f := api.CrashFrame{Module: -1, Offset: parseHex(m[3]), Return: t.isCaller(noNumber), Function: m[2] + "!" + m[3] + m[4] + m[6]}
	if m[5] != "" {
		f.Module, f.Offset, f.Symbol, f.Function = t.namedModule(m[2]), parseHex(m[5]), symbolOf(m[4]), m[4]
	}
	t.crash.System.OS = "Windows NT"
	if t.add(noNumber, f); m[3] != "" {
		t.placeLater(f.Offset, "")
	}
	return true
}

func (t *crashText) studioModule(line string) {
	if m := studioModule.match(line); m != nil {
		t.addImage(module{name: m[1], path: m[1], vendor: isVendorModule(m[1])}, parseHex(m[2]), parseHex(m[3])-1)
	}
}

var (
	//	#01: ???[/opt/firefox/libxul.so +0x1234]
	fixStacksFrame = newForm(" +0x", `#(\d{1,6}): (.*)\[(.+) \+0x(HEX)\]`)
	// offsetFrame matches up to the end of the first app.dll+0x1234 or app!main+0x1a. Linux prints its own frames as name+0x1a/0x40.
	// Only the name of a template, an operator or a function with parameters or quotes may contain blanks.
	offsetFrame = newForm("+", `^(.*?[\pL\pN_+])(?:!([\w:~.$@?]+|[\w:~.$@?]*(?:[<(\x60]|operator).*?))?(?: +\+ |\+)0[xX](HEX)([/>]?)`)
	// onlyOffset matches a line that has nothing but one of these frames.
	onlyOffset   = newForm("+0x", `^(?:#\d+: .* \+0xHEX\]|\S+\+0xHEX(?:\(\))?(?:\s+Unknown)?)$`)
	offsetNumber = newForm("", `^(?:#|\[ ?)?(\d[\da-f]{0,5})[\]:.)]?\s`)
)

// offsetLine reads a line with one or more frames such as app.dll+0x1234.
func (t *crashText) offsetLine(line string, offsets Offsets) (found bool) {
	if m := fixStacksFrame.match(line); m != nil {
		t.add(int(parseDecimal(m[1])), api.CrashFrame{Module: t.namedModule(m[3]), Offset: parseHex(m[4]), Return: offsets == ReturnOffsets, Function: strings.Trim(m[2], "? ")})
		return true
	}
	if _, outer, isInlined := strings.Cut(line, " [inlined in "); isInlined { // WinDbg's offset in an inlined call is useless
		line = outer
	}
	for {
		m := offsetFrame.match(line)
		if m == nil {
			return found
		}
		path := lastPath(m[1])
		if m[4] != "" || isNumber(path) || found && strings.Trim(strings.TrimSuffix(m[1], path), " \t,;") != "" {
			return found
		}
		number := noNumber
		if n := offsetNumber.match(line); n != nil {
			number = int(parseHex(n[1])) // only the order matters, and WinDbg counts in hexadecimal
		}
		if len(t.stack(number)) == api.MaxThreadFrames { // a list of addresses, of which a node should cut off none
			t.open = false
		}
		t.add(number, api.CrashFrame{Module: t.namedModule(path), Offset: parseHex(m[3]), Symbol: symbolOf(m[2]), Function: m[2], Return: offsets == ReturnOffsets})
		line, found = line[len(m[0]):], true
	}
}

// isNumber reports whether a word is an address or a token, as in 0x6000001+0x5.
func isNumber(word string) bool {
	_, err := strconv.ParseUint(word, 0, 64)
	return err == nil
}
