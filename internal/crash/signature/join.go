package signature

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
)

// This file joins groups that have one cause but several ids, because an id may depend only on one crash. Each crash keeps its id.

// joinRecursions joins the stack overflows that share a function, because the input decides which functions of a parser repeat. Functions
// of libraries do not count, because they may call back into any code.
func joinRecursions(groups []api.CrashGroup, paths [][]api.Place) []api.CrashGroup {
	parent := make([]int, len(groups))
	root := func(i int) int {
		for ; parent[i] != i; i = parent[i] {
			parent[i] = parent[parent[i]]
		}
		return i
	}
	first := map[api.Place]int{}
	for i, g := range groups {
		if parent[i] = i; !g.Signature.Overflow {
			continue
		}
		for _, c := range g.Crashes {
			for _, p := range paths[c.Path] {
				if other, ok := first[p]; ok {
					a, b := root(i), root(other)
					parent[max(a, b)] = min(a, b)
				} else {
					first[p] = i
				}
			}
		}
	}
	for i := range groups {
		if to := root(i); to != i {
			moveCrashes(&groups[to], &groups[i])
		}
	}
	return withoutEmpty(groups)
}

// joinSmashed joins the crashes in which one function has smashed its stack, because their callers may be overwritten.
func joinSmashed(groups []api.CrashGroup) []api.CrashGroup {
	first := map[string]*api.CrashGroup{}
	for i := range groups {
		g := &groups[i]
		if len(g.Signature.Frames) == 0 || g.Signature.Note != "" || slices.ContainsFunc(g.Crashes, func(c api.GroupedCrash) bool { return c.Info.Cause.Kind != api.CauseSmashedStack }) {
			continue
		}
		key := g.Crashes[0].Build.Product + " " + g.Signature.Shared + " " + g.Signature.Frames[0]
		to := first[key]
		if to == nil {
			first[key] = g
			continue
		}
		if to.Signature.Guess != "" {
			to.Signature, to.Example = g.Signature, g.Example
		}
		moveCrashes(to, g)
	}
	return withoutEmpty(groups)
}

// joinUnscoped adds the crashes of builds that have only line tables to the only group that they fit, as guesses. The local functions of
// these builds lack their classes and namespaces.
func joinUnscoped(groups []api.CrashGroup) []api.CrashGroup {
	similar := map[string][]*api.CrashGroup{}
	for i, g := range groups {
		s := g.Signature
		if file, _, ok := strings.Cut(s.Place, ":"); ok && s.Cause == "" {
			key := file + " " + s.Exception
			for _, name := range append([]string{s.Shared}, s.Frames...) {
				key += " " + unscoped(name)
			}
			similar[key] = append(similar[key], &groups[i])
		}
	}
	for _, pair := range similar {
		if len(pair) != 2 || shareBuild(pair[0], pair[1]) {
			continue
		}
		for i, to := range pair {
			if from := pair[1-i]; slices.EqualFunc(to.Signature.Frames, from.Signature.Frames, hasName) && hasName(to.Signature.Shared, from.Signature.Shared) {
				for n, c := range from.Crashes {
					from.Crashes[n].Guess = cmp.Or(c.Guess, "matched by function names without classes or namespaces, which builds with only line tables omit")
				}
				moveCrashes(to, from)
				break
			}
		}
	}
	return withoutEmpty(groups)
}

func shareBuild(a, b *api.CrashGroup) bool {
	builds := map[string]bool{}
	for _, c := range a.Crashes {
		builds[buildOf(c)] = true
	}
	return slices.ContainsFunc(b.Crashes, func(c api.GroupedCrash) bool { return builds[buildOf(c)] })
}

func moveCrashes(to, from *api.CrashGroup) {
	to.Crashes, from.Crashes = append(to.Crashes, from.Crashes...), nil
}

func withoutEmpty(groups []api.CrashGroup) []api.CrashGroup {
	return slices.DeleteFunc(groups, func(g api.CrashGroup) bool { return len(g.Crashes) == 0 })
}

// relate points out groups that may be one bug: crashes at one line with different callers, and hangs in or just below one function, as
// in an endless loop.
func relate(groups []api.CrashGroup) {
	const most = 8
	keys, ids := make([][]string, len(groups)), map[string][]string{}
	for i, g := range groups {
		switch s := g.Signature; {
		case len(s.Frames) == 0 || s.Cause == api.CauseOutOfMemory || s.Exception != "":
		case s.Cause != "":
			path := g.Paths[g.Crashes[0].Path]
			keys[i] = functionsOf(path[:min(max(len(path)-1, min(len(path), 1)), 2)]) // all hangs of a thread share its first function
		default:
			for _, c := range g.Crashes {
				if c.Place != "" {
					keys[i] = append(keys[i], s.Frames[0]+" "+c.Place)
				}
			}
		}
		slices.Sort(keys[i])
		keys[i] = slices.Compact(keys[i])
		for _, key := range keys[i] {
			if len(ids[key]) <= most {
				ids[key] = append(ids[key], g.Signature.ID)
			}
		}
	}
	for i := range groups {
		for _, key := range keys[i] {
			for _, id := range ids[key] {
				if g := &groups[i]; id != g.Signature.ID && len(g.Related) < most && !slices.Contains(g.Related, id) {
					g.Related = append(g.Related, id)
				}
			}
		}
	}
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
			return o.Signature.Cause == "" && o.Signature.Shared == g.Signature.Shared && len(frames) > len(start) && slices.Equal(frames[:len(start)], start)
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
	return g.Example.Truncated && s.Guess != "" && s.Note == "" && s.Cause == "" && s.Exception == "" && !s.Overflow && len(s.Frames) < ownDepth
}
