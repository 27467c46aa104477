package signature

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
)

// This file merges groups that have the same cause but different signature IDs. An ID is computed from a single crash, so it cannot take
// the other crashes into account. Each crash keeps its own ID.

// joinRecursions merges the stack overflow groups whose cycles share a function. In a recursive parser, for example, the input decides
// which functions repeat. Library functions are not in the paths, because they may call back into unrelated code.
func joinRecursions(groups []api.CrashGroup, paths [][]api.Place) []api.CrashGroup {
	parent := make([]int, len(groups)) // a union-find forest
	root := func(i int) int {
		for ; parent[i] != i; i = parent[i] {
			parent[i] = parent[parent[i]]
		}
		return i
	}
	first := map[api.Place]int{}
	for i, g := range groups {
		parent[i] = i
		if !g.Signature.Overflow {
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

// joinSmashed merges the groups in which the same function overflowed a stack buffer. Their callers may have been overwritten, so they are
// ignored.
func joinSmashed(groups []api.CrashGroup) []api.CrashGroup {
	hasOtherCause := func(c api.GroupedCrash) bool { return c.Info.Cause.Kind != api.CauseSmashedStack }
	first := map[string]*api.CrashGroup{}
	for i := range groups {
		g := &groups[i]
		if len(g.Signature.Frames) == 0 || g.Signature.Note != "" || slices.ContainsFunc(g.Crashes, hasOtherCause) {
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

// joinUnscoped merges a group with unqualified function names into the only group whose qualified names match, and marks the moved crashes
// as guesses. Builds with only line tables omit the classes and namespaces of local functions.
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
			from := pair[1-i]
			framesMatch := slices.EqualFunc(to.Signature.Frames, from.Signature.Frames, hasName)
			if framesMatch && hasName(to.Signature.Shared, from.Signature.Shared) {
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

// shareBuild reports whether some build has crashes in both groups.
func shareBuild(a, b *api.CrashGroup) bool {
	builds := map[string]bool{}
	for _, c := range a.Crashes {
		builds[buildOf(c)] = true
	}
	return slices.ContainsFunc(b.Crashes, func(c api.GroupedCrash) bool { return builds[buildOf(c)] })
}

func moveCrashes(to, from *api.CrashGroup) {
	to.Crashes = append(to.Crashes, from.Crashes...)
	from.Crashes = nil
}

func withoutEmpty(groups []api.CrashGroup) []api.CrashGroup {
	return slices.DeleteFunc(groups, func(g api.CrashGroup) bool { return len(g.Crashes) == 0 })
}

// setRelated fills in each group's Related field with the groups that may be the same bug: crashes on the same line with different callers,
// and hangs in or just below the same function, as in an infinite loop.
func setRelated(groups []api.CrashGroup) {
	const most = 8
	keys, ids := make([][]string, len(groups)), map[string][]string{}
	for i, g := range groups {
		switch s := g.Signature; {
		case len(s.Frames) == 0 || s.Cause == api.CauseOutOfMemory || s.Exception != "":
		case s.Cause != "":
			path := g.Paths[g.Crashes[0].Path]
			if len(path) > 1 {
				path = path[:len(path)-1] // all hangs in a thread share its entry function
			}
			keys[i] = functionsOf(path[:min(len(path), 2)])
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
		g := &groups[i]
		for _, key := range keys[i] {
			for _, id := range ids[key] {
				if id != g.Signature.ID && len(g.Related) < most && !slices.Contains(g.Related, id) {
					g.Related = append(g.Related, id)
				}
			}
		}
	}
}

// joinPartial merges each group with a truncated stack trace into the only complete group that it matches. For example, a minidump of a
// stack overflow often yields only the top frame, because the stack pointer is outside the stack.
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
			extendsStart := len(frames) > len(start) && slices.Equal(frames[:len(start)], start)
			return extendsStart && o.Signature.Cause == "" && o.Signature.Shared == g.Signature.Shared
		}
		if i := slices.IndexFunc(whole, fits); i >= 0 && !slices.ContainsFunc(whole[i+1:], fits) {
			whole[i].Crashes = slices.Concat(whole[i].Crashes, g.Crashes)
		} else {
			alone = append(alone, g)
		}
	}
	return append(whole, alone...)
}

// isPartial reports whether a group is an ordinary crash whose signature is too short because its stack trace is truncated.
func isPartial(g api.CrashGroup) bool {
	s := g.Signature
	hasSpecialCause := s.Cause != "" || s.Exception != "" || s.Overflow
	isTooShort := g.Example.Truncated && s.Guess != "" && len(s.Frames) < ownDepth
	return isTooShort && !hasSpecialCause && s.Note == ""
}
