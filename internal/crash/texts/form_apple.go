package texts

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/cause"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/sys/lazyre"
)

// This file reads the stacks in Apple's crash reports: the text of a .crash file, and the JSON of an .ips file. A "translated report"
// has both. apple.go names the sources.

var _ = register(&form{
	recognize: hasLine(appleFrame, appleAddresses),
	rank:      rankLoose,
	reader:    func(t *crashText) reader { return &appleReader{t} },
	address:   callersReturn,
	damaged:   lazyre.New(`^\d{1,3}  +\S.*\s0x`),
	lineBreak: newForm("0x", `(\s+|^)(?:\d{1,3} +[^\s\d]\S*(?: \pL\S*){0,3}\s+0xHEX +[^\s+]|`+
		`Thread \d+(?: Crashed| name)?:|Thread \d+ crashed with|Binary Images:|0xHEX - +0x)`).onlyIf(mayBeApple),
	landmarks: []landmark{
		{line: newForm("Incident Identifier:", `^Incident Identifier:`), opens: true},
		{line: newForm("Process:", `^Process: +.+ \[\d+\]$`), opens: true},
		{line: newForm("Exception Type:", `^Exception Type: +(?:EXC_|SIG)`), opens: true},
		{line: newForm("", `^Thread \d+(?: Crashed| name)?:|^\d{1,3} +\S.*\s0xHEX +\S`).onlyIf(mayBeApple), repeats: true},
		{line: newForm("Binary Images:", `^Binary Images:`)},
		{line: appleRange, repeats: true},
	},
})

var _ = register(&form{recognize: containsAny(`"imageOffset"`), document: readIPS, address: callersReturn})

type appleReader struct{ *crashText }

var (
	//	4   My App      	0x0000000100052d10 0x10004c000 + 27920
	//	5   UIKit       	0x000000018cb8d418 -[UIApplication sendEvent:] + 96 (UIApplication.m:12)
	appleFrame = newForm("0x", `(?:^|\s)(\d{1,6})\s+(\S.*?)\s+0x(HEX)(?:\s+(.*?)(?: \+ (\d{1,18})(?: [(\[].*)?)?)?$`).onlyIf(mayBeApple)
	// appleNumber matches the padded number of a frame and the name of its image, after an unknown prefix that has a number too.
	appleNumber = newForm("  ", `(?:^|\s)(\d{1,3})  +(\S.*)`)
	// appleAddresses matches the last exception backtrace of older reports.
	appleAddresses = newForm("(0x", `^\(((?:0xHEX ?)+)\)$`)
	appleRange     = newForm("<", `0x(HEX)\s+\p{Pd}\s+0x(HEX)`)
	appleThread    = newForm("Thread ", `^(Thread \d+)(?:( name)|( Crashed))?::?\s*(.*)$`)
	appleBacktrace = newForm(" Backtrace", `^(Last Exception Backtrace|Application Specific Backtrace \d+):$`)
	appleField     = newForm(":", `^(?:\S+: )?(Exception Type|Exception Subtype|Exception Codes|Code Type|OS Version):\s+(.+)`)
	appleAddress   = newForm(" at 0x", ` at 0x(HEX)`)
)

