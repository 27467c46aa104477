// Package signature decides which crashes probably have the same cause, and collects them in groups. The command and the page use
// it, so they agree.
//
// A signature has the names of the first functions of own code. It has no lines, offsets, parameters or modules, and it includes
// inlined calls, so it is the same in other versions and on other platforms. If names are missing, the rule prefers two groups for one
// cause to one group for two causes.
package signature

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/symfile/cfi"
	"symkeep/internal/symid"
)

// Limits of the rule, in calls.
const (
	ownDepth    = 3   // of a signature
	exactDepth  = 32  // of a signature without names of own code. Handlers of runtimes alone take up to 20
	abortDepth  = 2   // own calls of a handler that ends the program, without those that ownHandler matches
	printDepth  = 6   // the same for a handler that prints its stack
	cycleWindow = 96  // in which a recursion must show
	deepStack   = 200 // sanitizers and Android print about 250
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

// Of returns the signature of a crash with its stacks.
func Of(crash *api.Crash, s *api.Stacks) api.Signature {
	if len(s.Threads) == 0 {
		return api.Signature{}
	}
	sig := api.Signature{Thread: threadOf(s), Frames: []string{}}
	stack := s.Threads[sig.Thread]
	all := callsOf(crash, s, stack.Frames)
	var registers map[string]api.Hex
	if sig.Thread < len(crash.Threads) {
		registers = crash.Threads[sig.Thread].Registers
	}
	calls := all
	if registers == nil {
		calls = withoutHandlers(all, printDepth)
	} else if !fault().MatchString(s.Info.Type) { // otherwise the first frame has faulted, even if it is in a handler
		calls = withoutHandlers(all, abortDepth)
	}
	own := filter(calls, func(c call) bool { return c.own })
	for len(own) > 1 && ownHandler().MatchString(own[0].name) {
		own = own[1:]
	}

	var used []call
	var key []string
	switch cycle, depth := recursion(own); {
	case 2*depth > min(len(own), cycleWindow) && overflows(s, stack, registers, all, depth):
		used, sig.Overflow = cycle, true
		key = append(names(cycle, call.exactName), "overflow")
	case len(own) > 0 && own[0].name != "":
		used = firstDistinct(own, ownDepth, call.stableName)
		key = names(used, call.stableName)
	case len(own) > 0:
		used, sig.Note = firstDistinct(own, exactDepth, call.exactName), "no symbols, so each build has its own group"
		key = names(used, call.exactName)
	default:
		used = firstDistinct(filter(calls, func(c call) bool { return c.module != nil || c.name != "" }), exactDepth, call.exactName)
		sig.Note, key = "no own code", append(names(used, call.exactName), s.Info.Type, s.Build.Product)
		sig.Guess = "the stack has no own code, so the group may have several causes"
	}
	sum := sha256.Sum256([]byte(strings.Join(key, "\n")))
	sig.ID = hex.EncodeToString(sum[:6])
	if len(used) == 0 {
		return sig
	}
	sig.Frames, sig.Frame = names(used[:min(len(used), ownDepth)], call.shownName), used[0].frame.Frame
	if first := used[0]; first.Line != 0 && !sig.Overflow {
		sig.Place = fmt.Sprintf("%s:%d", symid.BaseName(first.File), first.Line)
	}
	if s.Info.Thread == nil && len(s.Threads) > 1 && !slices.ContainsFunc(crash.Modules, func(m api.CrashModule) bool { return m.Managed }) {
		sig.Guess = "the file does not say which thread crashed, so the first one counts"
	}
	sig.Guess = cmp.Or(sig.Guess, doubt(stack, used, sig.Overflow))
	return sig
}

// threadOf returns the index of the stack that shows the cause.
func threadOf(s *api.Stacks) int {
	if i := slices.IndexFunc(s.Threads, func(t api.Stack) bool { return t.Name == api.LastException && len(t.Frames) > 0 }); i >= 0 {
		return i
	}
	if i := s.Info.Thread; i != nil && *i >= 0 && *i < len(s.Threads) {
		return *i
	}
	return 0
}

// callsOf returns the first calls of a stack, up to main.
func callsOf(crash *api.Crash, s *api.Stacks, frames []api.Frame) (calls []call) {
	modules, own := map[string]*api.StackModule{}, map[string]bool{}
	for i, m := range s.Modules[:min(len(s.Modules), len(crash.Modules))] {
		if m.LoadedSymbols || m.MissingSymbols {
			modules[m.Filename], own[m.Filename] = &s.Modules[i], IsOwn(crash.Modules[i], m)
		}
	}
	known := map[api.Place]call{} // saves most of the time for a recursion
	for i := range frames[:min(len(frames), deepStack)] {
		f := &frames[i]
		interrupted := i > 0 && frames[i-1].Origin.Return && !f.Origin.Return && f.Text == "" && (f.Module != "" || f.Trust != api.TrustPrewalked)
		for _, p := range append(slices.Clip(f.Inlines), f.Place) {
			c, ok := known[p]
			if !ok {
				c = call{Place: p, name: plainName(p.Function)}
				c.own = !isRuntime(c.name, p.File)
				known[p] = c
			}
			c.frame, c.module, c.interrupted, interrupted = f, modules[f.Module], interrupted, false
			c.own = c.own && (own[f.Module] || f.Module == "" && c.name != "")
			if calls = append(calls, c); c.name == "main" && c.own {
				return calls
			}
		}
	}
	return calls
}

// withoutHandlers removes the calls that only report a crash. They may be own code, such as a handler for signals that calls abort.
func withoutHandlers(calls []call, depth int) []call {
	start, own := 0, 0
	for i, c := range calls {
		if c.name == "runtime.gopanic" && own > 1 { // only a deferred function itself repeats a panic
			break
		}
		if c.interrupted || !c.own && dispatcher().MatchString(c.name) || terminates(calls[i:]) {
			start, own = i, 0
		}
		if c.own && c.name != "" && !ownHandler().MatchString(c.name) {
			own++
		}
		if own > depth || c.name == "runtime.sigpanic" { // a fault in a deferred function is a cause of its own
			break
		}
	}
	return calls[start:]
}

// terminates recognizes a throw that has called std::terminate, in a runtime of C++ without symbols. It takes three frames.
func terminates(calls []call) bool {
	return len(calls) > 3 && !slices.ContainsFunc(calls[:3], func(c call) bool { return c.own || c.name != "" || !strings.Contains(c.frame.Module, "c++") })
}

// recursion returns the functions that repeat at the top of a stack, and the number of their calls. The functions are sorted, because
// the stack may overflow in any of them.
func recursion(own []call) (cycle []call, depth int) {
	const minRounds = 3
	own = own[:min(len(own), cycleWindow)]
	counts := map[string]int{}
	for _, c := range own {
		counts[c.exactName()]++
	}
	repeated := filter(own, func(c call) bool { return counts[c.exactName()] >= minRounds })
	cycle = firstDistinct(repeated, cycleWindow, call.exactName)
	slices.SortFunc(cycle, func(a, b call) int { return cmp.Compare(a.exactName(), b.exactName()) })
	return cycle, len(repeated)
}

// overflows tells a stack overflow from another crash within a recursion.
func overflows(s *api.Stacks, stack api.Stack, registers map[string]api.Hex, calls []call, depth int) bool {
	const maxFrame, minDepth = 1 << 20, 24 // bytes, calls
	if overflow().MatchString(s.Info.Type) || slices.ContainsFunc(calls, func(c call) bool { return !c.own && overflow().MatchString(c.name) }) {
		return true
	}
	hasAddress := s.Info.Address != nil && fault().MatchString(s.Info.Type) && !strings.Contains(s.Info.Type, "SI_KERNEL")
	if arch := cfi.ArchOf(s.System.CPU); arch != nil && registers != nil && hasAddress {
		return *s.Info.Address-registers[arch.Name(arch.SP)]+maxFrame < 2*maxFrame
	}
	aborted := strings.Contains(s.Info.Type, "ABRT") && !slices.ContainsFunc(calls, func(c call) bool { return c.interrupted })
	return !aborted && depth >= minDepth && (stack.Truncated || len(stack.Frames) >= deepStack)
}

// doubt says why the calls of a signature may be wrong, or too few.
func doubt(stack api.Stack, used []call, overflow bool) string {
	for _, c := range used[:min(len(used), ownDepth)] {
		switch f := c.frame; {
		case f.Guess != "" || f.Trust == api.TrustScan || f.Other != nil && f.Other.Function != c.Function && len(f.Inlines) == 0:
			return "the signature rests on guessed frames"
		case len(f.Folded) > 0:
			return "the signature rests on a function that the linker has merged with others"
		}
	}
	last := used[len(used)-1]
	switch {
	case slices.ContainsFunc(stack.Frames, func(f api.Frame) bool { return f.Text != "" && f.Frame < last.frame.Frame }):
		return "a line of the stack was not understood"
	case stack.Truncated && !overflow && len(used) < ownDepth && !api.IsFirstFunction(last.name):
		return "the stack ends early, so the signature may lack frames"
	}
	return ""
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
