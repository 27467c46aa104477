package dumps

import (
	"cmp"
	"regexp"
	"strings"

	"symkeep/internal/api"
)

// The lines of glibc's backtrace_symbols. They have no ids, and addresses as the linker assigned them.
//
// Source: backtrace(3).

var _ = register(&form{
	recognize: containsAny("+0", "[0x"),
	address:   allReturn,
	system:    "Linux",
	damaged:   regexp.MustCompile(`\[0x[0-9a-f]{5}|\S\(\S*\+0x`),
	reader:    func(t *crashText) reader { return &glibcReader{crashText: t} },
})

type glibcReader struct{ *crashText }

var (
	//	/opt/app(+0x1234) [0x55d1c0a]
	//	/opt/app(main+0x1a)[0x55d1c0a]
	glibcRelative = newForm("+0", `(\S.*)\(([\w.$@]*)\+(?:0x)?(HEX)\)(?: ?\[0x(HEX)\]|$)`)
	//	/opt/app() [0x401234]
	//	/opt/app[0x401234]
	//	[0x401234]
	glibcAbsolute = newForm("[0x", `^(?:(.*[^\s()])\(\) ?|((?:.*\s)?\S*/[^\s()]+|[\w.+-]+))?\[0x(HEX)\]$`)
)

func (t *glibcReader) frame(line string) bool {
	f := api.CrashFrame{Module: -1}
	if m := glibcRelative.match(line); m != nil && !strings.HasSuffix(m[1], " ") {
		f.Symbol, f.Function, f.Offset, f.Linked = m[2], m[2], parseHex(m[3]), m[2] == ""
		var base api.Hex
		if address := parseHex(m[4]); f.Linked && address > f.Offset {
			base = address - f.Offset
		}
		f.Module = t.moduleIndex(elfModule(lastPath(m[1]), ""), base, 0)
	} else if m := glibcAbsolute.match(line); m != nil { // the program was loaded where the linker put it
		f.Offset = parseHex(m[3])
		if path := cmp.Or(m[1], m[2]); path != "" {
			f.Module, f.Linked = t.moduleIndex(elfModule(lastPath(path), ""), 0, 0), true
		}
	} else {
		return false
	}
	t.add(noNumber, f)
	return true
}

func (*glibcReader) context(string) bool { return false }