func (t *appleReader) frame(line string) bool {
	if m := appleAddresses.match(line); m != nil && t.next.Name == api.LastException {
		for address := range strings.FieldsSeq(m[1]) {
			f := api.CrashFrame{Module: -1, Offset: parseHex(address[2:])}
			t.addAs(allReturn, noNumber, f)
			t.placeLater(f.Offset, "")
		}
		return true
	}
	if !strings.Contains(line, " + ") && !t.within() && t.next.Name == "" { // many lines of logs have a number and an address
		return false
	}
	m := appleFrame.match(line)
	if m == nil || len(m[3]) < 8 || m[4] == "" || m[5] == "" && m[0] != line { // not "write of size 4 at 0x7f001234 by main thread"
		return false
	}
	if strings.HasSuffix(line, "[inlined]") { // the next line has the same address
		t.inlined++
		return true
	}
	if n := appleNumber.match(m[2]); n != nil {
		m[1], m[2] = n[1], n[2]
	}
	number, name, address, from := int(parseDecimal(m[1])), m[2], parseHex(m[3]), m[4]
	f := api.CrashFrame{Module: -1, Offset: api.Hex(parseDecimal(m[5]))}
	isBase := strings.HasPrefix(from, "0x") || from == name
	if !isBase && from != "???" {
		f.Function = from
	}
	switch {
	case m[5] == "" || name == "???" || f.Offset > address || from == "<redacted>":
		f.Offset, name = address, ""
	case !isBase:
		f.Symbol = from
	case isNumber(from) && from != name: // the line may have lost the last digits of the offset
		f.Offset = address - min(address, parseHex(from[2:]))
	}
	if t.replacesInlined(number, address, f) {
		return true
	}
	switch {
	case strings.Contains(t.next.Name, " Backtrace"):
		t.addAs(allReturn, number, f)
	case number == 0 && t.next.Name == "": // backtrace_symbols has the same form, but starts with a return address
		t.addAs(likelyExact, number, f)
	default:
		t.add(number, f)
	}
	t.placeLater(address, name)
	if isThrow(number, m[2]) {
		t.adoptBacktrace()
	}
	return true
}

// replacesInlined reports whether the last frame is an inlined call in the function of f, and then replaces it. Reports from TestFlight
// don't mark inlined calls, but repeat the address with another function.
func (t *appleReader) replacesInlined(number int, address api.Hex, f api.CrashFrame) bool {
	if !t.within() || number != t.number+1 || len(t.pending) == 0 || t.pending[len(t.pending)-1].address != address {
		return false
	}
	last := &t.lastThread().Frames[len(t.lastThread().Frames)-1]
	if last.Symbol == "" || f.Symbol == "" || last.Symbol == f.Symbol || len(f.Symbol) > maxSymbol {
		return false
	}
	last.Function, last.Symbol, last.Offset, t.number = api.Shorten(f.Function), f.Symbol, f.Offset, number
	return true
}

// isThrow reports whether a frame, with its number and image, is the call that has thrown an Objective-C exception.
func isThrow(number int, image string) bool {
	const maxAbove = 2 // frames of CoreFoundation that record the backtrace
	return number <= maxAbove && image == "libobjc.A.dylib"
}

// adoptBacktrace makes the open stack the exception backtrace if it is an "Application Specific Backtrace". macOS puts the stack of an
// exception there, also if AppKit has caught it and then ended the program. An exception doesn't explain a memory fault.
func (t *crashText) adoptBacktrace() {
	isFault := strings.Contains(t.parts[len(t.parts)-1].info.Type, "EXC_BAD_ACCESS")
	if thread := t.lastThread(); strings.HasPrefix(thread.Name, appleOwnBacktrace) && !isFault {
		thread.Name = api.LastException
	}
}

const appleOwnBacktrace = "Application Specific Backtrace"

func (t *appleReader) context(line string) bool {
	if m := appleThread.match(line); m != nil {
		name := m[1]
		if m[4] != "" {
			name += ": " + m[4]
		} else if strings.HasPrefix(t.next.Name, name+": ") { // iOS has the name in a line of its own
			name = t.next.Name
		}
		t.start(name, 0)
		t.crashes = m[3] != ""
	} else if m := appleBacktrace.match(line); m != nil {
		t.start(m[1], 0)
	} else if m := appleField.match(line); m != nil {
		if t.appleField(m[1], m[2]); m[1] == "Exception Type" {
			t.announce(m[2], "")
		}
	} else if m := appleRange.match(line); m != nil {
		for _, image := range loaded.AppleModules(loaded.AppleImages(line)) {
			t.addImage(image, parseHex(m[1]), parseHex(m[2]))
		}
	} else {
		return false
	}
	return true
}

