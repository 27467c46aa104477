package dumps

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"symkeep/internal/api"
)

// This file converts a crash that was printed as text. The files text_*.go have the forms of the lines.

// Offsets says how to read lines such as app.dll+0x1234, which do not tell whether they follow a call.
type Offsets bool

// The meanings of an offset.
const (
	ExactOffsets  Offsets = false // the instruction at the offset is wanted
	ReturnOffsets Offsets = true  // the call before the offset is wanted
)

// ErrNoFrames is the error about a text that is no crash.
var ErrNoFrames = errors.New("no stack frame found: wanted a minidump, an ELF core dump, an Apple crash report (.ips or .crash), an Android tombstone, " +
	"a backtrace of a sanitizer, glibc, WinDbg or Visual Studio, or lines such as app.dll+0x1234")

// CrashFromText returns the stacks in a crash report or log, which may have been pasted from a chat or a web page. name is for
// errors. If the text is no crash at all, the error wraps ErrNoFrames.
func CrashFromText(name string, data []byte, offsets Offsets) (api.Crash, error) {
	c, err := parseCrash(data, offsets)
	if err != nil {
		return api.Crash{}, fmt.Errorf("%s: %w", name, err)
	}
	return c, nil
}

func parseCrash(data []byte, offsets Offsets) (api.Crash, error) {
	if len(data) > maxLog {
		return api.Crash{}, errors.New("more than 64 MiB of text: cut out the part with the crash")
	}
	text := plainText(data)
	isIPS := strings.Contains(text, `"imageOffset"`)
	if !isIPS {
		text = expandJSON(withoutRecords(text))
	}
	text = withoutPrefixes(text)
	for _, report := range []string{string(asUTF8(data)), text} { // plainText may damage JSON, for example by replacing quotation marks
		if t := parseIPS(report); t != nil {
			return t.finish()
		}
	}
	t, isReport := newCrashText(), false
	t.read(text, func(line string) bool {
		if t.reportLine(line) {
			isReport = isReport || t.frames > 0
			return true
		}
		return onlyOffset.match(line) != nil && t.offsetLine(line, offsets)
	})
	if !isReport { // reports also mention offsets outside their stacks, so offsets within a sentence count only here
		t = newCrashText()
		t.read(text, func(line string) bool { return t.offsetLine(line, offsets) })
	}
	if t.frames == 0 && isIPS {
		return api.Crash{}, errors.New(`an Apple crash report that is cut off or damaged: wanted the whole .ips file, with "threads" and "usedImages"`)
	}
	return t.finish()
}

// linePrefix matches what logs write in front of each line.
var linePrefix = regexp.MustCompile(`^(?:` +
	`[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d \S+ \S+: |` + // syslog
	`[\w.-]+ +\| |` + // Docker Compose
	`\[ *\d+\.\d+\](?: |$)|` + // seconds since the start
	`\[\d\d:\d\d:\d\d\][ \w]?:\s*(?:\[Step \d+/\d+\] *)?|` + // TeamCity
	`[^\t]+\t[^\t]+\t\d{4}-\d\d-\d\dT[\d:.]+Z(?: +|$)|` + // gh run view --log
	`\d+: )?` + // CTest
	`(?:\[?(?:(?:\d{4}-)?\d\d-\d\d[T ])?\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d)?\]?(?: +|$)` + // the time
	`(?:\d\d[OE](?:[ +]|$)|std(?:out|err) [FP](?: |$)|##\[error\]|\S+ \S+\[\d+\]:(?: |$))?)?` + // GitLab, Kubernetes, Azure, journalctl
	`(?:#\d+ \d+\.\d+(?: |$))?(?:\d+:(?: |$))?` + // Docker's build and CTest, also within a CI job
	`(?:\d+ +\d+ [VDIWEF] [^:]*: ?|(?:\d+-\d+/\S+ )?[VDIWEFA]/[^:/]*: ?|\d+-\d+ +\S+ +\S+ +[VDIWEFA] )?`) // logcat and Android Studio

// toolPrefix matches what grep and diff write in front of a line: a file name and a line number, or a sign.
var toolPrefix = regexp.MustCompile(`^(?:[-+]|< |` +
	`(?:(?:[^\s()]*(?:\.(?:log|txt|out|err|crash|ips)(?:\.\d+)?|syslog|tombstone_\d+)|\(standard input\))[:-])?(?:\d+[:-])?)`)

// dashedName matches a name such as 7-zip.dll. It looks like a line of context from grep, but that follows another line from grep.
var dashedName = regexp.MustCompile(`^\d+-\pL`)

// maxPrefix bounds the search for a prefix, in bytes.
const maxPrefix = 200

