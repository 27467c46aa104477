//go:build linux

package crashes

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// A snippet is a statement of a generated function.
type snippet struct {
	name    string
	code    string   // in a call, CALLEE stands for the function
	through []string // functions of the source that the statement adds to the stack, the outermost first
	needs   string   // a feature of the program; empty if all programs of the language have the snippet
	kind    snippetKind
}

type snippetKind int

const (
	returns      snippetKind = iota // a call that returns
	tailCall                        // a call that may replace the frame of its caller
	neverReturns                    // a call that cannot return, for example from a handler of SIGSEGV
	crashes
	throws // an exception that ends in a crash, maybe after it has removed some frames
	blocks
)

// A function reads letters from the route. It makes a call for 'a', 'b' and so on, runs its End for '!', and returns for '.'.
type function struct {
	Name    string
	Number  int
	Locals  string
	Library bool // it is in a shared library of the program
	Wrapper bool // it makes its only call without reading the route
	Calls   []call
	End     string
	end     snippet
}

// A call is an edge of the graph.
type call struct {
	Letter string
	Code   string
	how    snippet
	callee *function
}

// newGraph returns functions that have each end several times. Every thread starts in the first function.
func newGraph(p *Program, random *rand.Rand) []*function {
	ends := p.usable(p.language.ends)
	graph := make([]*function, 4*len(ends))
	for i := range graph {
		f := &function{Name: fmt.Sprint("step_", i), Number: i, Locals: pick(random, p.language.locals)}
		f.Library = i > 0 && p.has("library") && random.IntN(4) == 0
		if f.Wrapper = i >= 3*len(ends); !f.Wrapper {
			f.end = ends[i%len(ends)]
			f.End = f.end.code
		}
		graph[i] = f
	}
	for _, f := range graph {
		count, callees := 2+random.IntN(5), graph
		if f.Wrapper {
			count, callees = 1, graph[:3*len(ends)] // a cycle of wrappers would never end
		} else if f.Number == 0 {
			count = 12
		}
		for range count {
			f.addCall(p, p.pickCall(random, f), pick(random, callees))
		}
	}
	return graph
}

// pickCall prefers plain calls, as real programs do.
func (p *Program) pickCall(random *rand.Rand, caller *function) snippet {
	calls := p.usable(p.language.calls)
	switch {
	case caller.Wrapper:
		return pick(random, calls[:plainCalls])
	case random.IntN(100) < 55:
		return calls[0]
	case random.IntN(2) == 0:
		return pick(random, calls[:plainCalls])
	}
	return pick(random, calls)
}

func (f *function) addCall(p *Program, how snippet, callee *function) {
	name := callee.Name
	if f.Library && !callee.Library { // a DLL cannot import from the program
		name = p.language.pointerTo(callee)
	}
	code := expand(how.code, name, p.language.pointerTo(callee))
	f.Calls = append(f.Calls, call{Letter: string(rune('a' + len(f.Calls))), Code: code, how: how, callee: callee})
}

func pick[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }

// A route leads a thread through the graph.
type route struct {
	letters string
	stack   []string // the functions that have not returned, the outermost first, in the notation of Stack.Route
}

// newRoute returns a random route to a function with the given end. It reports false if it finds none.
func newRoute(random *rand.Rand, start *function, end string) (route, bool) {
	for range 20_000 {
		var path []call
		f := start
		for depth := 1 + random.IntN(10); depth > 0 || f.Wrapper; depth-- {
			path = append(path, pick(random, f.Calls))
			f = path[len(path)-1].callee
		}
		if f.end.name == end {
			return follow(random, start, path), true
		}
	}
	return route{}, false
}

// follow returns the route along a path. Its detours leave outdated return addresses on the stack.
func follow(random *rand.Rand, f *function, path []call) (r route) {
	for _, c := range path {
		if !f.Wrapper {
			r.letters += detours(random, f, 5) + c.Letter
		}
		name := f.Name
		if c.how.kind == tailCall {
			name += optional
		}
		r.stack = append(append(r.stack, name), c.how.through...)
		f = c.callee
	}
	r.letters += detours(random, f, 3) + "!"
	r.stack = append(append(r.stack, f.Name), f.end.through...)
	if f.end.kind == throws {
		r.stack = allOptional(r.stack)
	}
	return r
}

// detours returns the letters for some calls of f that return.
func detours(random *rand.Rand, f *function, depth int) (letters string) {
	calls := slices.DeleteFunc(slices.Clone(f.Calls), func(c call) bool { return c.how.kind != returns })
	for n := random.IntN(3); n > 0 && depth > 0 && len(calls) > 0; n-- {
		c := pick(random, calls)
		callee := c.callee
		if callee.Wrapper {
			callee = callee.Calls[0].callee
		}
		letters += c.Letter + detours(random, callee, depth-1) + "."
	}
	return letters
}
