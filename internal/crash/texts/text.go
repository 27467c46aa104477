// Package texts reads a crash that was printed as text. It recognizes the forms in the text, and lets them read it: see form.go.
package texts

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/cause"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/crash/paste"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// MaxSize bounds a crash report or log, in bytes.
const MaxSize = 64 << 20

// Offsets says how to read lines such as app.dll+0x1234, which do not tell whether they follow a call.
type Offsets bool

// The meanings of an offset.
const (
	ExactOffsets  Offsets = false // the instruction at the offset is wanted
	ReturnOffsets Offsets = true  // the call before the offset is wanted
)

// ErrNoFrames is the error about a text that is no crash.
var ErrNoFrames = errmsg.New(nil, remedy.Say("use a minidump, an ELF core dump, an Apple crash report (.ips or "+
	".crash), an Android tombstone or similar crash report, a stack trace (from a debugger, a sanitizer, "+
	"glibc, systemd or .NET), a fault report from Zephyr or ESP-IDF, or lines such as app.dll+0x1234 or 0x08000068"), "no stack frame found")

// CrashFromText returns the stacks in a crash report or log, which may have been pasted from a chat or a web page. name is for
// errors. If the text is no crash at all, the error wraps ErrNoFrames.
func CrashFromText(name string, data []byte, offsets Offsets) (api.Crash, error) {
	c, err := parseCrash(data, offsets)
	if err != nil {
		return api.Crash{}, &api.FileError{File: name, Err: err}
	}
	c.Info.Time = timeOf(data)
	return c, nil
}

// A pasted text has three versions, because each step that undoes a paste may also damage a form.
type pasted struct {
	raw   string // only converted to UTF-8
	plain string // without colors, HTML and the quotation marks of mails, but with its indentation
	lines string // also without prefixes and indentation, and with the strings of JSON as lines
}

// asJSON returns the versions of a text in which a document in JSON may be intact.
func (p pasted) asJSON() []string { return []string{p.raw, withoutPrefixes(p.plain), p.lines} }

func parseCrash(data []byte, offsets Offsets) (api.Crash, error) {
	if len(data) > MaxSize {
		return api.Crash{}, errmsg.New(nil, remedy.Say("pass only the part that contains the crash"), "the text is larger than 64 MiB")
	}
	plain := paste.PlainText(data)
	c, err := api.Crash{}, ErrNoFrames
	if !lacksFrames(plain, offsets) {
		c, err = parsePlain(pasted{raw: string(paste.AsUTF8(data)), plain: plain}, offsets)
	}
	if errors.Is(err, ErrNoFrames) && isGoTraceback(plain) {
		return c, ErrGoTraceback
	}
	return c, err
}

func parsePlain(p pasted, offsets Offsets) (api.Crash, error) {
	p.lines = splitJoined(withoutPrefixes(withoutTombstoneData(paste.ExpandJSON(paste.WithoutRecords(p.plain)))))
	if isANR(p.lines) {
		return api.Crash{}, errANR
	}
	var lineForms []*form
	var lack error
	for _, f := range forms {
		switch {
		case !f.recognize(p.lines):
		case f.document == nil:
			lineForms = append(lineForms, f)
		default:
			t := newCrashText(offsets)
			t.form = f
			lack = cmp.Or(lack, f.document(t, p))
			if t.frames > 0 {
				t.addParts("")
				return t.finish()
			}
		}
	}
	t := newCrashText(offsets)
	t.read(p.lines, lineForms)
	if !t.isReport && t.tooLarge() == nil { // reports also mention offsets outside their stacks, so offsets within a sentence count only in other texts
		t = newCrashText(offsets)
		t.inSentences = true
		t.read(p.lines, lineForms)
	}
	t.lack = cmp.Or(lack, t.lack)
	t.addParts(p.lines)
	return t.finish()
}

// A crashText collects the stacks of a text.
type crashText struct {
	crash   api.Crash
	modules map[string]int // indexes in the crash, by path and id
	frames  int            // in all stacks
	form    *form          // reads the current line or document
	lack    error          // says what the text lacks, if it has no frame or no module
	atEnd   []func()       // forms may add functions that run after the last line

	offsets     Offsets
	inSentences bool // offsets count anywhere in a line
	isReport    bool // a known form has found a frame

	mentionsARM64 bool

	rest  string // the lines after the current one
	peeks int    // calls of peek

	stackState
	partState
	messages cause.Lines
	memory   memory
	placed   []placedImage // see placeFrames
	pending  []frameAt
}

func newCrashText(offsets Offsets) *crashText {
	return &crashText{crash: api.Crash{Modules: []api.CrashModule{}}, modules: map[string]int{}, offsets: offsets}
}

// Limits in bytes. Names of C++ templates can be very long.
const (
	maxLine   = 64 << 10 // with a frame
	maxSymbol = 16 << 10
)

