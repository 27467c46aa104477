package cause

import (
	"cmp"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// This file reads the fields in which Apple and Android reports state the cause of a crash. Their text is shown even if no pattern in
// message.go recognizes it.

// reportFields collects those fields for one crash.
type reportFields struct {
	termination string // why Apple's system ended the process
	libraries   string // Apple's "Application Specific Information"
	diagnosis   string // a tombstone's first "Cause"
	ambiguous   bool   // the tombstone lists several causes

	current   string // the name of the field that the next line may continue
	linesLeft int
}

const libraryField = "Application Specific Information"

var (
	appleCauseField = lazyre.New(`^(Termination Reason|Termination Description|Dyld Error Message|` + libraryField + `):\s*(.*)`)
	// appleHeading matches the start of any field. Continuation lines, such as "Referenced from: ...", are not in title case.
	appleHeading = lazyre.New(`^[A-Z]\w*(?: by| [A-Z][a-z]+)+:|^[A-Z][\w ]+:$|^Thread \d`)
	// signalTermination only repeats the exception type.
	signalTermination = lazyre.New(`^(?:Namespace )?SIGNAL\b`)
	watchdogCode      = lazyre.New(`(?i)8badf00d|2343432205`)
	// routineMessage matches what libraries record whether or not anything has gone wrong.
	routineMessage = lazyre.New(`^(?:abort\(\) called|dyld\d? (?:mode|config)|dyld: (?:launch|in dlopen)|CoreSimulator|Performing @selector|` +
		`objc_msgSend\(\) selector|objc\[\d+\]: garbage collection)`)
)

// AddTerminationReason records why Apple's system ended the process, such as "Namespace DYLD, Code 1 Library missing".
func (l *Lines) AddTerminationReason(text string) {
	if !signalTermination().MatchString(text) {
		l.fields.termination = appendText(l.fields.termination, text)
	}
}

// AddLibraryMessage records a message that a library has left for Apple's crash reporter.
func (l *Lines) AddLibraryMessage(text string) {
	text = strings.Join(strings.Fields(text), " ")
	if routineMessage().MatchString(text) {
		return
	}
	l.addMessage(text)
	l.fields.libraries = appendText(l.fields.libraries, text)
}

// AddTombstoneCause records the text of a "Cause" line.
func (l *Lines) AddTombstoneCause(text string) {
	isNotice := strings.HasPrefix(text, "multiple potential causes")
	if isNotice || l.fields.diagnosis != "" {
		l.fields.ambiguous = true
		return
	}
	l.fields.diagnosis = oneLine(text)
}

// addAppleField records a line that starts or continues one of the cause fields in an Apple report, and reports whether it did.
func (l *Lines) addAppleField(line string) bool {
	const maxLines = 8
	f := &l.fields
	if m := appleCauseField().FindStringSubmatch(line); m != nil {
		f.current, f.linesLeft = m[1], maxLines
		line = m[2]
	} else if f.linesLeft == 0 || appleHeading().MatchString(line) {
		f.linesLeft = 0
		return false
	}
	f.linesLeft--
	switch {
	case f.current == libraryField:
		l.AddLibraryMessage(line)
	case signalTermination().MatchString(line):
		f.linesLeft = 0
	default:
		l.AddTerminationReason(line)
	}
	return true
}

// cause chooses between the fields and the cause from a recognized message.
func (f reportFields) cause(recognized api.Cause) api.Cause {
	switch {
	case f.diagnosis != "":
		return f.tombstoneCause()
	case watchdogCode().MatchString(f.termination):
		return api.Cause{Kind: api.CauseHang, Message: f.termination}
	case recognized != api.Cause{} && recognized.Guess == "":
		return recognized
	case f.termination != "":
		return api.Cause{Message: f.termination}
	case f.libraries != "":
		return cmp.Or(recognized, api.Cause{Message: f.libraries, Guess: "a library left this message, but the report does not tie it to the crashing thread"})
	}
	return recognized
}

// tombstoneCause interprets the "Cause" line of an Android tombstone.
func (f reportFields) tombstoneCause() api.Cause {
	switch {
	case f.diagnosis == "null pointer dereference":
		return api.Cause{Kind: api.CauseNullPointer}
	case strings.HasPrefix(f.diagnosis, "stack pointer is") && strings.Contains(f.diagnosis, "stack overflow"):
		return api.Cause{Kind: api.CauseStackOverflow}
	case f.ambiguous:
		return api.Cause{Message: f.diagnosis, Guess: "the report lists several possible causes, and this is the most likely one"}
	}
	return api.Cause{Message: f.diagnosis}
}

// appendText adds text to a semicolon-separated list of bounded length.
func appendText(list, text string) string {
	if list == "" || text == "" {
		return oneLine(list + text)
	}
	return oneLine(list + "; " + text)
}
