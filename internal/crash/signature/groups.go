package signature

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
)

// Limits of Groups. Apart from them, each file takes about a kilobyte.
const (
	maxExampleFrames = 64       // from the first frame of the signature on
	maxExampleBytes  = 16 << 20 // of all examples
	maxLacking       = 500
	maxNotes         = 5
)

// Groups collects crashes by their signatures. The zero value is empty. It is not safe for concurrent use.
type Groups struct {
	all          api.CrashGroups
	byID         map[string]int // indexes in all.Groups
	exampleBytes int
}

// OnlyCause returns a dump without the threads that its signature does not need. It returns a text unchanged.
func OnlyCause(c api.Crash) api.Crash {
	if i := c.Info.Thread; i != nil && *i >= 0 && *i < len(c.Threads) && len(c.Threads[*i].Registers) > 0 {
		c.Threads, c.Info.Thread = []api.CrashThread{c.Threads[*i]}, new(0)
	}
	return c
}

// Has reports whether there is a group with a signature.
func (g *Groups) Has(s api.Signature) bool {
	_, ok := g.byID[s.ID]
	return ok
}

// Add adds the crash in a file. The stacks must have their signature.
func (g *Groups) Add(file string, s *api.Stacks) {
	sig := s.Signature
	if sig.Thread < 0 || sig.Thread >= len(s.Threads) || sig.Frame < 0 {
		g.Fail(file, "it has no stack")
		return
	}
	stack := s.Threads[sig.Thread]
	lacking := slices.DeleteFunc(slices.Clone(s.Modules), func(m api.StackModule) bool {
		return m.Why == nil || !slices.ContainsFunc(stack.Frames, func(f api.Frame) bool { return f.Module == m.Filename })
	})
	if n := sig.Frame + maxExampleFrames; len(stack.Frames) > n {
		stack = firstFrames(stack, n)
	}
	crash := api.GroupedCrash{File: file, Build: s.Build, System: s.System, Info: s.Info, Place: sig.Place, Guess: sig.Guess}
	crash.Info.Thread, sig.Thread = nil, 0 // OnlyCause has changed them
	group := api.CrashGroup{Signature: sig, Example: api.CrashExample{File: file, Stack: stack}, Crashes: []api.GroupedCrash{crash}}
	notes := slices.DeleteFunc(slices.Clone(s.Notes), func(note string) bool { return note == api.NoteSeveralCrashes })
	if len(notes) < len(s.Notes) {
		g.Skip("the later crashes in "+file, "only the first crash of a file is grouped, so read this file alone or split it")
	}
	g.Merge(api.CrashGroups{Groups: []api.CrashGroup{group}, Lacking: lacking, Notes: notes, Behind: s.Behind})
}

// Fail adds a file that is or may contain a crash, but has no stacks. The problem may begin with the name of the file.
func (g *Groups) Fail(file, problem string) {
	g.all.Failed = append(g.all.Failed, unread(file, problem))
}

// Skip is Fail for a file that is no crash.
func (g *Groups) Skip(file, problem string) {
	g.all.Skipped = append(g.all.Skipped, unread(file, problem))
}

func unread(file, problem string) api.UnreadFile {
	return api.UnreadFile{File: file, Problem: strings.TrimPrefix(problem, file+": ")}
}

// Merge adds the Result of other groups.
func (g *Groups) Merge(other api.CrashGroups) {
	all := &g.all
	for _, group := range other.Groups {
		g.mergeGroup(group)
	}
	all.Failed, all.Skipped, all.Behind = append(all.Failed, other.Failed...), append(all.Skipped, other.Skipped...), cmp.Or(all.Behind, other.Behind)
	for _, m := range other.Lacking {
		same := func(o api.StackModule) bool {
			return o.Filename == m.Filename && o.CodeID == m.CodeID && o.DebugID == m.DebugID
		}
		if len(all.Lacking) < maxLacking && !slices.ContainsFunc(all.Lacking, same) {
			all.Lacking = append(all.Lacking, m)
		}
	}
	for _, note := range other.Notes {
		if len(all.Notes) < maxNotes && !slices.Contains(all.Notes, note) {
			all.Notes = append(all.Notes, note)
		}
	}
}

