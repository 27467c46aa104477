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
	"symkeep/internal/sys/lazyre"
)

// The stack traces of .NET 6 and later with the switch ShowILOffsets. A frame has the token of its method and an offset in IL code, which
// the runtime has already moved to the call. It has no id. Each exception has its own stack, and the innermost one comes first.
//
// Sources: dotnet/runtime, the methods ToString of StackTrace, Exception and AggregateException.

var _ = register(&form{
	recognize:    containsAny(":token 0x"),
	address:      exact,
	document:     readTrace,
	endsAnywhere: true, // at the method that has caught the exception
})

// Traces without tokens have no frame that a node could look up. This form only says why.
var _ = register(&form{
	recognize: hasLine(dotnetNames, monoFrame),
	rank:      rankVariant,
	reader:    func(t *crashText) reader { return tokenlessReader{t} },
})

var (
	dotnetAt = lazyre.New(`\bat \S`)
	//	at Shop.Cart.Items()+MoveNext() in Shop.dll:token 0x6000003+0xc
	//	at Shop.Cart.Total(Int32 n) in /src/Cart.cs:line 12
	dotnetFrame = newForm(") in ", `^at (.+?\)) in (?:(([^:]+):token 0x(HEX)\+0x(HEX))|(.+?):line (\d{1,9})\b)`)
	// dotnetName matches a frame without a place, and then what may follow a frame in its line.
	dotnetName = newForm(")", `^(at (\S+\([^():]*\)(?:\+\S+\(\))?))(?:\s*$|\s*<---|\s+---)`)
	// dotnetDamaged matches a part of a frame.
	dotnetDamaged = lazyre.New(`(?:^|  )at [^\s.(]+(?:[.(]|$)|:token\b|\btoken 0x`)
	// dotnetNames matches only frames that Java does not print.
	dotnetNames = newForm("at ", `(?:^|\s)at [^\s(]+\.[^\s(]+\((?:[\w\x60&*\[\]]+ [a-z_]\w*(?:, [^()]*)?)?\)(?:\+\S+\(\))?(?: in .+:line \d+)?$`).
			onlyIf(func(line string) bool { return !strings.HasSuffix(line, "(Native method)") })
	//	at Shop.Cart.Total (System.Int32 n) [0x0001d] in <8f2c484307284b51944a1a13a14c0266>:0
	//	Shop.Cart.Total (System.Int32 n) (at <8f2c484307284b51944a1a13a14c0266>:0)
	monoFrame = newForm(" (", `\S \([^()]*\) (?:(?:\[0xHEX\]|<0xHEX(?: \+ 0xHEX)?>) in .+:\d+|\(at <[0-9a-f]{32}>:0\))`).withAny(") [0x", ") <0x", "(at <")

	// dotnetMark matches the separators between exceptions.
	dotnetMark      = lazyre.New(`---> |<---|--- End of (?:inner exception stack trace|stack trace from previous location[\w ]*) ---`)
	dotnetException = newForm("xception", `Unhandled exception\. (.+)|(?:^|\s)([\w.+\x60]+Exception(?:$|:.*| \(\w+\):.*))`)
	// asyncStart matches the methods with which an async method starts its state machine.
	asyncStart = lazyre.New(`^System\.Runtime\.CompilerServices\.\w*Async\w*MethodBuilder[\w\x60]*\.Start\[`)
	hexDigits  = newForm("", `^[0-9a-f]{1,7}$`)
)

// A traceReader reads the text of a trace with its indentation, because the command prints that text again.
type traceReader struct {
	*crashText
	trace      api.Trace
	exceptions []string // the headings of the current exception, and of those that contain it
	hasStack   bool     // the outermost exception, or one within it, has a stack
	unhandled  bool     // the outermost exception has ended the program
}

