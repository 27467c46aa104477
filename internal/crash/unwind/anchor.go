package unwind

import (
	"cmp"

	"symkeep/internal/symfile/calls"
)

// An anchor is the result of a search for the next frame that the calls of its module confirm. The frames up to it are in modules
// whose calls are unknown, so no guess of them may pass it.
type anchor struct {
	frame    *frame // nil if there is none
	from     uint64 // the stack pointer at which the search has begun
	searched bool
}

// anchorOf returns the anchor above f, or nil. The frames on the way to an anchor share one search.
func (w *walker) anchorOf(f *frame) *frame {
	a := &w.anchor
	onTheWay := a.searched && !f.Interrupted && w.sp(f) >= a.from && (a.frame == nil || w.sp(f) < w.sp(a.frame))
	if !onTheWay {
		*a = anchor{w.findAnchor(f), w.sp(f), true}
	}
	return a.frame
}

// findAnchor returns the first value on the stack whose call may have led to f, and whose callers the rules confirm. Most other
// return addresses are remnants of earlier calls.
func (w *walker) findAnchor(f *frame) *frame {
	var between, overwritten, unlikely *frame
	var ofUnlikely chain
	inRuntime := w.inRuntime(f) // also the frames between
	for c := range w.candidates(f, lastSlot) {
		if c.signal {
			return c
		}
		if !w.has(w.instruction(c)).Calls {
			between, inRuntime = c, inRuntime && w.inRuntime(c)
			continue
		}
		fits := f.damaged || w.fit(f, c) != impossible || between != nil && w.fit(between, c) != impossible
		switch callers := w.follow(c); {
		case w.pastMain && callers.evidence != rooted: // constructors have left remnants there
		case w.isPointerAfterAbort(c):
		case !fits:
			if callers.evidence == rooted { // a frame is missing, probably because its return address is overwritten
				return cmp.Or(w.likelierAbove(c, inRuntime), overwritten, c)
			}
		case w.isFatal(c) && (callers.evidence > refuted || w.mayBeSmashed(c)):
			return c
		case callers.evidence == refuted:
			overwritten = c
		case w.sp(c) < ofUnlikely.end && callers.evidence != rooted && callers.links < ofUnlikely.links: // both claim the same memory
		case callers.evidence == unexpected:
			if unlikely == nil || callers.links > ofUnlikely.links {
				unlikely, ofUnlikely = c, callers
			}
		default:
			call, _ := w.callAt(w.pc(c))
			return cmp.Or(w.likelierAbove(c, inRuntime && call.Kind == calls.Indirect), c)
		}
	}
	return unlikely
}

// Bytes of stack that the C library needs to abort.
const minAbortFrames, maxAbortFrames = 256, 1 << 10

// isPointerAfterAbort reports whether f is a pointer to the function that follows a call of abort, and not its return address.
func (w *walker) isPointerAfterAbort(f *frame) bool {
	return w.sp(f)-w.interruptedAt < minAbortFrames && w.isFatal(f) && w.functionAt(w.pc(f)) == w.pc(f)
}

// mayBeSmashed reports whether f may have called the function that ends the process after an overflow of a buffer. Otherwise its
// address is a pointer to the function or the handler of exceptions that follows the call.
func (w *walker) mayBeSmashed(f *frame) bool {
	if w.sp(f)-w.interruptedAt > maxAbortFrames {
		return false
	}
	caller, _ := w.apply(f, w.ruleAt(w.instruction(f)))
	return caller == nil || w.bytes(w.pc(caller)) == nil
}

// likelierAbove returns a call a little above f that has more likely led into the runtime, or nil. Then f is a remnant in the frames of
// the runtime, unless it belongs to a signal handler. A call of a function such as abort always counts. With anyImport, other imports
// count too, because programs rarely call the runtime through a pointer.
func (w *walker) likelierAbove(f *frame, anyImport bool) *frame {
	const runtimeFrames = 2 << 10 // bytes
	var imported *frame
	for c := range w.candidates(f, w.sp(f)+runtimeFrames) {
		switch call, _ := w.callAt(w.pc(c)); {
		case c.signal:
			return imported
		case call.Kind == calls.Fatal && w.weigh(c) > unexpected:
			return c
		case call.Kind == calls.Import && anyImport && imported == nil:
			if callers := w.follow(c); callers.evidence >= confirmed && callers.links > 0 { // not _start
				imported = c
			}
		}
	}
	return imported
}

func (w *walker) inRuntime(f *frame) bool {
	m := w.codeAt(w.instruction(f))
	return m != nil && m.runtime
}
