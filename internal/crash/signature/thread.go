package signature

import (
	"slices"
	"strings"

	"symkeep/internal/api"
)

// This file chooses the stack that shows the cause of a crash.

var (
	abortFunction  = whole(`_*abort(?:_with_(?:payload|reason)\w*)?`)
	signalFunction = whole(`_*(?:pthread_kill\w*|t?g?kill|raise|gsignal|sigtramp|terminate_with_\w+)`)
	// appleWait matches the system calls in which the threads of macOS and iOS are idle.
	appleWait = whole(`mach_msg\w* semaphore_\w*wait\w* kevent\w* __(?:psynch_cvwait|semwait_signal|ulock_wait\d?|workq_kernreturn|select)`)
)

// threadOf returns the index of the stack that shows the cause, and why that is a guess if the report contradicts itself.
func threadOf(crash *api.Crash, s *api.Stacks) (thread int, guess string) {
	if i := slices.IndexFunc(s.Threads, func(t api.Stack) bool { return t.Name == api.LastException && len(t.Frames) > 0 }); i >= 0 {
		return i, ""
	}
	blamed := s.Info.Thread
	if blamed == nil || *blamed < 0 || *blamed >= len(s.Threads) {
		return 0, ""
	}
	// macOS delivers the signal of abort_with_payload to any thread, mostly the main thread, and then reports that one as crashed.
	isDump := slices.ContainsFunc(crash.Threads, func(t api.CrashThread) bool { return len(t.Registers) > 0 })
	stack := s.Threads[*blamed]
	hasName := len(stack.Frames) > 0 && stack.Frames[0].Function != ""
	if isDump || !strings.Contains(s.Info.Type, "SIGABRT") || !hasName || isInCall(stack, abortFunction.Matches) || isInCall(stack, signalFunction.Matches) {
		return *blamed, ""
	}
	isIdle := appleWait.Matches(stack.Frames[0].Function)
	aborting := slices.IndexFunc(s.Threads, func(t api.Stack) bool { return isInCall(t, abortFunction.Matches) })
	switch {
	case aborting >= 0 && (isIdle || strings.Contains(s.Info.Type, "EXC_CRASH")):
		return aborting, "the report blames a thread that is not in abort, so the thread that called abort was used"
	case isIdle:
		return *blamed, "the report blames an idle thread, so the signal may have come from another thread or process"
	}
	return *blamed, ""
}

// isInCall reports whether one of the top frames of a stack is in a function.
func isInCall(stack api.Stack, matches func(name string) bool) bool {
	const depth = 8
	return slices.ContainsFunc(stack.Frames[:min(len(stack.Frames), depth)], func(f api.Frame) bool { return matches(f.Function) })
}
