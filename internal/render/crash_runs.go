package render

import (
	"cmp"
	"slices"

	"symkeep/internal/crash/signature"
)

// A Run has adjacent calls of a stack that are all own code, or all foreign: in the system, a runtime or a dependency.
type Run struct {
	Calls   []Call
	Foreign bool
}

// Runs divides a stack for a terminal or a page. If the stack has no own code, it is one run that does not count as foreign.
func (t Thread) Runs() (runs []Run) {
	for _, c := range t.Calls {
		if len(runs) == 0 || runs[len(runs)-1].Foreign != c.foreign {
			runs = append(runs, Run{Foreign: c.foreign})
		}
		last := &runs[len(runs)-1]
		last.Calls = append(last.Calls, c)
	}
	if len(runs) == 1 {
		runs[0].Foreign = false
	}
	return runs
}

// Summary returns a text such as "11 foreign calls: abort < ... < std::map::at", which may replace the calls. It is empty for own code,
// for a single call, and for a recursion.
func (r Run) Summary() string {
	if !r.Foreign || len(r.Calls) < 2 || slices.ContainsFunc(r.Calls, func(c Call) bool { return c.Repeats != "" }) {
		return ""
	}
	var names, functions []string
	for _, c := range r.Calls {
		names = append(names, cmp.Or(signature.ShortName(c.Function), c.module))
		if c.Function != "" {
			functions = append(functions, names[len(names)-1])
		}
	}
	if len(functions) > 1 { // a function says more than a module
		names = names[slices.Index(names, functions[0]):]
	}
	text := Count(len(r.Calls), "library call")
	switch names = slices.Compact(names); len(names) {
	case 1:
		return text + " in " + names[0]
	case 2:
		return text + ": " + names[0] + " < " + names[1]
	}
	return text + ": " + names[0] + " < ... < " + names[len(names)-1]
}

// Doubtful reports whether one of the calls has a mark of doubt.
func (r Run) Doubtful() bool {
	return slices.ContainsFunc(r.Calls, func(c Call) bool {
		c.Inlined = false
		return len(c.Marks()) > 0
	})
}

// Short returns the call with names that have no parameters and no arguments of templates.
func (c Call) Short() Call {
	c.Function, c.Folded = signature.ShortName(c.Function), slices.Clone(c.Folded)
	for i, name := range c.Folded {
		if c.Folded[i] = signature.ShortName(name); c.Folded[i] == c.Function {
			c.Folded[i] = "another " + c.Function
		}
	}
	c.Folded = slices.Compact(c.Folded)
	if other := c.other; other != nil {
		c.Other = joinSet(" at ", signature.ShortName(other.Function), Call{Place: *other}.Location())
	}
	return c
}
