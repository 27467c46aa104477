package unwind

import (
	"errors"

	"symkeep/internal/api"
	"symkeep/internal/symfile/cfi"
)

const (
	maxThreadWork = 128 * MaxFrames    // steps that the guesses of one thread may take. A step is about one lookup in an index
	maxWork       = 16 * maxThreadWork // the same for all threads
	lookahead     = 32                 // callers that can refute a guess
	doubtfulSteps = 3                  // longer chains of remnants rarely survive
)

// An evidence says how much speaks for a guessed frame.
type evidence int

const (
	refuted    evidence = iota
	noFiles             // the cluster has no files of its module
	inFunction          // it is in a function
	confirmed           // its rule leads to another return address
)

// scan returns the frame of the first value on the stack of f, below the address end, that looks like a return address and
// has at least the wanted evidence. It returns nil if there is none.
func (w *walker) scan(f *frame, end uint64, wanted evidence) *frame {
	for slot := w.firstSlot(f); slot < end && w.err == nil && w.work < w.workLimit; slot += w.arch.Word {
		ret, ok := w.word(slot)
		if !ok {
			break
		}
		ret &= w.addressMask
		sp := slot + w.arch.Word
		signal := ret >= firstAddress && w.signalAt(sp) != nil
		if !signal && (w.codeAt(ret-1) == nil || !w.spend() || !w.fitsCall(f, ret, sp)) {
			continue
		}
		caller := &frame{trust: api.TrustScan, looseSP: w.arch == cfi.ARM64 && !signal, doubt: doubtfulSteps}
		caller.Set(w.arch.PC, ret)
		caller.Set(w.arch.SP, sp)
		if signal || !w.isFunctionPointer(ret) && w.weigh(caller) >= wanted {
			return caller
		}
	}
	return nil
}

// orRival returns the caller by the rule of f, unless f is doubtful and a scan finds another frame before it. Remnants of earlier
// calls can form a chain that joins the real one, and passes its innermost function. It is better to show both than to lose that
// function.
func (w *walker) orRival(f, caller *frame) *frame {
	if f.doubt == 0 {
		return caller
	}
	caller.doubt = f.doubt - 1
	end := w.sp(caller) - w.arch.Word
	for rival := w.scan(f, end, confirmed); rival != nil; rival = w.scan(rival, end, confirmed) {
		// A rival in the same function is the remnant of one of its own calls.
		if start := w.functionAt(w.instruction(rival)); start != 0 && start != w.functionAt(w.instruction(f)) {
			return rival
		}
	}
	return caller
}

// firstSlot returns the address of the first word in the frame f that the dump has. After an overflow of the stack, the stack
// pointer lies below the stack.
func (w *walker) firstSlot(f *frame) uint64 {
	first := w.sp(f)
	if w.bytes(first) == nil && f.Interrupted {
		r := w.regions[1]
		if f.trust == api.TrustContext {
			r = w.regions[0]
		}
		first = max(first, r.start)
	}
	return (first + w.arch.Word - 1) &^ (w.arch.Word - 1)
}

// spend counts a step of a guess, and reports whether it is within the limits.
func (w *walker) spend() bool {
	if w.work >= w.workLimit {
		return false
	}
	w.work++
	return true
}

// fitsCall reports whether the code before ret may have called the function of f with the stack pointer sp. Compilers
// ignore the alignment of the ABI only for calls within a module. That is too weak a reason to accept a value without symbols.
func (w *walker) fitsCall(f *frame, ret, sp uint64) bool {
	if !w.alignsCalls() || sp%16 == 0 {
		return true
	}
	return w.codeAt(ret-1) == w.codeAt(w.instruction(f)) && w.has(ret-1) != Files{}
}

// isFunctionPointer reports whether v is more likely a pointer to a function than the address after a call that ends the function
// before. Calls that never return, such as those of abort, are the innermost ones in their module.
func (w *walker) isFunctionPointer(v uint64) bool {
	return w.visited[w.codeAt(v)] && w.functionAt(v) == v
}

// weigh follows the rules from a guessed frame, as far as there are any. They refute most remnants of earlier calls, because later
// calls have overwritten the frames of their callers.
func (w *walker) weigh(f *frame) evidence {
	switch {
	case !w.IsReturn(w.pc(f)):
		return refuted
	case w.has(w.instruction(f)) == Files{}:
		return noFiles
	}
	found := inFunction
	for depth := 0; depth < lookahead && w.spend(); depth++ {
		rule := w.ruleAt(w.instruction(f))
		if rule == nil {
			break
		}
		caller, err := w.apply(f, rule)
		if depth == 0 && errors.Is(err, cfi.ErrUnknown) && !f.looseSP {
			caller, err = w.apply(w.withLostFP(f), rule)
		}
		switch {
		case err != nil:
			return found
		case caller == nil:
			return refuted
		case caller.Interrupted || w.signalAt(w.sp(caller)) != nil:
			return confirmed
		case !w.IsReturn(w.pc(caller)):
			if depth > 0 && w.isRoot(caller) {
				return inFunction
			}
			return refuted
		}
		f, found = caller, confirmed
	}
	return found
}

// isRoot reports whether a chain of rules may end at f, which is in no function. Windows starts a thread with the return
// address 0, and generated code has no rules, but usually a frame pointer.
func (w *walker) isRoot(f *frame) bool {
	fp, known := f.Value(w.arch.FP)
	return w.windows && w.pc(f) == 0 || w.mayBeGenerated(w.pc(f)) && (!known || w.isRecord(fp))
}
