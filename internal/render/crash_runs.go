package render

import (
	"cmp"
	"slices"

	"symkeep/internal/crash/signature"
)

// A Run is a sequence of adjacent calls that are either all application code or all library code (system, runtime or third-party).
type Run struct {
	Calls   []Call
	Foreign bool // library code
}

// Runs splits a stack trace into alternating runs of application and library code. A stack without application code is returned as
// one run that is not marked Foreign, so that it is never collapsed.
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

// Summary returns a one-line replacement for the run, such as "11 library calls from std::map::at to abort". It returns "" if the
// run should be shown in full: application code, a single call, or recursion.
func (r Run) Summary() string {
	hasRecursion := slices.ContainsFunc(r.Calls, func(c Call) bool { return c.Repeats != "" })
	if !r.Foreign || len(r.Calls) < 2 || hasRecursion {
		return ""
	}
	var names, functions []string
	for _, c := range r.Calls {
		names = append(names, cmp.Or(signature.ShortName(c.Function), c.module))
		if c.Function != "" {
			functions = append(functions, names[len(names)-1])
		}
	}
	if len(functions) > 1 { // start at the first function name, which is more useful than a module name
		names = names[slices.Index(names, functions[0]):]
	}
	text := Count(len(r.Calls), "library call")
	names = slices.Compact(names)
	if len(names) == 1 {
		return text + " in " + names[0]
	}
	return text + " from " + names[len(names)-1] + " to " + names[0]
}

// Doubtful reports whether any call in the run carries a warning mark, such as "guess" or "scanned".
func (r Run) Doubtful() bool {
	return slices.ContainsFunc(r.Calls, func(c Call) bool {
		c.Inlined = false
		return len(c.Marks()) > 0
	})
}

// Short returns a copy of the call with parameters and template arguments removed from its function names.
func (c Call) Short() Call {
	c.Function = signature.ShortName(c.Function)
	c.Folded = slices.Clone(c.Folded)
	for i, name := range c.Folded {
		c.Folded[i] = signature.ShortName(name)
		if c.Folded[i] == c.Function {
			c.Folded[i] = "another " + c.Function
		}
	}
	c.Folded = slices.Compact(c.Folded)
	if other := c.other; other != nil {
		c.Other = joinSet(" at ", signature.ShortName(other.Function), Call{Place: *other}.Location())
	}
	return c
}