// mergeGroup adds the crashes of a group. The example is the first crash whose signature is no guess, or else the first crash.
func (g *Groups) mergeGroup(from api.CrashGroup) {
	if g.byID == nil {
		g.byID = map[string]int{}
	}
	i, known := g.byID[from.Signature.ID]
	if !known {
		i, g.all.Groups = len(g.all.Groups), append(g.all.Groups, api.CrashGroup{})
		g.byID[from.Signature.ID] = i
	}
	to := &g.all.Groups[i]
	to.Crashes, g.all.Crashes = append(to.Crashes, from.Crashes...), g.all.Crashes+len(from.Crashes)
	if !known || to.Signature.Guess != "" && from.Signature.Guess == "" && g.exampleBytes < maxExampleBytes {
		to.Signature, to.Example = from.Signature, from.Example
		if g.exampleBytes += memoryOf(to.Example.Frames); g.exampleBytes > maxExampleBytes {
			to.Example.Stack = firstFrames(to.Example.Stack, 0)
		}
	}
}

func firstFrames(s api.Stack, n int) api.Stack {
	s.Frames, s.FrameCount = append([]api.Frame{}, s.Frames[:n]...), n
	s.Certain, s.Truncated, s.Incomplete = false, true, "a group has no room for more, so read this file alone"
	return s
}

// memoryOf estimates the bytes that frames occupy.
func memoryOf(frames []api.Frame) (n int) {
	const record = 400
	for _, f := range frames {
		for _, p := range append(slices.Clip(f.Inlines), f.Place) {
			if n += record + len(p.Function) + len(p.File) + len(p.URL) + len(f.Text); p.Source != nil {
				n += len(strings.Join(p.Source.Lines, "\n"))
			}
		}
	}
	return n
}

// Files returns the number of files that were added.
func (g *Groups) Files() int { return g.all.Crashes + len(g.all.Failed) + len(g.all.Skipped) }

// Result returns the groups, the largest first.
func (g *Groups) Result() api.CrashGroups {
	out := g.all
	out.Groups = joinPartial(out.Groups)
	for i := range out.Groups {
		group := &out.Groups[i]
		group.Count, group.Versions = len(group.Crashes), group.CountBy(func(c api.GroupedCrash) string { return c.Build.Name() })
		for _, c := range group.Crashes {
			if c.Guess != "" {
				group.Guessed++
			}
		}
	}
	slices.SortStableFunc(out.Groups, func(a, b api.CrashGroup) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), slices.Compare(a.Signature.Frames, b.Signature.Frames))
	})
	return out
}

// joinPartial adds the crashes whose stacks end early to the only group that they fit, as guesses. For example, a minidump of a stack
// overflow often has only the first frame, because the stack pointer is outside the stack.
func joinPartial(groups []api.CrashGroup) []api.CrashGroup {
	whole := slices.DeleteFunc(append([]api.CrashGroup{}, groups...), isPartial)
	var alone []api.CrashGroup
	for _, g := range groups {
		if !isPartial(g) {
			continue
		}
		start := g.Signature.Frames
		fits := func(o api.CrashGroup) bool {
			frames := o.Signature.Frames
			if o.Signature.Overflow {
				return !slices.ContainsFunc(start, func(name string) bool { return !slices.Contains(frames, name) })
			}
			return len(frames) > len(start) && slices.Equal(frames[:len(start)], start)
		}
		if i := slices.IndexFunc(whole, fits); i >= 0 && !slices.ContainsFunc(whole[i+1:], fits) {
			whole[i].Crashes = slices.Concat(whole[i].Crashes, g.Crashes)
		} else {
			alone = append(alone, g)
		}
	}
	return append(whole, alone...)
}

func isPartial(g api.CrashGroup) bool {
	s := g.Signature
	return g.Example.Truncated && s.Guess != "" && s.Note == "" && !s.Overflow && len(s.Frames) < ownDepth
}
