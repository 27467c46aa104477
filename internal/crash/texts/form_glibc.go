package texts

import (
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// The lines of glibc's backtrace_symbols. They have no ids, and addresses as the linker assigned them. Many programs demangle the names,
// number the lines, or append something.
//
// Source: backtrace(3).

var _ = register(&form{
	recognize:    containsAny("+0", "[0x"),
	reader:       newGlibcReader,
	address:      allReturn,
	printsItself: true,
	lineBreak:    newForm("[0x", `(?:\) ?|/\S+)\[0xHEX\]\S?( +|$)`),
	system:       "Linux",
	damaged:      lazyre.New(`\[0x[0-9a-f]{5}|\S\(\S*\+0x|^\.?/\S+\(|^\[\d{1,3}\] \S`),
})

type glibcReader struct {
	*crashText
	label      int  // the number that the program has put in front of the last frame, or noNumber
	counts     bool // the labels of this stack count its frames
	unprefixed bool // the text has frames without a prefix
	demangled  []demangledFrame
	bases      map[stackModule]api.Hex
}

// A stackModule is a module in a stack. The stacks of a log may be of several processes.
type stackModule struct{ thread, module int }

// A demangledFrame counts from a name that the symbol table does not have in this spelling.
type demangledFrame struct {
	stackModule
	frame   int
	address api.Hex
}

func newGlibcReader(t *crashText) reader {
	r := &glibcReader{crashText: t, unprefixed: bareLibrary.occursIn(t.rest), bases: map[stackModule]api.Hex{}}
	t.atEnd = append(t.atEnd, r.placeDemangled)
	return r
}

var (
	//	/opt/app(+0x1234) [0x55d1c0a]
	//	/opt/app(main+0x1a)[0x55d1c0a]
	glibcRelative = newForm("+0", `(\S.*)\(([\w.$@]*)\+(?:0x)?(HEX)\)(?: ?\[0x(HEX)\]|$)`)
	//	/opt/app(cart_total(item const*)+0x1a) [0x55d1c0a]
	glibcDemangled = newForm("+0", `^((?:.*?[^\s(])??)\(([^\s+].*?) ?\+(?:0x)?(HEX)\) ?\[0x(HEX)\]`)
	//	/opt/app() [0x401234]
	//	/opt/app[0x401234]
	glibcAbsolute = newForm("[0x", `^(?:(.*[^\s()])\(\) ?|((?:.*\s)?\S*/[^\s()]+|[\w.+-]+))\[0x(HEX)\]`)
	//	[0x401234]
	glibcAddress = newForm("[0x", `^(.*\s)?\[0x(HEX)\](.*)`)
	glibcLabel   = newForm("", `(?:^|[\s\[(#])(\d{1,3})[\]:.)]? +$`)
)

func (t *glibcReader) frame(line string) bool {
	if m := glibcRelative.match(line); m != nil && t.endsWithPath(m[1]) {
		t.relative(m[1], m[2], parseHex(m[3]), parseHex(m[4]))
	} else if m := glibcDemangled.match(line); m != nil && m[1] != "" && !strings.HasSuffix(m[2], " ") {
		t.addDemangled(m[1], m[2], parseHex(m[3]), parseHex(m[4]))
	} else if m := glibcAbsolute.match(line); m != nil && (m[0] == line || strings.Contains(m[1]+m[2], "/") || t.within()) {
		t.absolute(m[1]+m[2], parseHex(m[3]))
	} else if m := glibcAddress.match(line); m != nil && (m[1]+m[3] == "" || t.within() && glibcLabel.match(m[1]) != nil) {
		t.addAfter(m[1], api.CrashFrame{Module: -1, Offset: parseHex(m[2])})
		t.locateLater("", addMaps)
	} else {
		return false
	}
	return true
}

// relative adds a frame that counts from a symbol, or else from its module. start is the line up to the end of the path.
func (t *glibcReader) relative(start, symbol string, offset, address api.Hex) {
	prefix, path := t.cutPath(start)
	base := api.Hex(0)
	if symbol == "" && address > offset {
		base = address - offset
	}
	f := api.CrashFrame{Module: t.moduleIndex(elfModule(path, ""), base, 0), Offset: offset, Symbol: symbol, Function: symbol, Linked: symbol == ""}
	t.addAfter(prefix, f)
	if base != 0 {
		t.bases[stackModule{t.last().thread, f.Module}] = base
	}
}

func (t *glibcReader) addDemangled(start, function string, offset, address api.Hex) {
	prefix, path := t.cutPath(start)
	f := api.CrashFrame{Module: t.moduleIndex(elfModule(path, ""), 0, 0), Offset: offset, Symbol: symbolOf(function), Function: function}
	t.addAfter(prefix, f)
	t.demangled = append(t.demangled, demangledFrame{stackModule{t.last().thread, f.Module}, len(t.lastThread().Frames) - 1, address})
}

// placeDemangled uses the addresses of frames instead of their names, if the base of the module is known.
func (t *glibcReader) placeDemangled() {
	for _, at := range t.demangled {
		base, known := t.bases[at.stackModule]
		if f := &t.crash.Threads[at.thread].Frames[at.frame]; at.address > base && (known || isFixed(at.address)) {
			f.Module, f.Symbol, f.Offset, f.Linked = at.module, "", at.address-base, true
		}
	}
}

// absolute adds a frame that has only an address. Old versions of glibc also print libraries in this way.
func (t *glibcReader) absolute(start string, address api.Hex) {
	prefix, path := t.cutPath(start)
	f := api.CrashFrame{Module: -1, Offset: address}
	if isFixed(address) {
		f.Module, f.Linked = t.moduleIndex(elfModule(path, ""), 0, 0), true
	}
	t.addAfter(prefix, f)
	if f.Module < 0 {
		t.locateLater(path, addMaps)
	}
}

// addAfter adds a frame. prefix is the text in front of its path. A number in it may as well be the id of a thread, so it only counts after
// it has risen by one.
func (t *glibcReader) addAfter(prefix string, f api.CrashFrame) {
	if t.repeatsTop(f) {
		t.endStack()
	}
	label := noNumber
	if m := glibcLabel.match(prefix); m != nil {
		label = int(parseDecimal(m[1]))
	}
	switch {
	case !t.within() || label == noNumber || t.label == noNumber:
		t.counts = false
	case label == t.label+1:
		t.counts = true
	case t.counts && label <= t.label:
		t.endStack()
		t.counts = false
	case t.counts && label > t.label+1+t.lost:
		t.cutOff("the stack trace skips some frame numbers")
		t.lost++
	}
	t.label = label
	if t.above == "EIP:" { // Redis prints the interrupted instruction in front of the stack
		t.addAs(exact, noNumber, f)
	} else {
		t.add(noNumber, f)
	}
}

func (*glibcReader) context(string) bool { return false }
