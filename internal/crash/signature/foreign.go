package signature

import (
	"cmp"
	"slices"

	"symkeep/internal/api"
)

// This file lets the views of a stack use the same names and the same own code as its signature.

// MarkForeign sets Frame.Foreign in all stacks.
func MarkForeign(crash *api.Crash, s *api.Stacks) {
	own, threads := newReader(crash, s, nil).own, s.Threads
	if s.Crashing != nil {
		threads = append(slices.Clip(threads), s.Crashing.Stack)
	}
	for _, t := range threads {
		for i, f := range t.Frames {
			isOwn, known := own[f.Module]
			t.Frames[i].Foreign = known && !isOwn
		}
	}
}

// ShortName returns a function without its return type, its parameters and the arguments of its templates.
func ShortName(function string) string { return cmp.Or(plainName(function), function) }

// InRuntime reports whether a place belongs to a runtime or a standard library, even if it is in an own module.
func InRuntime(p api.Place) bool { return isRuntime(plainName(p.Function), p.File) }
