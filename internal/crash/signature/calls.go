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
	origin      origin
	packageDir  string // the result of packageDirectory
	interrupted bool   // by a signal
}

// A reader turns the stacks of one crash into calls.
type reader struct {
	crash      *api.Crash
	stacks     *api.Stacks
	rules      *Rules
	modules    map[string]*api.StackModule
	own        map[string]bool
	classifier Classifier
}

func newReader(crash *api.Crash, s *api.Stacks, rules *Rules) *reader {
	r := &reader{crash: crash, stacks: s, rules: rules, modules: map[string]*api.StackModule{}, own: map[string]bool{}}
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
func (r *reader) calls(thread, depth int) []call {
	frames := r.stacks.Threads[thread].Frames
	calls := r.classifier.classify(frames[:min(len(frames), depth)])
	for i := range calls {
		c := &calls[i]
		c.module = r.modules[c.frame.Module]
		if c.module == nil && c.frame.Module != "" { // the response doesn't describe the module
			c.origin = originRuntime
		}
		if c.name == "main" && c.isOwn() {
			return calls[:i+1]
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
		certain := !c.isOwn() && dispatcher().MatchString(c.name) || c.interrupted && (c.isOwn() || c.frame.Trust != api.TrustPrewalked)
		if certain && c.frame.Trust != api.TrustScan || own <= depth && (certain || c.interrupted || terminates(calls[i:])) {
			start, own = i, 0
		}
		if c.isOwn() && c.name != "" && own <= depth && !ownHandler().MatchString(c.name) {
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
	return len(calls) > 3 && !slices.ContainsFunc(calls[:3], func(c call) bool { return c.isOwn() || c.name != "" || !strings.Contains(c.frame.Module, "c++") })
}

// isOwn reports whether the call is in the application or one of its dependencies, as opposed to a runtime.
func (c call) isOwn() bool { return c.origin != originRuntime }

func (c call) isUnknown() bool { return c.frame.Module == "" && c.name == "" }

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
