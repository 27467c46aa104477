package cause

import (
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// Lines finds the message in front of a stack in a text. The zero value is ready for use.
type Lines struct {
	last   match
	since  int // lines after it
	fields reportFields
}

// Distances between a message in a log and its stack, in lines that are not empty.
const (
	nearLines = 6 // handlers and debuggers print about as many
	farLines  = 50
)

const guessEarlierMessage = "the message may belong to an earlier event in the log"

// otherEvent matches further reasons with which no program ends itself after a message. Sanitizers write signals in capitals.
var otherEvent = lazyre.New(`FPE|SIG(?:TERM|INT|QUIT|PIPE|ALRM|SYS)|Sanitizer: (?:[a-z]|BUS)|^runtime error`)

// Add reads a line that is no frame.
func (l *Lines) Add(line string) {
	if !l.addAppleField(line) {
		l.addMessage(line)
	}
}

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
	if l.since++; ok && !isEcho {
		l.last, l.since = m, 0
	}
}

// Next returns the cause for the stack that starts now, and resets l. reason is as in api.CrashInfo, and may be empty.
func (l *Lines) Next(reason string) api.Cause {
	c := l.fields.cause(l.lastMessage(reason))
	*l = Lines{}
	return c
}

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
