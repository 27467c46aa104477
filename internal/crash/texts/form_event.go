package texts

import (
	"fmt"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/cause"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
)

// The signature that Windows Error Reporting gives a crash: the events 1000 and 1001 as text or XML, Report.wer, and the details in its
// dialog. All have the name, version and time stamp of the program, the same of the faulting module, the exception code, and the offset
// of the faulting instruction. The labels depend on the language, so the reader relies on this order.
//
//	Faulting module name: app.dll, version: 1.2.0.0, time stamp: 0x68862e21
//	<Data Name="FaultingOffset">0000000000001a2b</Data>
//	Sig[7].Value=0000000000001a2b
//	P8: 0000000000001a2b

var _ = register(&form{
	recognize: func(text string) bool {
		return strings.Contains(text, "Sig[") || containsAny(".exe", ".EXE", ".dll", ".DLL")(text) && exceptionCodes(text)
	},
	reader:  newEventReader,
	address: exact,
	system:  "Windows NT",
})

var (
	exceptionCodes    = containsAny("c000", "C000", "c06d", "8000", "8013", "4000", "e043", "e06d", "eedfade", "xception")
	mayStartSignature = containsAny(".exe", ".EXE", ".dll", ".DLL", "].Value=", "odul")
)

// A signature has the fields from the name of a module on, in lower case except for the name.
type signature [5]string

const (
	sigName = iota
	sigVersion
	sigStamp
	sigCode // the event types BEX and BEX64 have the offset first
	sigOffset
)

type eventReader struct {
	*crashText
	fields   signature
	at       int  // the last field that was read
	index    int  // of the name in a form that numbers its fields, or noNumber
	faulting bool // the name is of the faulting module, and not of the program
	idle     int  // lines since the last field
	begun    bool // the text has at least the first part of a signature
	seen     map[signature]bool
}

const partialEvent, copyEvent = "the Windows event is missing the exception code or fault offset", "copy the whole event, or collect a crash dump"

func newEventReader(t *crashText) reader {
	r := &eventReader{crashText: t, seen: map[signature]bool{}}
	t.atEnd = append(t.atEnd, func() {
		if r.begun && t.frames == 0 {
			t.lacks(partialEvent, copyEvent)
		}
	})
	return r
}

// maxEventGap bounds the lines between two fields of a signature.
const maxEventGap = 4

var (
	eventSeparator = lazyre.New(`[,，、]|</Data>`)
	eventValueEnd  = lazyre.New(`([:：]\s*(?:(?:0x)?(?:[0-9a-fA-F]{8}){1,2}|[\d.]{7,}|[^:,]+\.(?i:exe|dll))) `) // a remark or the next field follows
	eventMarkup    = strings.NewReplacer("`", "", "*", "")
	eventIndex     = lazyre.New(`(?:^|\s)(?:Sig\[(\d\d?)\]\.Value=|P(\d\d?) ?[:：])`)
	eventName      = lazyre.New(`(?i)^(?:.*\b(?:module|ModuleName|application|AppName) +)?([^\\/]+\.[a-z][a-z0-9]{1,3}(?:_unloaded)?|unknown|StackHash_\w+)$`)
	eventVersion   = lazyre.New(`^\d+\.\d+\.\d+\.\d+$`)
	versionInLine  = lazyre.New(`\d\.\d+\.\d+\.\d`)
	eventNumber    = lazyre.New(`^(?:(?:0x)+([0-9a-f]{1,16})|([0-9a-f]{8}|[0-9a-f]{16})|pch_\S+)\.?$`)
	moduleWord     = lazyre.New(`(?i)m[oó]d[uü][lł]|модул|モジュール|模块|模組|모듈`)
	// exceptionCode matches the codes of the system and of runtimes. No offset is that large.
	exceptionCode = lazyre.New(`^(?:[48ce][0-9a-f]{7}|0eedfade)$`)
)

func (t *eventReader) frame(line string) (found bool) {
	t.idle++
	if t.idle > maxEventGap {
		t.fields = signature{}
	}
	if t.fields[sigName] == "" && !mayStartSignature(line) {
		return false
	}
	if t.fields[sigVersion] != "" || versionInLine().MatchString(line) { // the frames of other forms have such numbers too
		line = eventValueEnd().ReplaceAllString(eventMarkup.Replace(line), "$1,")
	}
	for _, field := range eventSeparator().Split(line, -1) {
		found = t.field(field) || found
	}
	return found
}

