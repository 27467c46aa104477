package dumps

import (
	"cmp"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/symfile/minidump"
	"symkeep/internal/symid"
)

// This file reads the backtraces of Android, the sanitizers and glibc. All three print addresses as the linker assigned them.
//
// Sources: Android, "Diagnose native crashes"; google/sanitizers, "SanitizerCommonFlags" (stack_trace_format); backtrace(3).

var (
	//	#01 pc 0001cd8f  /data/app/base.apk!libapp.so (offset 0x8000) (net::send(int)+34) (BuildId: 0123abcd)
	tombstoneFrame = newForm("pc ", `#(\d{1,6})\s+pc\s+(?:0x)?(HEX)\s*(.*?)(?: \(deleted\))?(?: \(offset (?:0x)?HEX\))?(?: \((.*?)(?:\+\d+)?\))??$`)
	tombstoneName  = newForm("tid: ", `pid: \d+, (?:ppid: \d+, )?tid: (\d{1,18}), name: (.*?)\s*(?:>>>|$)`)
	tombstoneCause = newForm("fault addr", `signal \d+ \((\w+)\), code -?\d+(?: \((\w+)[^)]*\))?, fault addr (?:0x(HEX))?`)
	tombstoneABI   = newForm("ABI: ", `ABI: ['‘](\w+)`)
	tombstoneHeap  = newForm("allocated by", `((?:de)?allocated by thread \d+):$`)
)

// cutBuildID splits a line of a tombstone or a sanitizer in front of its build id, which may be missing.
func cutBuildID(line string) (frame, id string) {
	frame, id, _ = strings.Cut(line, "(BuildId: ")
	id, _, _ = strings.Cut(id, ")")
	return strings.TrimSpace(frame), id
}

func (t *crashText) tombstoneFrame(line string) bool {
	line, id := cutBuildID(line)
	m := tombstoneFrame.match(line)
	if m == nil {
		return false
	}
	f := api.CrashFrame{Module: -1, Offset: parseHex(m[2]), Function: strings.Trim(m[4], "? ")}
	if path := m[3]; path != "" && !strings.HasPrefix(path, "<") { // <unknown> and <anonymous:7f00> are no files
		f.Module, f.Linked = t.moduleIndex(elfModule(path, id), 0, 0), true
	}
	t.crash.System.OS = "Android"
	t.add(int(parseDecimal(m[1])), f)
	return true
}

func (t *crashText) tombstoneHeading(line string) {
	if m := tombstoneName.match(line); m != nil {
		t.start(m[2], parseDecimal(m[1]))
	} else if m := tombstoneCause.match(line); m != nil {
		t.setReason(strings.TrimSuffix(m[1]+" / "+m[2], " / "), m[3])
	} else if m := tombstoneABI.match(line); m != nil {
		t.crash.System.CPU = cpuNames[m[1]]
	} else if m := tombstoneHeap.match(line); m != nil {
		t.start(m[1], 0)
	}
}

// elfModule returns the module with a path and a build id, which may be empty.
func elfModule(path, buildID string) module {
	name := symid.BaseName(path)
	if _, library, ok := strings.Cut(name, ".apk!"); ok {
		name = library
	}
	m := module{name: name, path: path, vendor: isVendorModule(path)}
	if id, err := symid.ParseBuildID(buildID); err == nil {
		m.addBuildID(id)
	}
	return m
}

var (
	//	#1 0x55d1c0a in main (/opt/app+0x1234) (BuildId: 0123abcd)
	//	#1 main app.c:9 (app:arm64+0x100001234)
	sanitizerFrame = newForm("+0x", `#(\d{1,6})\s+(?:0x(HEX)\s+(?:in )?)?(?:(.*?) )??\(((?:[^()]|\([^()]*\))+?)(:(?:arm|x86_64|i386)\w*)?\+0x(HEX)\)$`)
	//	#1 0x55d1c0a in main /src/app.c:9:3
	//	#2 0x7f00  (<unknown module>)
	sanitizerOther = newForm("#", `#(\d{1,6}) 0x(HEX)\s+(?:in (.+)|\(<unknown module>\))`)
	sanitizerCause = newForm("Sanitizer: ", `(?:ERROR|WARNING): (\w+Sanitizer: .+?)(?: on (?:unknown )?(?:address )?(?:0x(HEX))?| \(|:|$)`)
	undefinedCause = newForm("runtime error: ", `:\d+: (runtime error: .+)`)
)