func (t *crashText) appleField(name, value string) {
	switch c := &t.crash; name {
	case "Exception Type":
		c.Info.Type = cmp.Or(c.Info.Type, api.Shorten(value))
	case "Code Type":
		cpu, _, _ := strings.Cut(value, " ")
		c.System.CPU = api.CPUNames[strings.ToLower(cpu)]
	case "OS Version":
		if at := strings.IndexAny(value, "0123456789"); at >= 0 {
			c.System.Version = api.Shorten(value[at:])
		}
		if c.System.OS = "iOS"; strings.HasPrefix(strings.ToLower(value), "mac") {
			c.System.OS = "Mac OS X"
		}
	default:
		if m := appleAddress.match(value); m != nil && c.Info.Address == nil {
			c.Info.Address = new(parseHex(m[1]))
		}
	}
}

type ipsThread struct {
	ID        uint64     `json:"id"`
	Name      string     `json:"name"`
	Queue     string     `json:"queue"`
	Triggered bool       `json:"triggered"`
	Frames    []ipsFrame `json:"frames"`
	Length    int        `json:"originalLength"` // if the report omits frames of a recursion
}

type ipsFrame struct {
	Image  *int   `json:"imageIndex"`
	Offset uint64 `json:"imageOffset"`
	Symbol string `json:"symbol"`
	Inline bool   `json:"inline"` // the next frame has the same address
}

type ipsImage struct {
	loaded.AppleImage
	Base uint64 `json:"base"`
}

// readIPS reads the JSON of a report.
func readIPS(t *crashText, p pasted) error {
	for _, text := range p.asJSON() {
		images, threads := ipsField[[]ipsImage](text, "usedImages"), ipsField[[]ipsThread](text, "threads")
		if len(images) > 0 && slices.ContainsFunc(threads, func(t ipsThread) bool { return len(t.Frames) > 0 }) {
			if t.addIPS(text, images, threads); strings.Count(text, `"usedImages"`) > 1 {
				t.note("the input contains several Apple crash reports, but only the first was read: save each report in a separate file")
			}
			return nil
		}
	}
	return errors.New(`the Apple crash report is truncated or corrupt: expected a complete .ips file with "threads" and "usedImages"`)
}

func (t *crashText) addIPS(text string, images []ipsImage, threads []ipsThread) {
	modules := make([]int, len(images)) // indexes in the crash
	for i, image := range images {
		modules[i] = -1
		if image.Name+image.Path != "" && t.tooLarge() == nil { // an image without a name stands for addresses outside all images
			modules[i] = t.moduleIndex(loaded.AppleModules([]loaded.AppleImage{image.AppleImage})[0], api.Hex(image.Base), api.Hex(image.Size))
		}
	}
	addFrames := func(frames []ipsFrame, address meaning) {
		for _, from := range slices.DeleteFunc(frames, func(f ipsFrame) bool { return f.Inline }) {
			f := api.CrashFrame{Module: -1, Offset: api.Hex(from.Offset), Function: from.Symbol}
			if i := from.Image; i != nil && *i >= 0 && *i < len(images) {
				f.Module = modules[*i]
			}
			t.addAs(address, noNumber, f)
		}
	}
	for _, thread := range threads {
		t.start(cmp.Or(thread.Name, thread.Queue), thread.ID)
		t.crashes = thread.Triggered
		addFrames(thread.Frames, callersReturn)
		if !t.open { // a thread without frames keeps its number
			t.crash.Threads = append(t.crash.Threads, t.next)
		} else if thread.Length > len(thread.Frames) {
			t.cutOff("the report omits recursive frames")
		}
	}
	t.start(api.LastException, 0)
	t.crashes = false
	exception := ipsField[struct{ Type, Signal, Subtype string }](text, "exception")
	if thrown := ipsField[[]ipsFrame](text, "lastExceptionBacktrace"); len(thrown) > 0 {
		addFrames(thrown, allReturn)
	} else if exception.Type != "EXC_BAD_ACCESS" {
		t.addPrintedException(ipsField[[]string](text, "asiBacktraces"), images)
	}

	if exception.Signal != "" {
		exception.Type += " (" + exception.Signal + ")"
	}
	t.appleField("Exception Type", exception.Type)
	t.appleField("Exception Subtype", exception.Subtype)
	t.appleField("Code Type", ipsField[string](text, "cpuType"))
	t.appleField("OS Version", ipsField[struct{ Train string }](text, "osVersion").Train)
	t.setCause(ipsCause(text, exception.Type))
}

