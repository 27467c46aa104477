package cause

import (
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// A message is a line that a runtime prints before it ends a program, or a field of a report.
type message struct {
	mark string // a substring of every matching line, which is much faster to search for than the pattern
	kind api.CauseKind
	// pattern may have the groups "type" and "text". The empty group "next" says that the text is in the next line.
	pattern lazyre.Regexp
	place   place
}

// A place says how a message is tied to its stack.
type place int

const (
	inLog     place = iota // it merely precedes the stack trace in a log
	inReport               // it is a field of the same report
	inProcess              // it is a field with the last abort message of any thread
)

// logged describes a message that a program prints to its log.
func logged(kind api.CauseKind, mark, pattern string) message {
	return message{mark, kind, lazyre.New(pattern), inLog}
}

// field describes a message that is a field of a crash report.
func field(kind api.CauseKind, mark, pattern string) message {
	return message{mark, kind, lazyre.New(pattern), inReport}
}

const rustPanicMark = " panicked at "

// messages lists the known messages, and the first match wins. If a row has no kind, its text is matched against the later rows.
var messages = []message{
	// Android
	{mark: "Abort message: ", pattern: lazyre.New(`Abort message: ['‘](?P<text>.*?)['’]?$`), place: inProcess},
	logged(api.CauseAssertion, `assertion "`, `: assertion "(?P<text>.*)" failed`),
	logged(api.CauseCorruptHeap, "Scudo ERROR", `(?P<text>Scudo ERROR: (?:corrupted|invalid chunk|misaligned|race on).*)`),
	logged(api.CauseSmashedStack, "stack corruption", `(?P<text>stack corruption detected)`),

	// C++ and Objective-C
	logged(api.CauseException, "terminate called", `terminate called after throwing an instance of ['‘](?P<type>.+?)['’](?:\s+what\(\):\s*(?P<text>.*)|$)`),
	logged(api.CauseException, "terminating ", `terminating (?:with|due to) uncaught exception of type (?P<type>.+?)(?:: (?P<text>.*))?$`),
	logged(api.CauseException, "Terminating app", `Terminating app due to uncaught exception ['‘](?P<type>[\w.]+)['’], reason: ['‘](?P<text>.*?)['’]?$`),
	field(api.CauseException, "Exception Reason:", `^Exception Reason: +(?P<text>.+)`),
	field(api.CauseException, "Crashing on exception: ", `^Crashing on exception: (?P<text>.+)`), // AppKit
	field(api.CauseException, "Fatal Exception: ", `^(?:#?\d+\. )?Fatal Exception: (?P<type>[\w.:]+)$`),
	logged(api.CausePureVirtual, "ure virtual ", `[Pp]ure virtual (?:method|function) called!?$`),
	logged("", " called", `(?P<text>terminate called without an active exception)$`),

	// glibc, musl and libstdc++
	logged(api.CauseCorruptHeap, "malloc", `(?P<text>(?:Fatal glibc error: malloc|\bmalloc\.c:\d+: \w+: Assertion).*)`),
	logged(api.CauseCorruptHeap, "(): ", `(?P<text>\b(?:malloc\w*|free|realloc|m(?:un|re)map_chunk|int_mallinfo|_int_memalign|tcache_thread_shutdown)\(\): `+
		`(?:invalid|corrupted|double free|unaligned|mismatching|memory corruption|too many chunks|\w+ double linked).*)`),
	logged(api.CauseCorruptHeap, "corrupt", `(?P<text>(?:double free or corruption \(|corrupted (?:size vs\. prev_size|double-linked list)).*)`),
	logged(api.CauseSmashedStack, "stack smashing", `\*\*\* (?P<text>stack smashing detected) \*\*\*`),
	logged("", "overflow detected", `\*\*\* (?P<text>buffer overflow detected) \*\*\*`), // the buffer may be anywhere
	logged(api.CauseAssertion, "Assertion ", `: Assertion [\x60'‘](?P<text>.*)['’] failed`),
	logged(api.CauseAssertion, "Assertion failed: ", `Assertion failed: (?P<text>.+?)(?:, (?:function|file) .*, line \d+\.?)?$`),

	// Apple
	logged(api.CauseCorruptHeap, "malloc: ", `malloc: (?:\*\*\* error for object \w+: )?(?P<text>(?:pointer being \w+ was not allocated|[Dd]ouble free|Heap corruption|[Ii]ncorrect checksum).*)`),
	logged(api.CausePanic, ".swift:", `\.swift:\d+: (?:Fatal error|Precondition failed): (?P<text>.+)`),
	field(api.CauseStackOverflow, "stack size exceeded", `Thread stack size exceeded`),

	// glog, Abseil, Qt, GLib and CPython
	logged(api.CauseAssertion, "Check failed: ", `(?:^|\] |:\d+: )Check failed: (?P<text>.+)`),
	logged(api.CauseAssertion, "RAW: Check ", `RAW: Check (?P<text>.+ failed: .*)`),
	logged("", "F", `(?:^|\s)F\d{4,8} [\d:.]+ +\w+ \S+:\d+\] (?P<text>.+)`), // LOG(FATAL)
	logged(api.CauseAssertion, "ASSERT", `ASSERT(?: failure in .*?)?: "(?P<text>.*)",? (?:in )?file `),
	logged(api.CauseAssertion, "assertion failed", `ERROR:.*: assertion failed:? (?P<text>.+)`),
	logged("", "Fatal Python error: ", `Fatal Python error: (?P<text>\w+: .+)`),

	// WinDbg's !analyze
	field(api.CauseStackOverflow, "ExceptionCode: ", `^ExceptionCode: c00000fd`),
	field(api.CauseCorruptHeap, "ExceptionCode: ", `^ExceptionCode: c0000374`),
	field(api.CauseDivisionByZero, "ExceptionCode: ", `^ExceptionCode: c0000094`),
	field(api.CauseException, "ExceptionCode: ", `^ExceptionCode: e06d7363`),
	field(api.CauseSmashedStack, "Subcode: ", `^Subcode: 0x2 FAST_FAIL_STACK_COOKIE_CHECK_FAILURE`),
	field(api.CauseNullPointer, "Attempt to ", `^Attempt to (?:read from|write to|execute non-executable) address (?:0{5}|0{13})[0-9a-f]{3}$`),

	// Rust and Go
	logged(api.CausePanic, rustPanicMark, `thread .+ panicked at (?:'(?P<text>.*)', \S+|.+:\d+:(?P<next>))$`),
	logged(api.CauseStackOverflow, "overflowed its stack", `thread .+ has overflowed its stack`),
	logged(api.CauseOutOfMemory, "memory allocation of", `(?P<text>memory allocation of \d+ bytes failed)`),
	logged(api.CausePanic, "panic: ", `^panic: (?P<text>.+)`),

	// Dart and Flutter
	logged(api.CauseException, "Unhandled exception:", `^Unhandled exception:(?P<next>)$`),
	logged(api.CauseException, "Unhandled Exception: ", `\[(?:ERROR|VERBOSE-\d):.*\] Unhandled Exception: (?P<text>.+)`),

	// Java
	field(api.CauseOutOfMemory, "OutOfMemory encountered", `^# +fatal error: OutOfMemory encountered: (?P<text>.+)`),
	field(api.CauseOutOfMemory, "Native memory allocation", `(?P<text>Native memory allocation \(\w+\) failed.*)`),
}

// maxMessage bounds the part of a line that is searched, in bytes. An assertion follows the name of its function, which can be long.
const maxMessage = 16 << 10

// A match is a line with a known message.
type match struct {
	api.Cause
	place     place
	continues bool // the text is in the next line
}

// findMessage returns the cause for the first of the rows that matches a line, and reports whether there is one.
func findMessage(line string, rows []message) (match, bool) {
	line = line[:min(len(line), maxMessage)]
	for n, m := range rows {
		if !strings.Contains(line, m.mark) {
			continue
		}
		at := m.pattern().FindStringSubmatchIndex(line)
		if at == nil {
			continue
		}
		group := func(name string) string { return string(m.pattern().ExpandString(nil, "$"+name, line, at)) }
		next := slices.Index(m.pattern().SubexpNames(), "next")
		found := match{
			Cause:     api.Cause{Kind: m.kind, Message: api.Shorten(group("text"))},
			place:     m.place,
			continues: next >= 0 && at[2*next] >= 0,
		}
		if m.kind == api.CauseException {
			found.Cause = uncaught(group("type"), group("text"))
		} else if m.kind == "" {
			if inner, ok := findMessage(group("text"), rows[n+1:]); ok {
				found.Cause = inner.Cause
			}
		}
		if m.mark == rustPanicMark { // Rust also prints the panics that a program catches
			found.Source = api.SourceRustPanic
		}
		return found, true
	}
	return match{}, false
}

// HasMessage reports whether a line contains a crash message, which may include private data.
func HasMessage(line string) bool {
	m, _ := findMessage(line, messages)
	return m.Message != "" || strings.Contains(line, "Exception: ")
}

// fromMessage returns the cause for a program's final error message. An unrecognized message is returned without a kind.
func fromMessage(text string) api.Cause {
	text = strings.Join(strings.Fields(text), " ")
	if m, ok := findMessage(text, messages); ok {
		return m.Cause
	}
	return api.Cause{Message: api.Shorten(text)}
}

// oneLine returns a text as a message of bounded length, without line breaks.
func oneLine(text string) string { return api.Shorten(strings.Join(strings.Fields(text), " ")) }

// FromObjectiveC returns the cause for the name and the reason of an uncaught NSException.
func FromObjectiveC(name, reason string) api.Cause { return uncaught(name, oneLine(reason)) }

// FromDotNet returns the cause for the "Type: message" line of a .NET exception. The result is a guess unless the exception is known to be
// unhandled, because programs also log the exceptions that they catch.
func FromDotNet(heading string, unhandled bool) api.Cause {
	exception, text, _ := strings.Cut(heading, ": ")
	exception, _, _ = strings.Cut(exception, " ")
	c := uncaught(exception, text)
	if !unhandled {
		c.Guess = "the program may have caught and logged the exception"
	}
	return c
}