func readTrace(t *crashText, p pasted) error {
	r := &traceReader{crashText: t, trace: api.Trace{Text: p.plain}}
	if quotedToken().MatchString(p.plain) { // otherwise JSON in a message stays as it is
		r.trace.Text = strings.TrimSuffix(paste.ExpandJSON(paste.WithoutRecords(p.plain)), "\n")
	}
	at := 0
	for line := range strings.SplitSeq(r.trace.Text, "\n") {
		if t.tooLarge() != nil {
			return nil
		}
		r.line(line, at)
		at += len(line) + 1
	}
	t.crash.Trace = &r.trace
	if hasNativeStack(p.lines) {
		t.note("the input also contains a native stack trace: to symbolicate it, remove the .NET stack trace")
	}
	if len(r.trace.Tokens) == 0 { // let the other forms read the text
		t.frames = 0
		return errors.New("malformed .NET stack trace: expected one frame per line, such as `at Shop.Cart.Total(Int32 n) in Shop.dll:token 0x6000003+0xc`")
	}
	return nil
}

// quotedToken matches a frame that may be in a string of JSON.
var quotedToken = lazyre.New(`".*:token 0x`)

// line reads the line at an offset of the text. Some logs print a whole trace in one line.
func (r *traceReader) line(line string, at int) {
	if strings.TrimSpace(line) == "" {
		r.endParagraph()
		return
	}
	starts, done := dotnetAt().FindAllStringIndex(line, api.MaxCrashFrames), 0
	for i, start := range starts {
		from, to := start[0], len(line)
		if i+1 < len(starts) {
			to = starts[i+1][0]
		}
		f, token, size := r.frameIn(line[done:from], line[from:min(to, from+maxLine)])
		if size == 0 || len(f.Function) > maxSymbol {
			continue
		}
		r.between(line[done:from], r.inFrontOfFrame)
		r.addFrame(f)
		if done = from + size; token != "" {
			r.trace.Tokens = append(r.trace.Tokens, api.TraceToken{From: at + done - len(token), To: at + done, Thread: r.last().thread, Frame: len(r.lastThread().Frames) - 1})
		}
	}
	if done == 0 {
		r.between(line, r.other)
	} else {
		r.between(line[done:], r.afterFrame)
	}
}

// frameIn returns the frame at the start of a text, its token, and its size in bytes, which is 0 if the text has no frame.
func (r *traceReader) frameIn(before, text string) (f api.CrashFrame, token string, size int) {
	m := dotnetFrame.match(text)
	switch {
	case m == nil:
		if m = dotnetName.match(text); m != nil && (strings.HasSuffix(before, "  ") || bareLine(before) == "") { // not the end of a message
			return api.CrashFrame{Module: -1, Function: m[2]}, "", len(m[1])
		}
		return f, "", 0
	case m[2] == "":
		return api.CrashFrame{Module: -1, Function: m[1], File: m[6], Line: uint32(parseDecimal(m[7]))}, "", len(m[0])
	case parseHex(m[4]) == 0 || len(m[3]) > api.MaxCrashName:
		return f, "", 0
	}
	f = api.CrashFrame{Module: r.moduleIndex(loaded.Module{Name: m[3], Vendor: loaded.IsVendorAssembly(m[3])}, 0, 0), Function: m[1], Token: parseHex(m[4]), Offset: parseHex(m[5])}
	r.crash.Modules[f.Module].Managed = true
	return f, m[2], len(m[0])
}

func (r *traceReader) addFrame(f api.CrashFrame) {
	if stack := r.stack(noNumber); len(stack) > 0 {
		f.Starter = f.Token != 0 && asyncStart().MatchString(stack[len(stack)-1].Function)
	} else if n := len(r.exceptions); n > 0 && r.ended {
		if r.setReason(r.exceptions[n-1], ""); r.hasStack {
			r.continueCrash()
		}
		r.hasStack = true
		r.start(r.exceptions[n-1], 0)
	}
	r.add(noNumber, f)
	if t := r.lastThread(); len(t.Frames) == 1 && t.Name != "" {
		r.setCause(cause.FromDotNet(t.Name, r.unhandled))
	}
	r.lastFrame().Function = strings.Clone(f.Function) // add may have shortened it, and the node needs its end
}

func (r *traceReader) addDamaged(text string) {
	r.addFrame(api.CrashFrame{Module: -1, Text: cmp.Or(api.Shorten(strings.TrimSpace(text)), "?")})
}

