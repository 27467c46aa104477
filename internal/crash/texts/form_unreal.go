package texts

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/cause"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
)

// The stacks of Unreal Engine: the portable call stacks in CrashContext.runtime-xml, which have offsets, and the stack in the log, which
// has only addresses on Windows. Neither has ids, and neither corrects the address of a caller.

var _ = register(&form{
	recognize: hasLine(portableFrame, unrealFrame),
	rank:      rankVariant, // a frame of Linux may end like one of glibc
	reader: func(t *crashText) reader {
		r := &unrealReader{crashText: t, bases: newBaseTable(t, "use CrashContext.runtime-xml or the minidump in Saved/Crashes")}
		t.atEnd = append(t.atEnd, r.addCause)
		return r
	},
	address: callersReturn,
	damaged: lazyre.New(`^\S+ +0x(?:[0-9a-f ]*$|.* \+)|^0x[0-9a-f]+ \S+!|\[Callstack\]`),
})

type unrealReader struct {
	*crashText
	bases    *baseTable
	asserted bool // the engine has stopped on its own, so the stack of the error starts with a return address
	ofThread bool // the stack is in the list of all threads

	crashType, message string // the first ones in the XML, which may follow the stack
}

var (
	// portableFrame matches the base and the offset of a frame. The crash reporter joins all frames of a stack in one line.
	//
	//	Game-Win64-Shipping 0x00007ff69f8f0000 + 23048bc
	portableFrame = newForm(" + ", `(?:^|\s)0x([0-9a-f]{13}000|0{8}f{8}) +\+ ([0-9a-f]{1,8})(?:\s|$|</)`)
	// unrealFrame matches a frame of the log. On Linux, an unknown function has its offset in the module, less 1 for a caller.
	//
	//	[Callstack] 0x00007ff696843333 Game.exe!FTask::Run() [C:\src\Task.cpp:284]
	//	0x0000733cf5c29d90 libc.so.6!UnknownFunction(0x29d8f)
	unrealFrame  = newForm("!", `(?:^|\s)0x([0-9a-f]{16}) ([^!\[\]]+)!(?:UnknownFunction\(0x(HEX)\)|(.+?)(?: \[(?:(.+):(\d{1,9}))?\]|\(\+0xHEX\)))$`)
	unrealStack  = lazyre.New(`<(P?)CallStack(?:Full)?>`)
	unrealField  = newForm("</", `<(CrashType|ErrorMessage|PlatformName|ThreadID|ThreadName)>([^<]*)<`)
	unrealReason = newForm(": ", `(?:^|\s)(?:Unhandled Exception: ((?:EXCEPTION_|SIG|0x).*)|((?:Assertion|Ensure condition) failed: .*|(?:LowLevel)?Fatal ?[eE]rror:? \[File.*))`)
)

func (t *unrealReader) frame(line string) bool {
	if m := unrealFrame.match(line); m != nil && strings.Count(line, "!UnknownFunction") <= 1 {
		t.logFrame(line, m)
		return true
	}
	tag := unrealStack().FindStringSubmatchIndex(line)
	if tag != nil {
		t.start("", 0)
		t.ofThread, line = tag[2] == tag[3], line[tag[1]:]
		if !t.ofThread && (line == "" || portableFrame.match(line) != nil) {
			t.crash.Info.Thread, t.crashes = nil, true // the message of the error may have had a stack
		}
	}
	line, _, closed := strings.Cut(line, "</")
	found := t.portableFrames(line)
	if closed && t.within() {
		t.endStack()
	}
	return found
}

func (t *unrealReader) logFrame(line string, m []string) {
	f := api.CrashFrame{Module: -1, Offset: parseHex(m[1]), Function: strings.TrimSuffix(m[4], "()"), File: m[5], Line: uint32(parseDecimal(m[6]))}
	if f.File == "" && !isSystemEntry(f) { // the name may be the nearest export
		f.Function = ""
	}
	if base := f.Offset - parseHex(m[3]); m[3] != "" && base%0x1000 <= 1 {
		t.bases.list(m[2], base&^1, 0)
	}
	t.addAs(t.meaning(m[2]), noNumber, f)
	t.bases.want(m[2], line)
}

