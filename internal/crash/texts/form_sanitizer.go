package texts

import (
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/symfile/minidump"
	"symkeep/internal/symid"
)

// The reports of AddressSanitizer and its relatives. They correct the addresses of callers, and recent versions print a build id in each
// frame.
//
// Source: google/sanitizers, "SanitizerCommonFlags" (stack_trace_format).

var _ = register(&form{
	recognize: containsAny("#"),
	address:   exact,
	reader:    func(t *crashText) reader { return &sanitizerReader{crashText: t, corrects: sanitizerMarks(t.rest)} },
})

type sanitizerReader struct {
	*crashText
	innermost string // the first function that was printed for the address of the last frame
	corrects  bool   // the producer is known to correct addresses. Crash handlers imitate the form without doing so

	lastModule loaded.Module // its keys are expensive, and the next frame is often in it too
	lastID     string
}

var sanitizerMarks = containsAny("Sanitizer", "runtime error: ", "(BuildId: ", "<null>", "  (/", " allocated from:", " by thread T")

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

func (t *sanitizerReader) frame(line string) bool {
	line, id := cutBuildID(line)
	m := sanitizerFrame.match(line)
	if m == nil {
		if m = sanitizerOther.match(line); m != nil {
			t.addSanitized(m[1], api.CrashFrame{Module: -1, Offset: parseHex(m[2]), Function: m[3]})
		}
		return m != nil
	}
	address, path, isMachO, offset := parseHex(m[2]), m[4], m[5] != "", parseHex(m[6])
	if path != t.lastModule.Path || id != t.lastID {
		t.lastModule, t.lastID = elfModule(path, id), id
	}
	from, base := t.lastModule, api.Hex(0)
	switch {
	case isMachO:
		from = loaded.Module{Name: from.Name, Path: path, System: loaded.AppleImage{Path: path}.OfSystem()}
		if uuid, err := symid.ParseGUID(id[:min(len(id), 32)]); err == nil { // some versions print more bytes
			from.AddUUID(minidump.CodeView{Record: minidump.RSDS, GUID: uuid})
		}
	case address > offset && !strings.Contains(path, `\`):
		base = address - offset
	}
	t.corrects = t.corrects || base%2 == 1 // Chromium corrects only the offset
	function := strings.TrimSpace(strings.ReplaceAll(m[3], "<null>", ""))
	t.addSanitized(m[1], api.CrashFrame{Module: t.moduleIndex(from, base, 0), Offset: offset, Linked: true, Function: function})
	return true
}

// addSanitized adds a frame of a sanitizer. A sanitizer that had symbols prints an address once for each inlined call.
func (t *sanitizerReader) addSanitized(digits string, f api.CrashFrame) {
	number := int(parseDecimal(digits))
	stack := t.stack(number)
	if n := len(stack); n > 0 && f.Module >= 0 && stack[n-1].Module == f.Module && stack[n-1].Offset == f.Offset && f.Function != t.innermost && number == t.number+1 {
		stack[n-1].Function, t.number = api.Shorten(f.Function), number
		return
	}
	if stack == nil && number == 0 && !strings.Contains(t.above, "==") { // such as "freed by thread T0 here:"
		t.next.Name = api.Shorten(strings.TrimSuffix(t.above, ":"))
	}
	t.innermost = f.Function
	if t.corrects || number == 0 {
		t.add(number, f)
	} else {
		t.addAs(likelyReturn, number, f)
	}
}

func (t *sanitizerReader) context(line string) bool {
	if m := sanitizerCause.match(line); m != nil {
		t.setReason(m[1], m[2])
	} else if m := undefinedCause.match(line); m != nil {
		t.setReason(m[1], "")
	} else {
		return false
	}
	return true
}
