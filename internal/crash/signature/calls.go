package signature

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/symid"
)

// A call is a frame, or a function that was inlined into one.
type call struct {
	api.Place
	frame       *api.Frame
	module      *api.StackModule // nil if the frame has none
	name        string           // the result of plainName
	own         bool
	interrupted bool // by a signal
}

// A reader turns the stacks of one crash into calls.
type reader struct {
	crash   *api.Crash
	stacks  *api.Stacks
	rules   *Rules
	modules map[string]*api.StackModule
	own     map[string]bool
	known   map[api.Place]call // saves most of the time for a recursion, and for equal threads
}

func newReader(crash *api.Crash, s *api.Stacks, rules *Rules) *reader {
	r := &reader{crash, s, rules, map[string]*api.StackModule{}, map[string]bool{}, map[api.Place]call{}}
	for i, m := range s.Modules[:min(len(s.Modules), len(crash.Modules))] {
		if m.LoadedSymbols || m.MissingSymbols {
			r.modules[m.Filename], r.own[m.Filename] = &s.Modules[i], IsOwn(crash.Modules[i], m)
		}
	}
	return r
}

// registers returns nil for a thread of a text.
func (r *reader) registers(thread int) map[string]api.Hex {
	if thread >= len(r.crash.Threads) {
		return nil
	}
	return r.crash.Threads[thread].Registers
}

// calls returns the calls in the first frames of a thread, up to main.
func (r *reader) calls(thread, depth int) (calls []call) {
	frames := r.stacks.Threads[thread].Frames
	for i := range frames[:min(len(frames), depth)] {
		f := &frames[i]
		for n, p := range append(slices.Clip(f.Inlines), f.Place) {
			p.Source = nil
			c, ok := r.known[p]
			if !ok {
				c = call{Place: p, name: plainName(p.Function)}
				c.own = !isRuntime(c.name, p.File)
				r.known[p] = c
			}
			c.frame, c.module, c.interrupted = f, r.modules[f.Module], f.Interrupted && n == 0
			c.own = c.own && (r.own[f.Module] || f.Module == "" && c.name != "")
			if calls = append(calls, c); c.name == "main" && c.own {
				return calls
			}
		}
	}
	return calls
}

// withoutHandlers removes the calls that only report a crash. They may be own code, such as a handler for signals that calls abort.
// If the end of a handler is only likely, it counts after at most depth own calls.
func withoutHandlers(calls []call, depth int) []call {
	start, own := 0, 0
	for i, c := range calls {
		if c.name == "runtime.gopanic" && own > 1 { // only a deferred function itself repeats a panic
			break
		}
		// In a text, a callback of libc may look like a signal frame.
		certain := !c.own && dispatcher().MatchString(c.name) || c.interrupted && (c.own || c.frame.Trust != api.TrustPrewalked)
		if certain && c.frame.Trust != api.TrustScan || own <= depth && (certain || c.interrupted || terminates(calls[i:])) {
			start, own = i, 0
		}
		if c.own && c.name != "" && own <= depth && !ownHandler().MatchString(c.name) {
			own++
		}
		if c.name == "runtime.sigpanic" { // a fault in a deferred function is a cause of its own
			break
		}
	}
	return calls[start:]
}

// terminates recognizes a throw that has called std::terminate, in a runtime of C++ without symbols. It takes three frames.
func terminates(calls []call) bool {
	return len(calls) > 3 && !slices.ContainsFunc(calls[:3], func(c call) bool { return c.own || c.name != "" || !strings.Contains(c.frame.Module, "c++") })
}

func (c call) isOwn() bool { return c.own }

// short returns the place without the parts that depend on the compiler and on the folder of the build.
func (c call) short() api.Place {
	const maxFile = 100 // bytes
	file := symid.BaseName(c.File)
	return api.Place{Function: strings.Clone(c.shownName()), File: strings.Clone(file[:min(len(file), maxFile)]), Line: c.Line}
}

// shownName returns the function, or else the module and offset.
func (c call) shownName() string {
	if c.name != "" || c.frame.ModuleOffset == nil {
		return c.stableName()
	}
	return c.frame.Module + "+" + c.frame.ModuleOffset.String()
}

// stableName is the same in all builds.
func (c call) stableName() string { return cmp.Or(c.name, c.frame.Module) }

// exactName has the id of the module if the function is unknown, because an offset means other code in another build.
func (c call) exactName() string {
	if c.name != "" {
		return c.name
	}
	return c.shownName() + " " + c.module.CodeID + c.module.DebugID
}

func filter(calls []call, wanted func(call) bool) []call {
	return slices.DeleteFunc(slices.Clone(calls), func(c call) bool { return !wanted(c) })
}

// firstDistinct returns up to n calls with different names, so that the depth of a recursion does not matter.
func firstDistinct(calls []call, n int, name func(call) string) (first []call) {
	seen := map[string]bool{}
	for _, c := range calls {
		if len(first) < n && !seen[name(c)] {
			first, seen[name(c)] = append(first, c), true
		}
	}
	return first
}

func names(calls []call, name func(call) string) (all []string) {
	for _, c := range calls {
		all = append(all, name(c))
	}
	return all
}