func (t *eventReader) context(line string) bool {
	isReport := strings.HasPrefix(line, "EventType=")
	if isReport && t.lack == nil {
		t.lack = errmsg.New(nil, remedy.Say("collect a crash dump"), "the Windows error report of type %.40q contains no module and offset", line[len("EventType="):])
	}
	return isReport
}

// field reads a label and its value. It reports whether they continue a signature.
func (t *eventReader) field(text string) bool {
	label, value := "", text
	if at := strings.LastIndexAny(text, ":：=>\t"); at >= 0 {
		label, value = text[:at], strings.TrimLeft(text[at:], ":：=>\t")
	}
	index := noNumber
	if m := eventIndex().FindStringSubmatch(text); m != nil {
		index = int(parseDecimal(m[1] + m[2]))
	}
	value = strings.TrimSpace(value)
	if m := eventName().FindStringSubmatch(value); m != nil {
		t.faulting = index > sigStamp || t.at == sigStamp && t.fields[sigName] != "" || moduleWord().MatchString(label+strings.TrimSuffix(value, m[1]))
		t.fields, t.at, t.index, t.idle = signature{sigName: m[1]}, sigName, index, 0
		return index != noNumber
	}
	word := strings.ToLower(value[strings.LastIndexByte(value, ' ')+1:])
	number, at := eventNumber().FindStringSubmatch(word), max(t.at+1, sigStamp)
	switch {
	case t.fields[sigName] == "":
		return false
	case number != nil:
		word = number[1] + number[2]
	case eventVersion().MatchString(word):
		at = sigVersion
	default:
		return false
	}
	if index != noNumber && t.index != noNumber {
		at = index - t.index
	}
	if at <= t.at || at > sigOffset {
		t.fields = signature{}
		return false
	}
	t.fields[at], t.at, t.idle = word, at, 0
	t.begun = t.begun || at == sigCode && t.faulting
	if at == sigOffset {
		t.addSignature(t.fields)
		t.fields = signature{}
	}
	return true
}

// addSignature adds a stack with the faulting instruction, unless a field is missing or damaged.
func (t *eventReader) addSignature(s signature) {
	if exceptionCode().MatchString(s[sigOffset]) && !exceptionCode().MatchString(s[sigCode]) {
		s[sigCode], s[sigOffset] = s[sigOffset], s[sigCode]
	}
	name, unloaded := strings.CutSuffix(s[sigName], "_unloaded")
	offset, digits := parseHex(s[sigOffset]), len(s[sigOffset])
	// Programs may raise any code, but then the offset is in a module of the system.
	hasCode := exceptionCode().MatchString(s[sigCode]) || len(s[sigCode]) == 8 && loaded.IsVendorModule(name) || s[sigCode] == "" && t.index != noNumber
	key := signature{sigName: name, sigStamp: s[sigStamp], sigOffset: offset.String()}
	switch {
	case !t.faulting || t.seen[key] || len(s[sigStamp]) != 8 && s[sigStamp] != "":
		return
	case !strings.Contains(name, "."):
		t.lacks(fmt.Sprintf("the Windows event lists %.40q instead of the faulting module", name), "collect a crash dump")
		return
	case !hasCode || digits != 8 && digits != 16 || offset == 0 || offset >= 1<<32:
		t.lacks(partialEvent, copyEvent)
		return
	}
	t.seen[key] = true // the Event Viewer copies an event as text and as XML

	f := api.CrashFrame{Module: t.moduleIndex(loaded.Module{Name: name, Path: s[sigStamp] + "/" + name, Vendor: loaded.IsVendorModule(name)}, 0, 0), Offset: offset}
	t.crash.Modules[f.Module].Timestamp = uint32(parseHex(s[sigStamp]))
	if unloaded {
		f.Guess = "the module was already unloaded"
	}
	t.endStack()
	if s[sigCode] != "" {
		t.setReason("exception 0x"+s[sigCode], "")
	}
	t.add(noNumber, f)
	t.setCause(cause.FromException(uint32(parseHex(s[sigCode])), nil))
	t.cutOff("Windows events record only the faulting instruction: collect a crash dump to see its callers")
	t.endStack()
}
