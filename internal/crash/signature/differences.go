package signature

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// This file finds where the crashes of a group differ. No list knows all shared code, so this reveals most groups that have several bugs.

// addDifferences sets the differences of a group, and says if it may be several bugs. Lines move between versions, so they are a sign of
// that only within one build.
func addDifferences(g *api.CrashGroup) {
	caller, callersDiffer := callerOf(g)
	blocked := func(c api.GroupedCrash) string { return c.Blocked }
	var signs []string
	for _, d := range []struct {
		by     string
		name   func(api.GroupedCrash) string
		isSign bool
	}{
		{api.ByCause, causeNames(), causesDiffer(g)},
		{api.ByLine, lineOf, differ(g, buildOf, lineOf)},
		{api.ByCaller, caller, callersDiffer},
		{api.ByThread, blocked, differ(g, buildOf, blocked)},
	} {
		counts := g.CountBy(func(c api.GroupedCrash) string { return cmp.Or(d.name(c), "none") })
		if len(counts) > 1 && (d.isSign || d.by == api.ByCause) {
			g.Differences = append(g.Differences, api.CrashDifference{By: d.by, Counts: counts})
		}
		if d.isSign {
			signs = append(signs, d.by)
		}
	}
	if signs != nil {
		g.SeveralBugs = "its crashes differ by " + strings.Join(signs, " and by ")
	} else if len(g.Paths) > 1 && slices.ContainsFunc(g.Paths, func(p []api.Place) bool { return len(p) == 0 }) {
		g.SeveralBugs = "there were too many callers to compare, so symbolicate this group's files separately"
	}
}

// differ reports whether two crashes with one scope have different values. An empty value is unknown.
func differ(g *api.CrashGroup, scope, value func(api.GroupedCrash) string) bool {
	seen := map[string]string{}
	return slices.ContainsFunc(g.Crashes, func(c api.GroupedCrash) bool {
		s, v := scope(c), value(c)
		seen[s] = cmp.Or(seen[s], v)
		return v != "" && v != seen[s]
	})
}

func buildOf(c api.GroupedCrash) string { return c.Build.Name() + " " + c.System.OS }

func lineOf(c api.GroupedCrash) string {
	if c.Within == "" {
		return c.Place
	}
	return strings.TrimSpace(c.Place + " in " + c.Within)
}

var number = lazyre.New(`0x[0-9a-fA-F]+|\d+`)

func messageOf(c api.GroupedCrash) string {
	return number().ReplaceAllString(c.Info.Cause.Message, "0")
}

func signalOf(c api.GroupedCrash) string {
	name, _, _ := strings.Cut(c.Info.Type, " / ")
	return name
}

// causesDiffer compares each part of the causes alone, because a small dump or a text may lack some.
func causesDiffer(g *api.CrashGroup) bool {
	kind := func(c api.GroupedCrash) string {
		if c.Info.Cause.Kind == "" && c.Info.Address != nil && fault().MatchString(c.Info.Type) && !g.Signature.Overflow {
			return "another fault"
		}
		return string(c.Info.Cause.Kind)
	}
	system, all := func(c api.GroupedCrash) string { return c.System.OS }, func(api.GroupedCrash) string { return "" }
	return differ(g, system, signalOf) || differ(g, system, messageOf) || differ(g, all, kind) ||
		differ(g, all, func(c api.GroupedCrash) string { return c.Info.Cause.Exception })
}

// causeNames returns a function that names the cause of a crash. If messages differ only in numbers, the first one stands for all.
func causeNames() func(api.GroupedCrash) string {
	first := map[string]string{}
	return func(c api.GroupedCrash) string {
		message := messageOf(c)
		first[message] = cmp.Or(first[message], c.Info.Cause.Message)
		c.Info.Cause.Message = first[message]
		return strings.Trim(signalOf(c)+": "+c.Info.Cause.String(), ": ")
	}
}

// callerOf returns a function that names the first call at which the path of a crash leaves the others. It reports whether there is one.
func callerOf(g *api.CrashGroup) (name func(api.GroupedCrash) string, found bool) {
	longest := map[string][]api.Place{} // by build, and of all
	for _, c := range g.Crashes {
		for _, scope := range []string{buildOf(c), ""} {
			if path := g.Paths[c.Path]; len(path) > len(longest[scope]) {
				longest[scope] = path
			}
		}
	}
	depth := maxPath
	for _, c := range g.Crashes {
		path := g.Paths[c.Path]
		depth = min(depth, firstOther(path, longest[buildOf(c)]), firstMissing(path, longest[""]))
	}
	found = depth < maxPath
	return func(c api.GroupedCrash) string {
		switch path := g.Paths[c.Path]; {
		case g.Signature.Overflow:
			return strings.Join(functionsOf(path), " + ")
		case depth < len(path):
			return describe(path[depth])
		}
		return ""
	}, found
}

// firstOther returns the index of the first call that a longer path of the same build does not have there, or maxPath.
func firstOther(path, longer []api.Place) int {
	for i, p := range path {
		if p.Function != longer[i].Function || i > 0 && p != longer[i] {
			return i
		}
	}
	return maxPath
}

// firstMissing is firstOther for a path of another build, which has other lines and may lack tail calls and scopes.
func firstMissing(path, longer []api.Place) int {
	for i, p := range path {
		at := slices.IndexFunc(longer, func(o api.Place) bool { return hasName(o.Function, p.Function) || hasName(p.Function, o.Function) })
		if at < 0 {
			return i
		}
		longer = longer[at+1:]
	}
	return maxPath
}

// hasName reports whether a function has a name, which may lack its scopes.
func hasName(function, name string) bool {
	scope, ok := strings.CutSuffix(function, name)
	return ok && (scope == "" || strings.HasSuffix(scope, "::"))
}

func functionsOf(path []api.Place) (all []string) {
	for _, p := range path {
		all = append(all, p.Function)
	}
	return all
}

func describe(p api.Place) string {
	if p.Line == 0 {
		return p.Function
	}
	return fmt.Sprintf("%s at %s:%d", p.Function, p.File, p.Line)
}
