// Package cause determines what went wrong in a crash. The dump and log parsers collect evidence with InMemory and Lines, on the machine
// that has the file. After symbolication, Of combines that evidence with the signal or exception code and the stack frames.
//
// Each source of evidence has its own file. A conclusion that is not certain must say why in api.Cause.Guess.
package cause

import (
	"cmp"
	"slices"

	"symkeep/internal/api"
)

// Of returns the cause of a crash. found is the evidence from the dump or log, and s must already contain its signature.
func Of(found api.Cause, s *api.Stacks) api.Cause {
	frames := crashingFrames(s)
	calls := callsOf(frames)
	called := fromCalls(calls, s.Info)
	if called.Kind == "" && endedByException(s) {
		called.Kind = api.CauseException
	}

	// The stack trace may confirm what was only a guess when the file was read.
	showsThrow := called.Guess == "" && (called.Kind == api.CauseException || called.Kind == api.CauseOutOfMemory)
	confirmsException := found.Guess == guessHandled && showsThrow
	confirmsFault := found.Guess == guessEarlierFault && isInterrupted(frames)
	if confirmsException || confirmsFault {
		found.Guess = ""
	}
	if found.Guess == "" {
		found.Guess = leftoverGuess(found, called, calls)
	}
	if found.Guess != "" && s.Info.ExceptionFrame != 0 && called.Kind == "" { // the exception code comes from the same uncertain record
		return found
	}
	hasAbortMessage := found.Guess == "" && found.Kind != api.CausePanic && found.Message+found.Exception != ""
	if hasAbortMessage && s.Info.Type == "" && faultsInOwnCode(s, frames) {
		found.Guess = guessEarlierMessage
	}
	if found.Kind == api.CauseInvalidAccess && s.Signature.Overflow { // the recursion is the better explanation
		found = api.Cause{Signal: found.Signal}
	}
	if found.Guess != "" && called.Kind == api.CauseUnjoinedThread { // it explains the abort better than an exception that may be caught
		found = api.Cause{}
	}

	c := best(found, guessIfSent(fromReason(s.Info), s.Info, frames), called, fromSignature(s))
	if c.Kind == api.CauseNullPointer && called.Kind == api.CauseCorruptHeap { // the null pointer is in the allocator's own data
		return called
	}
	allocationFailed := isOutOfMemoryType(c.Exception) || (c.Exception == "" && called.Kind == api.CauseOutOfMemory)
	if c.Kind == api.CauseException && allocationFailed {
		c.Kind = api.CauseOutOfMemory
	}
	if c.Kind == "" && !isInAbort(calls) {
		return best(c, guessIfSent(describeFault(s.Info, s.System), s.Info, frames))
	}
	return c
}

// endedByException reports whether the report has the backtrace of an exception, and a thread has then ended the program on purpose.
func endedByException(s *api.Stacks) bool {
	hasBacktrace := slices.ContainsFunc(s.Threads, func(t api.Stack) bool { return t.Name == api.LastException && len(t.Frames) > 0 })
	return hasBacktrace && s.Info.Thread != nil && !anyFault().MatchString(s.Info.Type)
}

// best returns the first certain cause, or the first guess if none is certain. It keeps the exception type and message of first, unless a
// certain cause of a different kind replaces it.
func best(first api.Cause, others ...api.Cause) api.Cause {
	for _, c := range others {
		switch {
		case c.Kind == "":
		case first.Kind == "":
			first.Kind, first.Exception = c.Kind, cmp.Or(first.Exception, c.Exception)
			first.Message, first.Guess = cmp.Or(first.Message, c.Message), cmp.Or(first.Guess, c.Guess)
		case first.Guess != "" && c.Guess == "":
			hasDetails := first.Exception+first.Message != "" || first.Kind == api.CauseException
			if c.Kind != first.Kind || !hasDetails {
				first = c
			}
		}
	}
	return first
}

// faultsInOwnCode reports whether a signal interrupted the top frame of the signature. That rules out abort, whose signal arrives inside
// the C library.
func faultsInOwnCode(s *api.Stacks, frames []api.Frame) bool {
	i := s.Signature.Frame
	if i <= 0 || i >= len(frames) {
		return false
	}
	// In a printed stack trace, the signal trampoline above the frame may be the one that is marked as interrupted.
	return isInterrupted(frames[i-1:i+1]) && !inLibc(frames[i])
}

func inLibc(f api.Frame) bool { return isLibc(f.Module) }

func isLibc(module string) bool { return hasAnyPrefix(module, []string{"libc.", "libc-"}) }

func crashingFrames(s *api.Stacks) []api.Frame {
	if i := s.Info.Thread; i != nil && *i >= 0 && *i < len(s.Threads) {
		return s.Threads[*i].Frames
	}
	return nil
}

// fromSignature returns the cause that was detected while computing the signature, such as a stack overflow or a hang.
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
	if isOutOfMemoryType(exception) {
		c.Kind = api.CauseOutOfMemory
	}
	return c
}

func isOutOfMemoryType(exception string) bool {
	switch exception {
	case "std::bad_alloc", "St9bad_alloc", "System.OutOfMemoryException", "NSMallocException":
		return true
	}
	return false
}
