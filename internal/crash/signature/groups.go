package signature

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
)

// Limits of Groups. Apart from them, each file takes about a kilobyte.
const (
	maxExampleFrames = 64       // from the first frame of the signature on
	maxExampleBytes  = 16 << 20 // of all examples
	maxPathBytes     = 16 << 20 // of all different paths
	maxMessage       = 300      // bytes
	maxLacking       = 500
	maxNotes         = 5
)

// Groups collects crashes by their signatures. The zero value is empty. It is not safe for concurrent use.
type Groups struct {
	all          api.CrashGroups
	byID         map[string]int // indexes in all.Groups
	exampleBytes int

	paths     [][]api.Place // of all groups. The crashes in all have indexes in it
	pathIndex map[[sha256.Size]byte]int
	pathBytes int
}

// OnlyCause returns a dump without the threads that its signature does not need. It returns a text unchanged.
func OnlyCause(c api.Crash) api.Crash {
	if i := c.Info.Thread; i != nil && *i >= 0 && *i < len(c.Threads) && len(c.Threads[*i].Registers) > 0 && !mayHang(c.Info) {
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
		g.Fail(file, "the file contains no stack trace")
		return
	}
	stack := s.Threads[sig.Thread]
	lacking := slices.DeleteFunc(slices.Clone(s.Modules), func(m api.StackModule) bool {
		return m.Why == nil || !slices.ContainsFunc(stack.Frames, func(f api.Frame) bool { return f.Module == m.Filename })
	})
	if n := sig.Frame + maxExampleFrames; len(stack.Frames) > n {
		stack = firstFrames(stack, n)
	}
	crash := api.GroupedCrash{File: file, Build: s.Build, System: s.System, Info: s.Info, Place: sig.Place, Guess: sig.Guess,
		Signature: sig.ID, Within: sig.Within, Blocked: sig.Blocked}
	if message := &crash.Info.Cause.Message; len(*message) > maxMessage {
		*message = strings.ToValidUTF8((*message)[:maxMessage], "") + "…"
	}
	crash.Info.Thread, sig.Thread = nil, 0 // OnlyCause has changed them
	group := api.CrashGroup{Signature: sig, Example: api.CrashExample{File: file, Stack: stack}, Crashes: []api.GroupedCrash{crash}}
	group.Paths, group.Signature.Path = [][]api.Place{sig.Path}, nil
	g.Merge(api.CrashGroups{Groups: []api.CrashGroup{group}, Lacking: lacking, Notes: s.Notes, Advisories: s.Advisories, Behind: s.Behind})
}

// Fail adds a file that is or may contain a crash, but has no stacks. The problem may begin with the name of the file.
func (g *Groups) Fail(file, problem string) {
	g.all.Failed = append(g.all.Failed, api.UnreadFile{File: file, Problem: problem})
}

// Skip is Fail for a file that is no crash.
func (g *Groups) Skip(file, problem string) {
	g.all.Skipped = append(g.all.Skipped, api.UnreadFile{File: file, Problem: problem})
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
			parts := other.Advisories.Of(note)
			all.Notes = append(all.Notes, all.Advisories.Add(parts.Text, parts.Remedy))
		}
	}
}

// mergeGroup adds the crashes of a group. The example is the first crash whose signature is no guess, or else the first crash.
func (g *Groups) mergeGroup(from api.CrashGroup) {
	if g.byID == nil {
		g.byID, g.pathIndex = map[string]int{}, map[[sha256.Size]byte]int{}
	}
	i, known := g.byID[from.Signature.ID]
	if !known {
		i, g.all.Groups = len(g.all.Groups), append(g.all.Groups, api.CrashGroup{})
		g.byID[from.Signature.ID] = i
	}
	to := &g.all.Groups[i]
	for _, c := range from.Crashes {
		var path []api.Place
		if c.Path >= 0 && c.Path < len(from.Paths) {
			path = from.Paths[c.Path]
		}
		c.Path = g.storePath(path)
		to.Crashes, g.all.Crashes = append(to.Crashes, c), g.all.Crashes+1
	}
	if !known || to.Signature.Guess != "" && from.Signature.Guess == "" && g.exampleBytes < maxExampleBytes {
		to.Signature, to.Example = from.Signature, from.Example
		if g.exampleBytes += memoryOf(to.Example.Frames); g.exampleBytes > maxExampleBytes {
			to.Example.Stack = firstFrames(to.Example.Stack, 0)
		}
	}
}

// storePath returns the index of a path in g.paths. If there is no room for it, it returns the index of an empty path.
func (g *Groups) storePath(path []api.Place) int {
	const record = 64 // bytes of a place
	text := fmt.Append(nil, path)
	sum := sha256.Sum256(text)
	if i, known := g.pathIndex[sum]; known {
		return i
	}
	if len(path) > 0 && g.pathBytes > maxPathBytes {
		return g.storePath(nil)
	}
	g.pathIndex[sum], g.paths, g.pathBytes = len(g.paths), append(g.paths, path), g.pathBytes+len(text)+record*len(path)
	return len(g.paths) - 1
}

func firstFrames(s api.Stack, n int) api.Stack {
	s.Frames, s.FrameCount = append([]api.Frame{}, s.Frames[:n]...), n
	s.Certain, s.Truncated, s.Incomplete = false, true, "the stack trace was shortened for the group view; symbolicate this file separately to see all frames"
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
	// The order decides which id stands for joined groups, so it must not depend on the order of the files.
	out.Groups = slices.SortedFunc(slices.Values(out.Groups), func(a, b api.CrashGroup) int { return cmp.Compare(a.Signature.ID, b.Signature.ID) })
	for i, group := range out.Groups {
		out.Groups[i].Crashes = slices.Clone(group.Crashes)
	}
	skipRedundantWERFiles(&out)
	out.Groups = joinPartial(joinUnscoped(joinSmashed(joinRecursions(out.Groups, g.paths))))
	for i := range out.Groups {
		group := &out.Groups[i]
		group.Count, group.Versions = len(group.Crashes), group.CountBy(func(c api.GroupedCrash) string { return c.Build.Name() })
		for _, c := range group.Crashes {
			if c.Guess != "" {
				group.Guessed++
			}
		}
		g.attachPaths(group)
		addDifferences(group)
	}
	slices.SortStableFunc(out.Groups, func(a, b api.CrashGroup) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), slices.Compare(a.Signature.Frames, b.Signature.Frames))
	})
	setRelated(out.Groups)
	return out
}

// attachPaths gives a group the paths of its crashes, and changes their indexes to match.
func (g *Groups) attachPaths(group *api.CrashGroup) {
	index := map[int]int{}
	for i, c := range group.Crashes {
		if _, known := index[c.Path]; !known {
			index[c.Path], group.Paths = len(group.Paths), append(group.Paths, append([]api.Place{}, g.paths[c.Path]...))
		}
		group.Crashes[i].Path = index[c.Path]
	}
}