func cutPrefix(line string, form *regexp.Regexp) (rest string, found bool) {
	n := len(form.FindString(line[:min(len(line), maxPrefix)]))
	return strings.TrimLeft(line[n:], lineMarks), n > 0
}

// lineMarks has the characters of indentation, code blocks and tables.
const lineMarks = " \t`|"

// withoutPrefixes removes the time stamps of logs, the indentation, and the marks of chats, grep and diff from each line.
func withoutPrefixes(text string) string {
	var b strings.Builder
	b.Grow(len(text))
	wantsParameter, afterTool := false, false
	for line := range strings.SplitSeq(text, "\n") {
		if line = strings.Trim(withoutCellEdge(line), lineMarks); strings.HasSuffix(line, "**") {
			line = strings.Trim(line, "*")
		}
		line, found := cutPrefix(line, linePrefix)
		if !found && (afterTool || !dashedName.MatchString(line)) {
			if line, afterTool = cutPrefix(line, toolPrefix); afterTool {
				line, _ = cutPrefix(line, linePrefix)
			}
		}
		// A terminal may move an id to the next line, and WinDbg's kP has a line for each parameter.
		isParameter := wantsParameter && strings.Contains(line, " = ")
		if !isParameter && !strings.HasPrefix(line, "(BuildId:") {
			b.WriteByte('\n')
		}
		wantsParameter = isParameter && strings.HasSuffix(line, ",") || strings.HasSuffix(line, "(") && strings.Contains(line, "!")
		b.WriteString(line)
	}
	return b.String()
}

// A crashText collects the stacks of a text.
type crashText struct {
	crash   api.Crash
	modules map[string]int // indexes in the crash, by path and id
	frames  int            // in all stacks

	open      bool            // the next frame continues the last stack, unless its number starts a new one
	number    int             // of the last frame, or noNumber
	next      api.CrashThread // name and id of the next stack
	crashes   bool            // the next stack is of the crashing thread
	above     string          // the last line that is no frame, if no frame has followed it
	inlined   int             // lines for inlined calls that were skipped since the last frame
	innermost string          // the first function that a sanitizer has printed for the address of the last frame

	// recent has the last two frames, even if they are in different stacks. Other output may split a stack whose frames have no
	// numbers, and that must not change the meaning of an address.
	recent [2]api.CrashFrame

	placed  []placedImage // see placeFrames
	pending []frameAt
}

const noNumber = -1

func newCrashText() *crashText {
	return &crashText{crash: api.Crash{Modules: []api.CrashModule{}}, modules: map[string]int{}}
}

// Limits in bytes. Names of C++ templates can be very long.
const (
	maxLine   = 64 << 10 // with a frame
	maxSymbol = 16 << 10
)

// read passes each line to form, which reports whether the line belongs to a stack.
func (t *crashText) read(text string, form func(line string) bool) {
	adjacent := 0 // lines of a stack without a gap
	for line := range strings.SplitSeq(text, "\n") {
		switch {
		case t.tooLarge() != nil:
			return
		case line == "": // some programs paste an empty line after each line
			t.open, adjacent = t.open && (adjacent < 2 || t.number != noNumber), 0
		case len(line) <= maxLine && form(line):
			t.above = ""
			adjacent++
		default: // other output may interrupt a stack, and only the numbers of its frames show that
			t.open, t.above, adjacent = t.open && t.number != noNumber, line, 0
		}
	}
}

// reportLine reads a line of a text whose form is known.
func (t *crashText) reportLine(line string) bool {
	if t.tombstoneFrame(line) || t.sanitizerFrame(line) || t.glibcFrame(line) || t.appleFrame(line) || t.windbgFrame(line) || t.prefixedFrame(line) || t.studioFrame(line) {
		return true
	}
	t.tombstoneHeading(line)
	t.sanitizerHeading(line)
	t.appleHeading(line)
	t.windbgHeading(line)
	t.studioModule(line)
	return false
}

// prefixedFrame reads a frame of WinDbg after an unknown prefix. As a plain offset, a caller would get the line after its call.
func (t *crashText) prefixedFrame(line string) bool {
	if !t.open && !strings.Contains(line, "+0x") {
		return false
	}
	for i := 1; i < min(len(line), maxPrefix); i++ {
		if line[i-1] <= ' ' && strings.IndexByte("0123456789abcdef(", line[i]) >= 0 && t.windbgFrame(line[i:]) {
			return true
		}
	}
	return false
}

// start ends the last stack, and gives the next one a name and an id.
func (t *crashText) start(name string, id uint64) {
	t.open, t.next = false, api.CrashThread{Name: shorten(name), ID: id}
}

// startsStack reports whether a frame with a number would be the first of a stack.
func (t *crashText) startsStack(number int) bool {
	return !t.open || (number == noNumber) != (t.number == noNumber) || number != noNumber && number <= t.number
}

