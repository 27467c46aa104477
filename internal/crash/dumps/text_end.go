package dumps

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
)

// This file decides whether a stack in a text has reached its outermost frame.

// The functions with which threads start, and the functions that these call.
var (
	outermost = []string{"_start", "clone", "__clone", "clone3", "__clone3", "thread_start", "RtlUserThreadStart", "runtime.goexit.abi0"}
	outer     = []string{"__libc_start_main", "start_thread", "BaseThreadInitThunk"}
)

func isOuter(f api.CrashFrame) bool {
	return slices.Contains(outer, f.Function) || slices.Contains(outermost, f.Function)
}

// reachesStart reports whether a stack ends with the function with which its thread has started.
func reachesStart(frames []api.CrashFrame) bool {
	n := len(frames)
	return n > 0 && slices.Contains(outermost, frames[n-1].Function) ||
		n > 1 && slices.Contains(outer, frames[n-2].Function) && frames[n-1].Text == "" && !isOuter(frames[n-1])
}

// markEnd says that a stack is not whole if it has as many frames as its producer prints at most, or ends before the producer would stop.
func (t *crashText) markEnd(s *textStack) {
	thread := &t.crash.Threads[s.thread]
	frames := slices.DeleteFunc(slices.Clone(thread.Frames), func(f api.CrashFrame) bool { return f.Text != "" })
	n := len(frames)
	switch {
	case n == 0 || reachesStart(frames) || isOuter(frames[n-1]) || t.endsInLibc(frames):
	case slices.Contains(s.form.limits, n):
		thread.Incomplete = cmp.Or(thread.Incomplete, fmt.Sprintf("the text has %d frames, which is a usual limit for this kind of stack", n))
	case s.form.goesToStart && frames[n-1].Function != "main":
		thread.Incomplete = cmp.Or(thread.Incomplete, "the stack ends before the function of libc with which its thread has started")
	}
}

// endsInLibc reports whether a stack ends as it does on Linux, even if its frames have no names: with one or two frames of libc, after
// which the first thread has _start.
func (t *crashText) endsInLibc(frames []api.CrashFrame) bool {
	end := len(frames)
	last := frames[end-1]
	if last.Module >= 0 && strings.HasPrefix(t.crash.Modules[last.Module].Name, "ld-") { // the loader runs a constructor
		return true
	}
	if !t.inLibc(last) && last.Function == "" && last.Return {
		end--
	}
	start := end
	for start > 0 && t.inLibc(frames[start-1]) {
		start--
	}
	startsNothing := func(f api.CrashFrame) bool { return f.Function != "" && !containsAny("start", "clone")(f.Function) }
	return start > 0 && start < end && end-start <= 2 && !slices.ContainsFunc(frames[start:end], startsNothing)
}
