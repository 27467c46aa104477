package texts

import (
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// The text that Firebase Crashlytics exports for Apple's systems. It has offsets in the modules, which are not corrected for callers,
// and the UUID of each module whose dSYM it lacks. Older exports have addresses in the process instead, and no bases.

var _ = register(&form{
	recognize: func(text string) bool {
		return containsAny(" (Missing", "Crashed: ", "Fatal Exception: ", "Crashlytics")(text) && !strings.Contains(text, "Binary Images:") &&
			hasLine(crashlyticsMissing, crashlyticsHeading)(text)
	},
	rank: rankVariant,
	reader: func(t *crashText) reader {
		r := &crashlyticsReader{crashText: t, uuids: map[string][]string{}}
		t.atEnd = append(t.atEnd, r.place)
		return r
	},
	address: callersReturn,
	damaged: lazyre.New(`^\d{1,3} +\S.*\s0x|\(Missing`),
})

type crashlyticsReader struct {
	*crashText
	read     []crashlyticsFrame
	uuids    map[string][]string // up to two for the name of a module
	absolute bool                // the text has addresses instead of offsets
}

type crashlyticsFrame struct {
	namedFrame
	uuid string
}

var (
	//	0  Shop                 0x10d6c (Missing UUID 4c4c446555553144a14939a372500a7c)
	//	1  Foundation           0x5cd38 -[NSNotificationCenter postNotificationName:object:userInfo:] + 92
	//	2  Shop                 0x392a2 Cart.total() + 26 (Cart.swift:26)
	//
	// Unlike Apple, Crashlytics does not pad a number with zeros.
	crashlyticsLine    = newForm(" 0x", `(?:^|\s)(\d{1,4}) +(\S.*?)\s+0x(0|[1-9a-f][0-9a-f]{0,15}) +(?:\(Missing(?: UUID ([0-9a-fA-F]{32}))?\)|([^0( ].*?)(?: \+ \d+)?(?: \(([^()]+):(\d{1,9})\))?)$`)
	crashlyticsMissing = newForm(" (Missing", `0xHEX +\(Missing(?:\)| UUID )`)
	crashlyticsHeading = newForm(": ", `^(?:#?\d+\. )?(Crashed|Fatal Exception|Non-fatal Exception): (.+)`)
	crashlyticsReason  = newForm("", `^((?:EXC_|SIG)[A-Z_]+(?: [A-Z_]+)?)(?: 0x(HEX))?$`)
)

// leastAddress is above the offsets in a module, and below the addresses of the system's libraries, which every stack has.
const leastAddress = 1 << 28

func (t *crashlyticsReader) frame(line string) bool {
	m := crashlyticsLine.match(line)
	if m == nil {
		return false
	}
	if n := appleNumber.match(m[2]); n != nil {
		m[1], m[2] = n[1], n[2]
	}
	number, name, uuid := int(parseDecimal(m[1])), m[2], strings.ToLower(m[4])
	f := api.CrashFrame{Module: -1, Offset: parseHex(m[3]), Function: m[5], File: m[6], Line: uint32(parseDecimal(m[7]))}
	if t.replacesInlined(number, name, f) {
		return true
	}
	if number == 0 && t.next.Name == "" { // each thread has its name above it
		t.start(t.above, 0)
	}
	if t.next.Name == api.LastException {
		t.addAs(allReturn, number, f)
	} else {
		t.add(number, f)
	}
	if known := t.uuids[name]; uuid != "" && len(known) < 2 && !slices.Contains(known, uuid) {
		t.uuids[name] = append(known, uuid)
	}
	t.absolute = t.absolute || f.Offset >= leastAddress && name != "???"
	at := frameAt{thread: t.last().thread, frame: len(t.lastThread().Frames) - 1, name: name}
	t.read = append(t.read, crashlyticsFrame{namedFrame{at, line}, uuid})
	return true
}

// replacesInlined reports whether the last frame is an inlined call in the function of f, and then replaces it. Each has a number.
func (t *crashlyticsReader) replacesInlined(number int, name string, f api.CrashFrame) bool {
	if !t.within() || number != t.number+1 || t.read[len(t.read)-1].name != name {
		return false
	}
	last := &t.lastThread().Frames[len(t.lastThread().Frames)-1]
	if last.Offset != f.Offset || last.Function == "" || f.Function == "" || last.Function == f.Function {
		return false
	}
	last.Function, last.File, last.Line, t.number = api.Shorten(f.Function), api.Shorten(f.File), f.Line, number
	return true
}

func (t *crashlyticsReader) context(line string) bool {
	heading, reason := crashlyticsHeading.match(line), crashlyticsReason.match(line)
	switch {
	case heading != nil && heading[1] == "Crashed":
		t.start(heading[2], 0)
		t.crashes = true
	case heading != nil:
		t.setReason(heading[2], "")
		t.start(api.LastException, 0)
		t.crashes = false
	case reason != nil && t.crashes && !t.within():
		t.setReason(reason[1], reason[2])
	default:
		return false
	}
	return true
}

// place gives the frames their modules. A frame with a function has no UUID, but another frame of its module may have it.
func (t *crashlyticsReader) place() {
	for _, at := range t.read {
		f := &t.crash.Threads[at.thread].Frames[at.frame]
		if known := t.uuids[at.name]; at.uuid == "" && len(known) == 1 {
			at.uuid = known[0]
		}
		switch {
		case at.name == "???":
		case !t.absolute || f.Function == "" && at.uuid != "" && f.Offset < leastAddress:
			f.Module = t.moduleIndex(appleModule(at.name, at.uuid), 0, 0)
		case f.Function == "":
			*f = api.CrashFrame{Module: -1, Text: api.Shorten(at.line)}
		}
	}
	if t.absolute {
		t.lacks("the Crashlytics export does not include module base addresses", "export it again, or use the crash report from the device")
	}
}