func (r *traceReader) lastFrame() *api.CrashFrame {
	frames := r.lastThread().Frames
	return &frames[len(frames)-1]
}

// between reads a part of a line that has no frame. It calls plain if that part has no separator either.
func (r *traceReader) between(text string, plain func(string)) {
	marks := dotnetMark().FindAllStringIndex(text, api.MaxCrashThreads)
	if marks == nil {
		plain(text)
		return
	}
	r.heading(text[:marks[0][0]])
	for i, mark := range marks {
		end := len(text)
		if i+1 < len(marks) {
			end = marks[i+1][0]
		}
		switch separator := text[mark[0]:mark[1]]; {
		case separator == "---> ":
			r.exceptions = append(r.exceptions[max(0, len(r.exceptions)-api.MaxCrashThreads):], strings.TrimSpace(text[mark[1]:end]))
			r.endStack()
		case !strings.Contains(separator, "previous"):
			r.exceptions = r.exceptions[:max(0, len(r.exceptions)-1)]
			r.endStack()
		}
	}
}

// heading reads a text such as "System.IO.IOException: disk full", and reports whether it is one.
func (r *traceReader) heading(text string) bool {
	m := dotnetException.match(strings.TrimSpace(text[:min(len(text), maxLine)]))
	if m != nil {
		r.exceptions, r.hasStack = []string{m[1] + m[2]}, false
		r.unhandled = strings.Contains(text, "Unhandled exception.")
		r.endStack()
	}
	return m != nil
}

// inFrontOfFrame reads the prefix of a log, or the heading or a damaged frame of a trace in one line.
func (r *traceReader) inFrontOfFrame(text string) {
	if !r.heading(text) && strings.Contains(text, ":token") {
		r.addDamaged(text)
	}
}

func (r *traceReader) afterFrame(text string) {
	if strings.HasPrefix(text, "...") || strings.HasPrefix(text, "…") {
		r.doubtOffset()
		r.cutOff("the input is truncated")
	}
	r.inFrontOfFrame(text)
}

// other reads a line without a frame.
func (r *traceReader) other(line string) {
	line = bareLine(line)
	if dotnetDamaged().MatchString(line) && !dotnetException.form().MatchString(line) {
		r.addDamaged(line)
		return
	}
	if line == "" || r.heading(line) {
		return
	}
	if r.open && len(r.unread) == 0 && hexDigits.match(line) != nil { // a terminal may have wrapped the line
		r.doubtOffset()
	}
	wasOpen := r.open
	r.addUnread(line)
	if wasOpen && !r.open { // the next stack is not of an exception
		r.exceptions = nil
	}
}

func (r *traceReader) doubtOffset() {
	if f := r.lastFrame(); f.Token != 0 {
		f.Guess = "the offset may be truncated"
	}
}

func bareLine(line string) string {
	return strings.TrimSpace(withoutPrefixes(line[:min(len(line), maxLine)]))
}

// hasNativeStack reports whether a form with a reader finds a stack in a text.
func hasNativeStack(lines string) bool {
	t := newCrashText(ExactOffsets)
	t.read(lines, slices.DeleteFunc(slices.Clone(forms), func(f *form) bool { return f.reader == nil || !f.recognize(lines) }))
	return t.isReport
}

var (
	errNoTokens = errmsg.New(nil, remedy.Say("target .NET 6 or later and enable Switch.System.Diagnostics.StackTrace.ShowILOffsets, for example with the MSBuild kit's SymkeepTraces property"),
		"a .NET stack trace without IL offsets, which are required to find source lines")
	errMono = errors.New("a Mono stack trace, which symkeep does not support because its frames include no assembly names or method tokens")
)

type tokenlessReader struct{ *crashText }

// frame understands no line, so that a managed frame within a native stack stays there.
func (t tokenlessReader) frame(line string) bool {
	if monoFrame.match(line) != nil {
		t.lack = errMono
		t.note("the input contains " + errMono.Error())
	} else if dotnetNames.match(line) != nil {
		t.lack = errNoTokens
		t.note("the input contains " + errmsg.Line(errNoTokens))
	}
	return false
}

func (tokenlessReader) context(string) bool { return false }
