package api

// A Cause says what went wrong in a crash. In a Crash, it has the facts that the reader of the file has found. In Stacks, it also
// has the conclusions from the frames.
type Cause struct {
	Kind      CauseKind `json:"kind,omitempty"`      // empty if only a message is known
	Exception string    `json:"exception,omitempty"` // its type, such as std::out_of_range
	// Message is the text of the abort or the exception. It may be private, so the command does not send it, and no signature uses it.
	Message string `json:"message,omitempty"`
	// Guess says why the cause may be wrong. It never quotes the message.
	Guess string `json:"guess,omitempty"`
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
