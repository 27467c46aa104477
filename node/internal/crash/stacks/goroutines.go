package stacks

import (
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/render/remedy"
)

// goEntries are the outermost functions of Go's threads and goroutines.
var goEntries = []string{"runtime.goexit", "runtime.mstart", "runtime.mcall", "runtime.rt0_go", "runtime.systemstack"}

// noteGoroutines says that the stacks of a Go dump lack the goroutines that wait, which are the ones that explain a deadlock.
func (j *job) noteGoroutines(out *api.Stacks) {
	hasGoThread := slices.ContainsFunc(j.crash.Threads, func(t api.CrashThread) bool { return t.Go != nil })
	hasGoFrame := slices.ContainsFunc(out.Threads, func(s api.Stack) bool { return slices.ContainsFunc(s.Frames, isGoEntry) })
	if hasGoThread || hasGoFrame && (j.isDump || j.crash.Unwound) {
		const text = "only OS threads are shown, so goroutines that are blocked or waiting are left out"
		advice := remedy.Say("to see them, run `symkeep debug DUMP` and enter `goroutines -t`")
		out.Notes = append(slices.Clone(out.Notes), out.Advisories.Add(text, advice))
	}
}

func isGoEntry(f api.Frame) bool {
	return slices.Contains(goEntries, strings.TrimSuffix(f.Function, ".abi0"))
}