// addPrintedException adds the first of the backtraces that shows an exception. They have the form of a text report.
func (t *crashText) addPrintedException(backtraces []string, images []ipsImage) {
	i := slices.IndexFunc(backtraces, func(text string) bool { return strings.Contains(text, " libobjc.A.dylib") })
	if i < 0 {
		return
	}
	for line := range strings.Lines(backtraces[i]) {
		if len(line) <= maxLine && t.tooLarge() == nil {
			(&appleReader{t}).frame(strings.TrimSpace(line))
		}
	}
	for _, image := range images {
		if image.Size > 0 && t.tooLarge() == nil {
			t.addImage(loaded.AppleModules([]loaded.AppleImage{image.AppleImage})[0], api.Hex(image.Base), api.Hex(image.Base+image.Size-1))
		}
	}
}

// An ipsException describes an uncaught Objective-C exception.
type ipsException struct {
	Name    string `json:"name"`
	Message string `json:"composed_message"`
}

type ipsTermination struct {
	Namespace, Indicator string
	Code                 uint64
	Reasons, Details     []string
}

// lines returns the termination reason as a text report prints it.
func (t ipsTermination) lines() []string {
	if t.Namespace == "" && t.Code == 0 {
		return nil
	}
	heading := fmt.Sprintf("Code %#x %s", t.Code, t.Indicator)
	if t.Namespace != "" {
		heading = "Namespace " + t.Namespace + ", " + heading
	}
	return slices.Concat([]string{heading}, t.Reasons, t.Details)
}

// ipsCause reads the messages that libraries have left, and the reason for which the system has ended the program.
func ipsCause(text, reason string) api.Cause {
	if e := ipsField[ipsException](text, "exceptionReason"); e.Name != "" {
		return cause.FromObjectiveC(e.Name, e.Message)
	}
	var lines cause.Lines
	if end := ipsField[ipsTermination](text, "termination"); end.Namespace != "SIGNAL" {
		for _, line := range end.lines() {
			lines.AddTerminationReason(line)
		}
	}
	messages := ipsField[map[string][]string](text, "asi")
	for _, library := range slices.Sorted(maps.Keys(messages)) {
		for _, message := range messages[library] {
			lines.AddLibraryMessage(message)
		}
	}
	lines.Add(ipsField[struct{ Message string }](text, "exception").Message)
	return lines.Next(reason)
}

// ipsField returns the value of the first field with a name, or the zero value if it is missing or damaged. It does not need the rest
// of the report, because forms and tickets cut off long texts.
func ipsField[T any](text, name string) (value T) {
	_, rest, _ := strings.Cut(text, `"`+name+`"`)
	rest, ok := strings.CutPrefix(strings.TrimSpace(rest), ":")
	var decoded T
	if ok && json.NewDecoder(strings.NewReader(rest[:min(len(rest), maxIPSField)])).Decode(&decoded) == nil {
		return decoded
	}
	return value
}

// maxIPSField bounds the memory for the decoded threads. It is in bytes of JSON.
const maxIPSField = 8 << 20

// mayBeApple reports whether a line has the number of a frame, a heading, or the dash between the addresses of an image.
func mayBeApple(line string) bool {
	for word := range strings.FieldsSeq(line) {
		if strings.Trim(word, "0123456789") == "" || word == "-" || word == "Thread" || word == "Binary" {
			return true
		}
	}
	return false
}
