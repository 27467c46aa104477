// Package cause says what went wrong in a crash. The readers of files collect facts with InMemory and Lines, on the machine that has the
// file. Of then adds the conclusions from the reason of the crash and from its frames.
//
// Each source has one file. A source reports only what it proves, or else says in api.Cause.Guess why it may be wrong.
package cause

import (
	"cmp"

	"symkeep/internal/api"
)

// Of returns the cause of a crash whose stacks have their signature. found has the facts from the file.
func Of(found api.Cause, s *api.Stacks) api.Cause {
	frames := crashingFrames(s)
	calls := callsOf(frames)
	called := fromCalls(calls, s.Info)
	if found.Guess == guessHandled && called.Guess == "" && (called.Kind == api.CauseException || called.Kind == api.CauseOutOfMemory) ||
		found.Guess == guessEarlierFault && isInterrupted(frames) {
		found.Guess = ""
	}
	found.Guess = cmp.Or(found.Guess, doubtLeftover(found, called, calls))
	if found.Guess != "" && s.Info.ExceptionFrame != 0 && called.Kind == "" { // the reason is from the same doubtful record
		return found
	}
	if found.Guess == "" && found.Kind != api.CausePanic && found.Message+found.Exception != "" && s.Info.Type == "" && faultsInOwnCode(s, frames) {
		found.Guess = guessEarlierMessage
	}
	if found.Kind == api.CauseInvalidAccess && s.Signature.Overflow { // the recursion is the better explanation
		found = api.Cause{Signal: found.Signal}
	}
	if found.Guess != "" && called.Kind == api.CauseUnjoinedThread { // it explains the abort better than an exception that may be caught
		found = api.Cause{}
	}
	c := best(found, doubtSent(fromReason(s.Info), s.Info, frames), called, fromSignature(s))
	if c.Kind == api.CauseNullPointer && called.Kind == api.CauseCorruptHeap { // the pointer is one of the allocator
		return called
	}
	if c.Kind == api.CauseException && (isLackOfMemory(c.Exception) || c.Exception == "" && called.Kind == api.CauseOutOfMemory) {
		c.Kind = api.CauseOutOfMemory
	}
	if c.Kind == "" && !isInAbort(calls) {
		return best(c, doubtSent(describeFault(s.Info), s.Info, frames))
	}
	return c
}

// best returns the first proven cause, or else the first guess. The details of the first cause stay unless another kind refutes it.
func best(first api.Cause, others ...api.Cause) api.Cause {
	for _, c := range others {
		switch {
		case c.Kind == "":
		case first.Kind == "":
			first.Kind, first.Exception = c.Kind, cmp.Or(first.Exception, c.Exception)
			first.Message, first.Guess = cmp.Or(first.Message, c.Message), cmp.Or(first.Guess, c.Guess)
		case first.Guess != "" && c.Guess == "" && (c.Kind != first.Kind || first.Exception+first.Message == "" && first.Kind != api.CauseException):
			first = c
		}
	}
	return first
}

// faultsInOwnCode reports whether a signal has interrupted the first frame of the signature. That of an abort interrupts the C library.
func faultsInOwnCode(s *api.Stacks, frames []api.Frame) bool {
	i := s.Signature.Frame
	return i > 0 && i < len(frames) && isInterrupted(frames[i-1:i+1]) && !inLibc(frames[i]) // in a text, the trampoline may have the mark
}

func inLibc(f api.Frame) bool { return isLibc(f.Module) }

func isLibc(module string) bool { return hasAnyPrefix(module, []string{"libc.", "libc-"}) }

func crashingFrames(s *api.Stacks) []api.Frame {
	if i := s.Info.Thread; i != nil && *i >= 0 && *i < len(s.Threads) {
		return s.Threads[*i].Frames
	}
	return nil
}

// fromSignature returns the causes that only the shape of the stacks shows.
func fromSignature(s *api.Stacks) api.Cause {
	if s.Signature.Overflow {
		return api.Cause{Kind: api.CauseStackOverflow, Guess: "inferred only from the deep recursion"}
	}
	c := api.Cause{Kind: s.Signature.Cause, Guess: s.Signature.Guess}
	if c.Kind == api.CauseHang {
		c.Guess = cmp.Or(c.Guess, "a thread is waiting for a lock, but the dump does not show for how long")
	}
	return c
}

// uncaught returns the cause for an exception, whose type may be unknown.
func uncaught(exception, message string) api.Cause {
	c := api.Cause{Kind: api.CauseException, Exception: api.Shorten(exception), Message: api.Shorten(message)}
	if isLackOfMemory(exception) {
		c.Kind = api.CauseOutOfMemory
	}
	return c
}

func isLackOfMemory(exception string) bool {
	return exception == "std::bad_alloc" || exception == "St9bad_alloc" || exception == "System.OutOfMemoryException" || exception == "NSMallocException"
}