func (t *crashText) sanitizerFrame(line string) bool {
	line, id := cutBuildID(line)
	m := sanitizerFrame.match(line)
	if m == nil {
		if m = sanitizerOther.match(line); m != nil {
			t.addSanitized(m[1], api.CrashFrame{Module: -1, Offset: parseHex(m[2]), Function: m[3]})
		}
		return m != nil
	}
	address, path, isMachO, offset := parseHex(m[2]), m[4], m[5] != "", parseHex(m[6])
	from, base := elfModule(path, id), api.Hex(0)
	switch {
	case isMachO:
		from = module{name: from.name, path: path, system: appleImage{Path: path}.ofSystem()}
		if uuid, err := symid.ParseGUID(id[:min(len(id), 32)]); err == nil { // some versions print more bytes
			from.addUUID(minidump.CodeView{Record: minidump.RSDS, GUID: uuid})
		}
	case address > offset && !strings.Contains(path, `\`):
		base = address - offset
	}
	function := strings.TrimSpace(strings.ReplaceAll(m[3], "<null>", ""))
	t.addSanitized(m[1], api.CrashFrame{Module: t.moduleIndex(from, base, 0), Offset: offset, Linked: true, Function: function})
	return true
}

// addSanitized adds a frame of a sanitizer. A sanitizer that had symbols prints an address once for each inlined call.
func (t *crashText) addSanitized(digits string, f api.CrashFrame) {
	number := int(parseDecimal(digits))
	stack := t.stack(number)
	if n := len(stack); n > 0 && f.Module >= 0 && stack[n-1].Module == f.Module && stack[n-1].Offset == f.Offset && f.Function != t.innermost {
		stack[n-1].Function, t.number = shorten(f.Function), number
		return
	}
	if stack == nil && !strings.Contains(t.above, "==") { // such as "freed by thread T0 here:"
		t.start(strings.TrimSuffix(t.above, ":"), 0)
	}
	t.innermost = f.Function
	t.add(number, f)
}

func (t *crashText) sanitizerHeading(line string) {
	if m := sanitizerCause.match(line); m != nil {
		t.setReason(m[1], m[2])
	} else if m := undefinedCause.match(line); m != nil {
		t.setReason(m[1], "")
	}
}

var (
	//	/opt/app(+0x1234) [0x55d1c0a]
	//	/opt/app(main+0x1a)[0x55d1c0a]
	glibcRelative = newForm("+0", `(\S.*)\(([\w.$@]*)\+(?:0x)?(HEX)\)(?: ?\[0x(HEX)\]|$)`)
	//	/opt/app() [0x401234]
	//	/opt/app[0x401234]
	//	[0x401234]
	glibcAbsolute = newForm("[0x", `^(?:(.*[^\s()])\(\) ?|((?:.*\s)?\S*/[^\s()]+|[\w.+-]+))?\[0x(HEX)\]$`)
)

func (t *crashText) glibcFrame(line string) bool {
	f := api.CrashFrame{Module: -1, Return: true}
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
	f.Return = !t.followsSignal(f)
	t.crash.System.OS = "Linux"
	t.add(noNumber, f)
	return true
}

// followsSignal reports whether a signal has interrupted a frame of glibc, whose address then follows no call. The frame before it is
// the code to which signal handlers return. On arm64 it has a name. On x64 it is the only frame of libc between two other modules
// that has no name, and it starts at a multiple of 16. The handler may have omitted its own frame.
func (t *crashText) followsSignal(f api.CrashFrame) bool {
	inLibc := func(f api.CrashFrame) bool {
		return (f.Linked || f.Symbol != "") && f.Module >= 0 && t.crash.Modules[f.Module].Name == "libc.so.6"
	}
	handler, last := t.recent[0], t.recent[1]
	return strings.HasSuffix(last.Symbol, "_sigreturn") || inLibc(last) && last.Linked && last.Offset%16 == 0 && !inLibc(handler) && !inLibc(f)
}

// lastPath returns the path or file name at the end of a text. Only a path may contain blanks.
func lastPath(text string) string {
	if first := strings.IndexAny(text, separators); first >= 0 {
		if later := strings.LastIndex(text, " /"); later >= 0 {
			return text[later+1:]
		}
		return text[strings.LastIndexAny(text[:first], wordMarks)+1:]
	}
	return text[strings.LastIndexAny(text, wordMarks+":")+1:]
}

// wordMarks has the characters that may stand in front of a file name.
const wordMarks = " \t\"'`*([<=,"
