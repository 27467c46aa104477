package stacks

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/calls"
	"symkeep/internal/sys/lazyre"
)

// This file checks that a text without ids fits the build that the user has selected. In another build, few of its return addresses
// follow a call.

const (
	guessOtherBuild = "the version may be wrong"
	guessNoCall     = "the return address does not follow a call instruction"

	// minFitting return addresses confirm a stack although another one does not fit, as in a log that spans an update.
	minFitting = 3
)

// fakedCall matches the functions that are on a stack without a call, or to which the system or a runtime returns without one.
var fakedCall = lazyre.New(`^(?:__restore(?:_rt)?|__start_?context|(?:make|jump)_fcontext|trampoline|runtime\.(?:goexit|sigpanic|sigreturn|asyncPreempt|systemstack_switch).*)$`)

// A callCheck is the result for the return addresses of one module in one stack.
type callCheck struct {
	checked int
	// misfits has the frames that follow no call, for each amount that producers subtract from all return addresses: 0, 1, or an
	// instruction of arm64.
	misfits [3][]int
}

func (c callCheck) fewestMisfits() []int {
	return slices.MinFunc(c.misfits[:], func(a, b []int) int { return len(a) - len(b) })
}

// markOtherBuilds marks the frames of the modules that do not fit their selected builds. It returns a note if there are any.
func (j *job) markOtherBuilds(ctx context.Context, threads []api.Stack) (note string, err error) {
	checks, refuted := make([]map[int]callCheck, len(threads)), map[int]bool{}
	for i, t := range threads {
		if checks[i], err = j.checkCalls(ctx, t.Frames); err != nil {
			return "", err
		}
		for module, c := range checks[i] {
			switch misfits := c.fewestMisfits(); {
			case slices.Equal(misfits, []int{0}): // a handler may have put the address of the fault first
				t.Frames[0].Guess = guessNoCall
			case len(misfits) > 0:
				refuted[module] = true
			}
		}
	}
	first := ""
	for i, t := range threads {
		for n, f := range t.Frames {
			if c := checks[i][f.Origin.Module]; refuted[f.Origin.Module] && (c.checked < minFitting || len(c.fewestMisfits()) > 0) {
				t.Frames[n].Guess, first = cmp.Or(f.Guess, guessOtherBuild), cmp.Or(first, f.Module)
			}
		}
	}
	if len(refuted) > 0 {
		note = fmt.Sprintf("%s: the return addresses in the stack trace do not match the call instructions in this build of %.200s, so try another version", guessOtherBuild, first)
	}
	return note, nil
}

// checkCalls returns the results for a stack, by the index of the module.
func (j *job) checkCalls(ctx context.Context, frames []api.Frame) (map[int]callCheck, error) {
	checks := map[int]callCheck{}
	for i := 0; i < len(frames); i++ {
		f := frames[i]
		index := j.callsToCheck(f.Origin.Module)
		if index == nil || !isCaller(frames, i) {
			continue
		}
		offset := uint64(*f.ModuleOffset)
		sites, err := index.Sites(ctx, symfile.RangeAt(offset, 5))
		after, failed := j.modules[f.Origin.Module].files.Lookup(ctx, offset)
		if err = cmp.Or(err, failed); err != nil {
			return nil, err
		}
		if fakedCall().MatchString(after.Function) {
			i++ // its caller was interrupted
			continue
		}
		c := checks[f.Origin.Module]
		for n, distance := range [...]uint64{0, 1, 4} {
			ends := func(s calls.Site) bool { return s.End == offset+distance && s.Kind != calls.Entry } // gdb also lists tail calls
			if !slices.ContainsFunc(sites, ends) || distance == 4 && f.Origin.Return {
				c.misfits[n] = append(c.misfits[n], i)
			}
		}
		c.checked++
		checks[f.Origin.Module] = c
	}
	return checks, nil
}

// callsToCheck returns the calls of a module of which the crash has neither an id nor a time stamp, or else nil.
func (j *job) callsToCheck(module int) callIndex {
	if module < 0 || len(j.crash.Modules[module].Keys) > 0 || j.crash.Modules[module].Timestamp != 0 {
		return nil
	}
	if index, ok := j.modules[module].files.(callIndex); ok && index.HasCalls() {
		return index
	}
	return nil
}

// isCaller reports whether a text leaves no doubt that the frame i is at a call.
func isCaller(frames []api.Frame, i int) bool {
	f := frames[i]
	if f.Trust != api.TrustPrewalked || f.ModuleOffset == nil || f.Origin.Either || f.Guess != "" {
		return false
	}
	if i == 0 {
		return f.Origin.Return
	}
	callee := frames[i-1].Origin
	if callee.Module == f.Origin.Module && callee.Offset == f.Origin.Offset && callee.Symbol == f.Origin.Symbol { // inlined, or a recursion
		return false
	}
	// Sanitizers print an address within the call. If the callee is in another module, it may be the trampoline of a signal.
	return f.Origin.Return || f.Origin.Linked && !callee.Return && callee.Module == f.Origin.Module
}
