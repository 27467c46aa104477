package signature

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// This file finds out how the crashes in a group differ. No list of shared code is complete, so unrelated bugs can end up with the same
// signature. The differences reveal most of those groups.

// addDifferences counts a group's crashes by cause, line, caller and blocked threads, and sets SeveralBugs if they suggest more than one
// bug. Line numbers change between versions, so they are compared only within a build.
func addDifferences(g *api.CrashGroup) {
	caller, callersDiffer := callerOf(g)
	blocked := func(c api.GroupedCrash) string { return c.Blocked }
	var signs []string
	for _, d := range []struct {
		by                  string
		name                func(api.GroupedCrash) string
		suggestsSeveralBugs bool
	}{
		{api.ByCause, causeNames(), causesDiffer(g)},
		{api.ByLine, lineOf, differ(g, buildOf, lineOf)},
		{api.ByCaller, caller, callersDiffer},
		{api.ByThread, blocked, differ(g, buildOf, blocked)},
	} {
		counts := g.CountBy(func(c api.GroupedCrash) string { return cmp.Or(d.name(c), "none") })
		if len(counts) > 1 && (d.suggestsSeveralBugs || d.by == api.ByCause) {
			g.Differences = append(g.Differences, api.CrashDifference{By: d.by, Counts: counts})
		}
		if d.suggestsSeveralBugs {
			signs = append(signs, d.by)
		}
	}
	if signs != nil {
		g.SeveralBugs = "its crashes differ by " + strings.Join(signs, " and by ")
	} else if len(g.Paths) > 1 && slices.ContainsFunc(g.Paths, func(p []api.Place) bool { return len(p) == 0 }) {
		g.SeveralBugs = "there were too many callers to compare, so symbolicate this group's files separately"
	}
}

// differ reports whether two crashes in the same scope, such as a build, have different values. Empty values are ignored.
func differ(g *api.CrashGroup, scope, value func(api.GroupedCrash) string) bool {
	seen := map[string]string{}
	return slices.ContainsFunc(g.Crashes, func(c api.GroupedCrash) bool {
		s, v := scope(c), value(c)
		seen[s] = cmp.Or(seen[s], v)
		return v != "" && v != seen[s]
	})
}

// buildOf returns a label made of the crash's build name and operating system.
func buildOf(c api.GroupedCrash) string { return c.Build.Name() + " " + c.System.OS }

// lineOf returns the source location of a crash, followed by the helper function in which it happened, if any.
func lineOf(c api.GroupedCrash) string {
	if c.Within == "" {
		return c.Place
	}
	return strings.TrimSpace(c.Place + " in " + c.Within)
}

var number = lazyre.New(`0x[0-9a-fA-F]+|\d+`)

// messageOf returns a crash's message with every number replaced by 0, so that addresses and counters don't affect comparisons.
func messageOf(c api.GroupedCrash) string {
	return number().ReplaceAllString(c.Info.Cause.Message, "0")
}

// signalOf returns the signal or exception name without its subcode.
func signalOf(c api.GroupedCrash) string {
	name, _, _ := strings.Cut(c.Info.Type, " / ")
	return name
}

// causesDiffer reports whether the crashes in a group differ in their signal, message, kind of cause or exception type. Each is compared
// separately, because a small dump or a log may not contain all of them.
func causesDiffer(g *api.CrashGroup) bool {
	kind := func(c api.GroupedCrash) string {
		isUnexplainedFault := c.Info.Cause.Kind == "" && c.Info.Address != nil && fault().MatchString(c.Info.Type)
		if isUnexplainedFault && !g.Signature.Overflow {
			return "another fault"
		}
		return string(c.Info.Cause.Kind)
	}
	exception := func(c api.GroupedCrash) string { return c.Info.Cause.Exception }
	sameSystem := func(c api.GroupedCrash) string { return c.System.OS }
	anySystem := func(api.GroupedCrash) string { return "" }
	// Signals and messages are specific to an operating system.
	if differ(g, sameSystem, signalOf) || differ(g, sameSystem, messageOf) {
		return true
	}
	return differ(g, anySystem, kind) || differ(g, anySystem, exception)
}

// causeNames returns a function that describes the cause of a crash. Messages that differ only in numbers are all shown as the first one.
func causeNames() func(api.GroupedCrash) string {
	first := map[string]string{}
	return func(c api.GroupedCrash) string {
		message := messageOf(c)
		first[message] = cmp.Or(first[message], c.Info.Cause.Message)
		c.Info.Cause.Message = first[message]
		return strings.Trim(signalOf(c)+": "+c.Info.Cause.String(), ": ")
	}
}

// callerOf finds the first depth at which the call paths in a group diverge, and reports whether they do. The returned function describes
// a crash's caller at that depth, or its whole cycle for a stack overflow.
func callerOf(g *api.CrashGroup) (name func(api.GroupedCrash) string, found bool) {
	longest := map[string][]api.Place{} // by build; the key "" covers all builds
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
		depth = min(depth, firstMismatch(path, longest[buildOf(c)]), firstMissing(path, longest[""]))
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

// firstMismatch returns the first index at which path differs from a longer path of the same build, or maxPath if it is a prefix. The line of
// the crashing call is ignored.
func firstMismatch(path, longer []api.Place) int {
	for i, p := range path {
		if p.Function != longer[i].Function || (i > 0 && p != longer[i]) {
			return i
		}
	}
	return maxPath
}

// firstMissing returns the index of the first function in path that does not occur, in order, in a longer path, or maxPath if all do. It
// suits paths from different builds, which may differ in lines, tail calls and name qualifiers.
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

// hasName reports whether name equals function, or is function without some leading namespaces and classes.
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

// describe formats a place as "function at file:line", or as only the function if the line is unknown.
func describe(p api.Place) string {
	if p.Line == 0 {
		return p.Function
	}
	return fmt.Sprintf("%s at %s:%d", p.Function, p.File, p.Line)
}