// read passes each line to the readers of some forms.
func (t *crashText) read(text string, forms []*form) {
	t.rest = text
	t.mentionsARM64 = containsAny("aarch64", "AARCH64", "arm64", "[PAC]")(text)
	readers := make([]reader, len(forms))
	for i, f := range forms {
		readers[i] = f.reader(t)
	}
	reports, number := findReports(text, forms), -1
	offer := func(method func(reader, string) bool, line string) bool {
		only := formAt(reports, number)
		for i, r := range readers {
			if only != nil && only != forms[i] {
				continue
			}
			t.form = forms[i]
			if len(line) <= maxLine && method(r, line) {
				return true
			}
		}
		return false
	}
	adjacent := 0 // lines since the last empty one
	for line := range strings.SplitSeq(text, "\n") {
		number++
		adjacent, t.rest = adjacent+1, t.rest[min(len(line)+1, len(t.rest)):]
		switch {
		case t.tooLarge() != nil:
			return
		case line == "":
			if adjacent > 2 { // some programs paste an empty line after each line
				t.endParagraph()
			}
			adjacent = 0
		case offer(reader.frame, line):
			t.doubtWrapped(line)
		case offer(reader.context, line):
			t.above = line
			t.messages.Add(line)
		default:
			t.addUnread(line)
			t.messages.Add(line)
		}
	}
}

// peek returns the next lines, for a line whose meaning depends on them. Its limits bound the time for a text.
func (t *crashText) peek() string {
	const size, most = 128 << 10, 1024
	t.peeks++
	if t.peeks > most {
		return ""
	}
	return t.rest[:min(len(t.rest), size)]
}

// setReason records why the process crashed. The next stack is of the crashing thread. If a log has several crashes, the first counts.
func (t *crashText) setReason(reason, address string) {
	t.endStack()
	t.announce(reason, address)
	if t.crashes = true; t.crash.Info.Type != "" {
		return
	}
	t.crash.Info.Type = api.Shorten(reason)
	if address != "" {
		t.crash.Info.Address = new(parseHex(address))
	}
}

// note tells the user what the text lacks, and how to get it.
func (t *crashText) note(text string) {
	text = api.Shorten(text)
	if len(t.crash.Notes) < api.MaxCrashNotes && !slices.Contains(t.crash.Notes, text) {
		t.crash.Notes = append(t.crash.Notes, text)
	}
}

// moduleIndex returns the index of a module in the crash, and adds the module if it is new.
func (t *crashText) moduleIndex(m loaded.Module, base, size api.Hex) int {
	out := m.LoadedAt(base, size)
	id := m.Path + "\x00" + m.Name
	for _, k := range out.Keys {
		id += "\x00" + k.Q
	}
	i, ok := t.modules[id]
	if !ok {
		i, t.crash.Modules = len(t.crash.Modules), append(t.crash.Modules, out)
		t.modules[id] = i
	}
	if known := &t.crash.Modules[i]; known.Base == 0 {
		known.Base = base
	}
	t.memory.addBase(base, i)
	return i
}

func (t *crashText) tooLarge() error {
	if t.frames > api.MaxCrashFrames || len(t.crash.Threads) > api.MaxCrashThreads || len(t.crash.Modules) > api.MaxCrashModules || len(t.placed)+len(t.memory.regions) > api.MaxCrashModules {
		return errmsg.New(nil, remedy.Say("pass only the part that contains the crash"),
			"the input contains more than %d frames, %d stacks or %d modules", api.MaxCrashFrames, api.MaxCrashThreads, api.MaxCrashModules)
	}
	return nil
}

// finish returns the crash.
func (t *crashText) finish() (api.Crash, error) {
	for _, f := range t.atEnd {
		f()
	}
	t.placeFrames()
	t.endProcess()
	switch err := t.tooLarge(); {
	case err != nil:
		return api.Crash{}, err
	case t.frames == 0:
		return api.Crash{}, cmp.Or(t.lack, ErrNoFrames)
	case len(t.crash.Modules) == 0 && (t.lack != nil || !t.hasLines()):
		return api.Crash{}, cmp.Or(t.lack, errNoModules)
	}
	for _, s := range t.stacks {
		t.markSignals(s)
		t.markEnd(s)
	}
	if len(t.crash.Threads) == 1 && t.crash.Threads[0].Name == "" {
		t.crash.Info.Thread = new(0)
	}
	return t.crash, nil
}

// hasLines reports whether the producer has found lines itself.
func (t *crashText) hasLines() bool {
	return slices.ContainsFunc(t.crash.Threads, func(thread api.CrashThread) bool {
		return slices.ContainsFunc(thread.Frames, func(f api.CrashFrame) bool { return f.Line > 0 })
	})
}

// lacks is note for a lack that is also the error if no frame has a module.
func (t *crashText) lacks(text, advice string) {
	t.note(text + ": " + advice)
	t.lack = cmp.Or(t.lack, errmsg.New(nil, remedy.Say("%s", advice), "%s", api.Shorten(text)))
}

var errNoModules = errmsg.New(nil, remedy.Say("include the module list (such as Visual Studio's Modules window), or run the sanitizer with symbolize=0"),
	"none of the frames has a module offset")