// isCaller reports whether a frame with a number follows another frame in the thread, even if the text begins with it.
func (t *crashText) isCaller(number int) bool { return !t.startsStack(number) || number > t.inlined }

// add appends a frame to the last stack, or to a new one.
func (t *crashText) add(number int, f api.CrashFrame) {
	c := &t.crash
	if t.startsStack(number) {
		if t.crashes && c.Info.Thread == nil {
			c.Info.Thread = new(len(c.Threads))
		}
		c.Threads, t.next, t.crashes = append(c.Threads, t.next), api.CrashThread{}, false
	}
	if f.Function = shorten(f.Function); len(f.Symbol) > maxSymbol {
		f.Module, f.Symbol, f.Offset = -1, "", 0
	}
	last := &c.Threads[len(c.Threads)-1]
	last.Frames = append(last.Frames, f)
	t.open, t.number, t.inlined, t.recent = true, number, 0, [2]api.CrashFrame{t.recent[1], f}
	t.frames++
}

// stack returns the frames that a frame with a number would follow.
func (t *crashText) stack(number int) []api.CrashFrame {
	if t.startsStack(number) {
		return nil
	}
	return t.crash.Threads[len(t.crash.Threads)-1].Frames
}

// setReason records why the process crashed. The next stack is of the crashing thread. If a log has several crashes, the first counts.
func (t *crashText) setReason(reason, address string) {
	if t.open = false; t.crash.Info.Type != "" {
		return
	}
	t.crash.Info.Type, t.crashes = shorten(reason), true
	if address != "" {
		t.crash.Info.Address = new(parseHex(address))
	}
}

// moduleIndex returns the index of a module in the crash, and adds the module if it is new.
func (t *crashText) moduleIndex(m module, base, size api.Hex) int {
	out := m.loadedAt(base, size)
	id := m.path + "\x00" + m.name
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
	return i
}

func (t *crashText) tooLarge() error {
	if t.frames > api.MaxCrashFrames || len(t.crash.Threads) > api.MaxCrashThreads || len(t.crash.Modules) > api.MaxCrashModules || len(t.placed) > api.MaxCrashModules {
		return fmt.Errorf("more than %d frames, %d stacks or %d modules: cut out the part with the crash", api.MaxCrashFrames, api.MaxCrashThreads, api.MaxCrashModules)
	}
	return nil
}

// finish returns the crash.
func (t *crashText) finish() (api.Crash, error) {
	t.placeFrames()
	switch err := t.tooLarge(); {
	case err != nil:
		return api.Crash{}, err
	case t.frames == 0:
		return api.Crash{}, ErrNoFrames
	case len(t.crash.Modules) == 0:
		return api.Crash{}, errors.New("no frame has an offset in a module: copy the list of modules too, such as the window Modules of Visual Studio, " +
			"or run a sanitizer with the option symbolize=0")
	}
	if len(t.crash.Threads) == 1 && t.crash.Threads[0].Name == "" {
		t.crash.Info.Thread = new(0)
	}
	return t.crash, nil
}

// shorten bounds a text that is only shown.
func shorten(text string) string {
	const most = 1000 // bytes
	if len(text) > most {
		text = text[:most] + "…"
	}
	return strings.Clone(strings.ToValidUTF8(text, ""))
}

// parseHex returns the value of up to 16 hexadecimal digits. It returns 0 for an empty text.
func parseHex(digits string) api.Hex {
	n, _ := strconv.ParseUint(digits, 16, 64) // the forms of the lines have checked the digits
	return api.Hex(n)
}

// parseDecimal is parseHex for up to 18 decimal digits.
func parseDecimal(digits string) uint64 {
	n, _ := strconv.ParseUint(digits, 10, 64)
	return n
}

// A lineForm matches a line. A line can only match if it contains the mark, which is much faster to find.
type lineForm struct {
	mark string
	form *regexp.Regexp
}

// newForm compiles an expression, in which HEX stands for a hexadecimal number of up to 64 bits.
func newForm(mark, expression string) lineForm {
	return lineForm{mark, regexp.MustCompile(strings.ReplaceAll(expression, "HEX", `[0-9a-fA-F]{1,16}\b`))}
}

// match returns the line's matching part and its groups, or nil.
func (f lineForm) match(line string) []string {
	if !strings.Contains(line, f.mark) {
		return nil
	}
	return f.form.FindStringSubmatch(line)
}

// cpuNames has the names of rust-minidump for the names of processors in reports, in lower case.
var cpuNames = map[string]string{"arm": "arm", "arm64": "arm64", "arm-64": "arm64", "x86": "x86", "x64": "amd64", "x86_64": "amd64", "x86-64": "amd64"}
