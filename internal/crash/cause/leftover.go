package cause

import (
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// This file checks that a message belongs to the crash, and is not left over from an error that the program survived.

const guessEarlierAnnotation = "the annotation may describe an earlier error or another thread"

var (
	goFatalPanic     = functions(api.CausePanic, `runtime\.fatalpanic`)
	goFatalThrow     = functions(api.CausePanic, `runtime\.fatalthrow`)
	rustCannotUnwind = functions(api.CausePanic, `(?:core::panicking::)?panic_(?:cannot_unwind|no_unwind|in_cleanup)`)
	// glibcReporter matches the functions that record an abort message.
	glibcReporter = lazyre.New(`__libc_(?:message|fatal)|__assert_`)
)

// leftoverGuess explains why the cause found in the file may be left over from an earlier error. It returns "" if the crashing thread's
// calls agree with it. called is the result of fromCalls.
func leftoverGuess(found, called api.Cause, calls []call) string {
	const guessEarlierPanic = "the stack trace does not show that this panic ended the program"
	unless := func(fits bool, guess string) string {
		if fits {
			return ""
		}
		return guess
	}
	switch found.Source {
	case api.SourceGoPanic:
		return unless(goFatalPanic.matchesAny(calls), guessEarlierPanic)
	case api.SourceGoFatalError:
		return unless(goFatalThrow.matchesAny(calls), guessEarlierPanic)
	case api.SourceRustPanic:
		return unless(rustPanicking.matchesAny(calls), guessEarlierPanic)
	case api.SourceRustUnwind:
		return unless(rustCannotUnwind.matchesAny(calls), guessEarlierPanic)
	case api.SourceTerminateHandler:
		return unless(isTerminatedByThrow(calls), guessHandled)
	case api.SourceAbortMessage:
		return unless(mayBeAbortedByGlibc(calls), "the C library recorded this message, but other code called abort")
	case api.SourceAnnotation:
		// A logging library's failed check does not go through the C library's assert.
		agrees := called.Kind == found.Kind && called.Kind != api.CauseAssertion
		return unless(called.Kind == "" || agrees, guessEarlierAnnotation)
	}
	return ""
}

// isTerminatedByThrow tells an uncaught exception from a call to std::terminate inside a catch block. libstdc++ prints both alike.
func isTerminatedByThrow(calls []call) bool {
	if thrower.matchesAny(calls) {
		return true
	}
	if terminator.matchesAny(calls) {
		return false
	}
	// Without function names, count the frames: the handler, __terminate and std::terminate take three, and a throw adds its own.
	const terminateFrames = 3
	inRuntime := func(c call) bool { return strings.HasPrefix(c.module, "libstdc++") }
	first := slices.IndexFunc(calls, inRuntime)
	if first < 0 {
		return false
	}
	count := slices.IndexFunc(calls[first:], func(c call) bool { return !inRuntime(c) })
	return count > terminateFrames
}

// mayBeAbortedByGlibc is false if the calls show that abort was called from somewhere else. A handler for SIGABRT may call abort again,
// so the outermost call counts.
func mayBeAbortedByGlibc(calls []call) bool {
	for i := len(calls) - 2; i >= 0; i-- {
		if aborter.matches(calls[i]) {
			caller := calls[i+1]
			return caller.guessed || isLibc(caller.module) || glibcReporter().MatchString(caller.name)
		}
	}
	return true
}
