package cause

import (
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// Lines finds the error message that precedes a stack trace in a log or crash report. The zero value is ready to use.
type Lines struct {
	last   match
	since  int // number of lines since last
	fields reportFields
}

// Limits for the number of non-empty lines between a log message and its stack trace. Beyond nearLines the message is a guess, and beyond
// farLines it is ignored.
const (
	nearLines = 6 // handlers and debuggers print about as many
	farLines  = 50
)

const guessEarlierMessage = "the message may belong to an earlier event in the log"

// otherEvent matches more crash reasons that cannot result from a program printing an error and aborting. Sanitizers write signal names in
// uppercase, and their own findings in lowercase.
var otherEvent = lazyre.New(`FPE|SIG(?:TERM|INT|QUIT|PIPE|ALRM|SYS)|Sanitizer: (?:[a-z]|BUS)|^runtime error`)

// Add processes a line that is not a stack frame.
func (l *Lines) Add(line string) {
	if !l.addAppleField(line) {
		l.addMessage(line)
	}
}

// addMessage remembers a line if it is a known fatal error message, or the continuation of the previous one.
func (l *Lines) addMessage(line string) {
	if l.last.continues {
		l.last.Message, l.last.continues = api.Shorten(line), false
		return
	}
	if l.last.Exception != "" && l.last.Message == "" && l.since == 0 {
		if _, text, ok := strings.Cut(line, "what():"); ok {
			l.last.Message = api.Shorten(strings.TrimSpace(text))
			return
		}
	}
	m, ok := findMessage(line, messages)
	// Runtimes follow a precise message with a general one.
	isPrecise := l.last.Message != "" || l.last.Kind == api.CausePureVirtual
	isEcho := isPrecise && l.since < nearLines && (m.Exception == "NSException" || strings.HasPrefix(m.Message, "terminate called"))
	l.since++
	if ok && !isEcho {
		l.last, l.since = m, 0
	}
}

// Next returns the cause for the stack that starts now, and resets l. reason is as in api.CrashInfo, and may be empty.
func (l *Lines) Next(reason string) api.Cause {
	c := l.fields.cause(l.lastMessage(reason))
	*l = Lines{}
	return c
}

// lastMessage returns the cause in the most recent message. The result is a guess if the message is not close to the stack trace or does
// not fit the crash reason, and empty if the message is very far away.
func (l *Lines) lastMessage(reason string) api.Cause {
	m, since := l.last, l.since
	switch {
	case m.place == inProcess && anyFault().MatchString(reason):
		m.Guess = guessOtherSignal
	case m.place != inLog || m.Cause == api.Cause{}:
	case since > farLines:
		return api.Cause{}
	case since > nearLines || anyFault().MatchString(reason) || otherEvent().MatchString(reason):
		m.Guess = guessEarlierMessage
	}
	return m.Cause
}
