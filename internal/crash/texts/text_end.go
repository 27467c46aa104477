package texts

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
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

// markEnd says that a stack is not whole if it ends before the start of its thread.
func (t *crashText) markEnd(s *textStack) {
	thread := &t.crash.Threads[s.thread]
	frames := slices.DeleteFunc(slices.Clone(thread.Frames), func(f api.CrashFrame) bool { return f.Text != "" })
	if len(frames) > 0 && !s.isList && !s.form.endsAnywhere && !t.isWhole(frames) {
		thread.Incomplete = cmp.Or(thread.Incomplete, api.EndsEarly)
	}
}

// isWhole reports whether the names or the modules of the last frames show the start of a thread.
func (t *crashText) isWhole(frames []api.CrashFrame) bool {
	if reachesStart(frames) || t.endsInLibc(frames) {
		return true
	}
	// The system may have more frames, and many producers take the value after the outermost frame for a caller.
	const mostAfter = 2
	for i, f := range slices.Backward(frames) {
		switch stem := t.stem(f); {
		case api.IsFirstFunction(f.Function):
			return true
		case startLibrary().MatchString(stem):
			return f.Function == "" || containsAny("start", "wqthread", "JavaMain")(f.Function)
		case stem != "ntdll" && stem+f.Function != "", len(frames)-i > mostAfter:
			return false
		}
	}
	return false
}

// startLibrary matches the stems of the libraries in which Windows, Apple's systems and the Java VM start a thread.
var startLibrary = lazyre.New(`^(?:kernel32|(?:lib)?dyld|libsystem_pthread|(?:lib)?jli)(?:\.|$)`)

// stem returns stemOf for the module of a frame, or an empty text.
func (t *crashText) stem(f api.CrashFrame) string {
	if f.Module < 0 {
		return ""
	}
	return stemOf(t.crash.Modules[f.Module].Name)
}

// endsInLibc reports whether a stack ends as it does on Linux, even if its frames have no names: with one or two frames of libc.
func (t *crashText) endsInLibc(frames []api.CrashFrame) bool {
	end := len(frames)
	last := frames[end-1]
	if last.Module >= 0 && strings.HasPrefix(t.crash.Modules[last.Module].Name, "ld-") { // the loader runs a constructor
		return true
	}
	start := end
	for start > 0 && t.inLibc(frames[start-1]) {
		start--
	}
	startsNothing := func(f api.CrashFrame) bool { return f.Function != "" && !containsAny("start", "clone")(f.Function) }
	return start > 0 && start < end && end-start <= 2 && !slices.ContainsFunc(frames[start:end], startsNothing)
}
