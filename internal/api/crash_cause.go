package api

import "strings"

// A Cause says what went wrong in a crash. In a Crash, it has the facts that the reader of the file has found. In Stacks, it also
// has the conclusions from the frames.
type Cause struct {
	Kind      CauseKind `json:"kind,omitempty"`      // empty if only a message is known
	Exception string    `json:"exception,omitempty"` // its type, such as std::out_of_range
	// Message is the text of the abort or the exception. It may be private, so the command does not send it, and no signature uses it.
	Message string `json:"message,omitempty"`
	// Rethrown says that the exception was caught and thrown again, so the stack does not show its origin.
	Rethrown bool `json:"rethrown,omitempty"`
	// Guess says why the cause may be wrong. It never quotes the message.
	Guess string `json:"guess,omitempty"`
}

// String returns a text such as `uncaught std::out_of_range "map::at"`. It is empty if nothing is known.
func (c Cause) String() string {
	text := strings.ReplaceAll(string(c.Kind), "_", " ") + " " + c.Exception
	if c.Kind == CauseException && c.Exception != "" {
		text = "uncaught " + c.Exception
	} else if c.Kind == CauseOutsideSignal {
		text = "signal from outside"
	}
	if c.Message != "" {
		text += ` "` + c.Message + `"`
	}
	if c.Guess != "" {
		text += " [guess]"
	}
	return strings.Join(strings.Fields(text), " ")
}

// A CauseKind is a class of bugs.
type CauseKind string

// The kinds of causes.
const (
	CauseAssertion     CauseKind = "assertion"
	CauseException     CauseKind = "uncaught_exception"
	CauseCorruptHeap   CauseKind = "corrupt_heap"
	CauseSmashedStack  CauseKind = "smashed_stack"
	CauseNullPointer   CauseKind = "null_pointer"
	CauseStackOverflow CauseKind = "stack_overflow"
	CauseOutOfMemory   CauseKind = "out_of_memory"
	CausePanic         CauseKind = "panic"
	CauseHang          CauseKind = "hang"
	CauseOutsideSignal CauseKind = "outside_signal" // another process or the terminal has sent it
)
