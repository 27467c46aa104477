package texts

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// A form is one way in which programs print stacks. Each form registers itself in a file form_NAME.go, and adds its samples in
// form_NAME_test.go. A form has either a reader or a document.
type form struct {
	// recognize reports whether a text may contain the form. A form sees only the texts that it recognizes.
	recognize func(text string) bool
	rank      rank

	// reader returns a reader for the lines of one text. A log may have stacks of several forms, which then read it together.
	reader func(*crashText) reader
	// document reads a text that is no sequence of frames, such as JSON or a call tree. If it finds a frame, no other form reads the
	// text. Its error says what the text lacks, and is used only if no form finds a frame.
	document func(*crashText, pasted) error

	address meaning
	system  string // as in api.SystemInfo; empty if several systems have the form
	// printsItself says that a process may print its own stack in this form, from a signal handler.
	printsItself bool
	// endsAnywhere says that a whole stack need not reach the start of its thread.
	endsAnywhere bool
	// lineBreak matches each frame or heading in a text whose lines were joined. Its group was a line break, and each frame has its mark.
	lineBreak lineForm
	// damaged matches a line that the reader has refused, but that probably is a frame. Such a line belongs to a stack even if it is
	// the first or the last one.
	damaged lazyre.Regexp
	first   int // the number of the top frame
	// landmarks identify the lines that no other form may read: see text_report.go. They are in the order in which a report has them.
	landmarks []landmark
}

// A reader reads lines without indentation and prefixes. Both methods report whether they have understood the line. If no reader
// understands a line within a stack, the line stays there as it is.
type reader interface {
	// frame reads a frame with crashText.add, or skips a line that producers print between frames.
	frame(line string) bool
	// context reads the other lines: headings, the reason of the crash, and the ids and addresses of modules.
	context(line string) bool
}

// A rank decides which form gets a line or a text that several forms could read. Lower ranks come first.
type rank int

const (
	rankVariant rank = iota - 1 // the form looks like another one, and can tell the difference
	rankNormal
	rankLoose   // the lines of the form have few marks
	rankUnknown // the form reads what the others have left
)

// A meaning says which instruction the address of a frame stands for.
type meaning int

const (
	callersReturn meaning = iota // the top frame and frames that a signal has interrupted are exact, the others are return addresses
	allReturn                    // the top frame is a return address too, as with backtrace(3)
	exact                        // the instruction itself, or the producer has already corrected the address
	likelyExact                  // open: the node names the other reading, if it differs
	likelyReturn                 // open, too
)

// forms has all forms, by rank.
var forms []*form

func register(f *form) *form {
	forms = append(forms, f)
	slices.SortStableFunc(forms, func(a, b *form) int { return cmp.Compare(a.rank, b.rank) })
	return f
}

// containsAny returns a function that recognizes a text by one of some marks.
func containsAny(marks ...string) func(string) bool {
	return func(text string) bool {
		return slices.ContainsFunc(marks, func(mark string) bool { return strings.Contains(text, mark) })
	}
}

// hasLine returns a function that recognizes a text by a line that matches one of some patterns.
func hasLine(patterns ...lineForm) func(string) bool {
	return func(text string) bool {
		return slices.ContainsFunc(patterns, func(p lineForm) bool { return p.occursIn(text) })
	}
}

// A lineForm matches a line. A line can only match if it contains the mark, which is much faster to find.
type lineForm struct {
	mark string
	form lazyre.Regexp
	also func(line string) bool // see onlyIf; may be nil
}

// newForm returns the form for an expression, in which HEX stands for a hexadecimal number of up to 64 bits.
func newForm(mark, expression string) lineForm {
	return lineForm{mark: mark, form: lazyre.New(strings.ReplaceAll(expression, "HEX", `[0-9a-fA-F]{1,16}\b`))}
}

// withAny adds marks of which each matching line has at least one. It saves time if the first mark is in the frames of other forms too.
func (f lineForm) withAny(marks ...string) lineForm { return f.onlyIf(containsAny(marks...)) }

// onlyIf adds a test that each matching line passes, and that is much faster than the expression.
func (f lineForm) onlyIf(test func(line string) bool) lineForm {
	f.also = test
	return f
}

func (f lineForm) mayMatch(line string) bool {
	return strings.Contains(line, f.mark) && (f.also == nil || f.also(line))
}

// match returns the line's matching part and its groups, or nil.
func (f lineForm) match(line string) []string {
	if !f.mayMatch(line) {
		return nil
	}
	return f.form().FindStringSubmatch(line)
}

func (f lineForm) occursIn(text string) bool {
	if !strings.Contains(text, f.mark) {
		return false
	}
	for line := range strings.SplitSeq(text, "\n") {
		if len(line) <= maxLine && f.mayMatch(line) && f.form().MatchString(line) {
			return true
		}
	}
	return false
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
