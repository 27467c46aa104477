package texts

import (
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// ErrGoTraceback is the error about a text whose only stacks are those that Go prints itself. It wraps ErrNoFrames.
var ErrGoTraceback = errmsg.New(ErrNoFrames, remedy.Say("to inspect variables too, get a core dump with GOTRACEBACK=crash and open it with `symkeep debug DUMP`"),
	"this Go traceback is already symbolicated: it shows the function, file and line of each frame")

// goFrame matches the second line of a frame, such as "example.org/svc/main.go:12 +0x1d", also within a JSON string.
var goFrame = newForm(".go:", `\S\.go:\d+ \+0x[0-9a-f]`)

// isGoTraceback reports whether a text has a stack that the Go runtime has printed.
func isGoTraceback(text string) bool {
	return goFrame.occursIn(text) || strings.Contains(text, "goroutine ") && goHeading.occursIn(text) && strings.Contains(text, ".go:")
}

var goHeading = newForm("goroutine ", `goroutine \d+ (?:gp=.* )?\[.+\]:`)