// portableFrames reads all frames in a line. The name of a module is the text in front of its base.
func (t *unrealReader) portableFrames(line string) (found bool) {
	for {
		m := portableFrame.match(line)
		if m == nil {
			break
		}
		before, after, _ := strings.Cut(line, m[0])
		name := strings.TrimSpace(before[strings.LastIndexAny(before, ":]>")+1:]) // without the prefix of a log
		if at := strings.LastIndex(name, " 0x"); at >= 0 {
			t.addUnread(name) // a damaged frame, and the name of this one
			name = name[strings.LastIndexByte(name, ' ')+1:]
		}
		t.portableFrame(name, parseHex(m[1]), parseHex(m[2]))
		line, found = after, true
	}
	if rest := strings.TrimSpace(line); found && rest != "" {
		t.addUnread(rest)
		t.cutOff("the last frame is malformed")
	}
	return found
}

func (t *unrealReader) portableFrame(name string, base, offset api.Hex) {
	const unknown = 0xffffffff
	f := api.CrashFrame{Module: -1, Offset: base + offset}
	if offset == unknown {
		f.Offset, t.lack = 0, errmsg.New(nil, remedy.Say("use the minidump in the same directory"), "the Unreal call stack contains no module names")
	} else if name != "" {
		if t.crash.System.OS == "Linux" && strings.HasPrefix(name, "lib") && !strings.Contains(name, ".so") { // Unreal omits the extension
			name += ".so"
		}
		f.Module, f.Offset = t.namedModule(name), offset
		t.bases.list(name, base, 0)
	}
	t.addAs(t.meaning(name), noNumber, f)
}

// meaning returns the meaning of the address of the next frame, which is in a module with a name.
//
// The stack may start in the handler of the exception. Windows calls it through three functions of ntdll, which the text does not name.
func (t *unrealReader) meaning(name string) meaning {
	frames := t.stack(noNumber)
	const dispatch = 3
	inNtdll := 0
	for _, f := range slices.Backward(frames) {
		if inNtdll > dispatch || t.stem(f) != "ntdll" {
			break
		}
		inNtdll++
	}
	switch {
	case len(frames) == 0 && t.asserted && !t.ofThread:
		return allReturn
	case len(frames) == 0 && t.crash.System.OS == "Linux": // some versions start in the handler
		return likelyExact
	case inNtdll != dispatch || len(frames) == dispatch || loaded.IsVendorModule(name):
		return callersReturn
	case strings.HasPrefix(t.stem(frames[len(frames)-dispatch-1]), "vcruntime"):
		return exact
	}
	return likelyExact
}

// unrealSystems has the systems by the start of the name of a platform.
var unrealSystems = map[string]string{"Win": "Windows NT", "Lin": "Linux", "Mac": "Mac OS X", "IOS": "iOS", "And": "Android"}

func (t *unrealReader) context(line string) bool {
	if _, rest, ok := strings.Cut(line, "<ErrorMessage>"); ok && t.message == "" {
		t.message, _, _ = strings.Cut(rest, "</ErrorMessage>")
	}
	field, reason := unrealField.match(line), unrealReason.match(line)
	switch {
	case field != nil:
		t.field(field[1], strings.TrimSpace(field[2]))
	case reason != nil:
		t.setReason(reason[1]+reason[2], "")
		t.asserted, t.ofThread = reason[2] != "", false
		if strings.HasPrefix(reason[1], "SIG") {
			t.crash.System.OS = "Linux"
		}
	default:
		return false
	}
	return true
}

func (t *unrealReader) field(name, value string) {
	hasStack := t.ofThread && len(t.stacks) > 0 && t.last().form == t.form && t.lastThread().Name == ""
	switch {
	case name == "CrashType":
		t.crashType = cmp.Or(t.crashType, value)
		t.asserted = value == "Assert" || value == "Ensure"
	case name == "ErrorMessage":
		t.crash.Info.Type = cmp.Or(t.crash.Info.Type, api.Shorten(strings.TrimPrefix(value, "Unhandled Exception: ")))
	case name == "PlatformName":
		t.crash.System.OS = unrealSystems[value[:min(len(value), 3)]]
	case name == "ThreadID" && hasStack && t.lastThread().ID == 0:
		t.lastThread().ID = parseDecimal(value)
	case name == "ThreadName" && hasStack:
		t.lastThread().Name, t.ofThread = api.Shorten(value), false
	}
}

// addCause adds the cause that the XML names, unless the text has several crashes.
func (t *unrealReader) addCause() {
	if len(t.parts) == 1 {
		t.crash.Info.Cause = cmp.Or(cause.FromUnreal(t.crashType, strings.TrimSpace(t.message)), t.crash.Info.Cause)
	}
}
