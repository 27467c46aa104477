package texts

import (
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/symfile/msvc"
	"symkeep/internal/sys/lazyre"
)

// The stacks of WinDbg. They count from a module or a function, and have no ids.

var _ = register(&form{
	recognize: hasLine(windbgColumns),
	rank:      rankLoose,
	address:   callersReturn,
	system:    "Windows NT",
	damaged:   lazyre.New("^(?:[0-9a-f]{2,4} +)?[0-9a-f]{8}(?:`[0-9a-f]{8})? [0-9a-f]{8}"),
	lineBreak: newForm("+0x", `( +|^)(?:[0-9a-f]{2} +)?(?:(?:[0-9a-f]{8}\x60?){1,2}[ :]+){2,}\S`),
	reader:    func(t *crashText) reader { return &windbgReader{crashText: t} },
})

type windbgReader struct{ *crashText }

var (
	// The commands k, kn, kb, kv and kp print an optional number, two or more addresses, and the call site:
	//
	//	01 000000ba`cfbfa900 00007ff8`2573f884     app+0x1234
	//	0012ff70 00401234 00000001 00000002 00000003 kernel32!BaseThreadInitThunk+0xe (FPO: [Non-Fpo])
	windbgFrame   = newForm(" ", `^(?:([0-9a-f]{2,4}) +)?(?:(?:[0-9a-f]{8}`+"`?"+`){1,2}[ :]+){2,}(?:0x([0-9a-f`+"`"+`]{1,17})$|([\pL\pN_.<>-]+)(?:!(.+)|\+0x(HEX)(?: [(\[].*)?)?$)`)
	windbgColumns = newForm(" ", "[0-9a-f]{8}[ :]+[0-9a-f]{8}").onlyIf(hasNeighbouringHex)
	// windbgOffset matches a function with its parameters, and the offset. The values of parameters may look like an offset, too.
	windbgOffset = newForm("+0x", `^(.+)\+0x(HEX)(?: [(\[].*)?$`)
	// windbgPerf matches a call site outside all functions that WinDbg knows. The name in front of it is only the nearest one.
	windbgPerf = newForm("<PERF>", `<PERF> \(\S+\+0x(HEX)\)`)
	// windbgRemarks matches the end of a call site without an offset.
	windbgRemarks = lazyre.New(` (?:\((?:FPO|CONV|TrapFrame)\b.*|\[[^\[]* @ \d+\])$`)
	// windbgNote matches lines between the frames.
	windbgNote = newForm("", `^(?:(?:[0-9a-f]{2,4} +)?(\(Inline)|WARNING: |\*\*\* )`)
	// windbgThread matches the heading of a thread in the output of ~*k. The thread with the exception has a #.
	windbgThread = newForm(" Id: ", `^([.#])?\s*\d+\s+Id: HEX\.(HEX) Suspend: [^"]*(?:"(.*)")?`)
)

// frame also reads a frame after an unknown prefix.
func (t *windbgReader) frame(line string) bool {
	if t.bareFrame(line) {
		return true
	}
	if !t.within() && !strings.Contains(line, "+0x") {
		return false
	}
	for i := 1; i < min(len(line), maxPrefix); i++ {
		if line[i-1] <= ' ' && strings.IndexByte("0123456789abcdef(", line[i]) >= 0 && t.bareFrame(line[i:]) {
			return true
		}
	}
	return false
}

func (t *windbgReader) bareFrame(line string) bool {
	if strings.Contains(line, "Following frames may be wrong") {
		t.doubtCallers("WinDbg marked this frame as possibly incorrect")
		return true
	}
	if m := windbgNote.match(line); m != nil && (m[1] != "" || t.within()) {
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
	f := api.CrashFrame{Module: -1, Offset: parseHex(strings.ReplaceAll(m[2], "`", ""))}
	if m[3] != "" {
		f.Module, f.Offset, f.Function = t.namedModule(m[3]), parseHex(m[5]), windbgRemarks().ReplaceAllString(m[4], "")
		if site := windbgPerf.match(f.Function); site != nil {
			f.Function, f.Offset = "", parseHex(site[1])
		} else if site := windbgOffset.match(f.Function); site != nil {
			f.Function, f.Offset = site[1], parseHex(site[2])
		}
		f.Symbol = symbolOf(f.Function)
	}
	if f.Symbol != "" && f.Offset == 0 { // no call precedes the start of a function
		t.addAs(exact, number, f)
	} else {
		t.add(number, f)
	}
	return true
}

func (t *windbgReader) context(line string) bool {
	if m := windbgThread.match(line); m != nil {
		t.start(m[3], uint64(parseHex(m[2])))
		t.crashes = m[1] == "#"
	} else if line == "STACK_TEXT:" { // !analyze prints the stack of the exception
		t.endStack()
		t.crashes = true
	} else if strings.Contains(line, " RetAddr") {
		t.endStack()
	} else {
		return false
	}
	return true
}

// nameToken matches the brackets in the name of a function, and the operators that look like brackets. The parenthesis of a type follows a
// blank, as in void (__cdecl*)(int).
var nameToken = lazyre.New(`\boperator ?(?:\(\)|<=>|<<?|->|>>?)|\(anonymous| \((?:[^()]*\)\()?|[<>()]`)

// symbolOf returns the name of a function without its parameters, and without the marks of a calling convention.
func symbolOf(function string) string {
	depth := 0
	for _, at := range nameToken().FindAllStringIndex(function, -1) {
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

// hasNeighbouringHex reports whether a word that ends with a hexadecimal number of 8 digits is followed by a word that begins with one.
func hasNeighbouringHex(line string) bool {
	const digits, size = "0123456789abcdef", 8
	afterHex := false
	for word := range strings.FieldsFuncSeq(line, func(r rune) bool { return r == ' ' || r == ':' }) {
		if afterHex && len(word) >= size && strings.Trim(word[:size], digits) == "" {
			return true
		}
		afterHex = len(word) >= size && strings.Trim(word[len(word)-size:], digits) == ""
	}
	return false
}
