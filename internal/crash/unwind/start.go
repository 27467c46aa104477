package unwind

import (
	"slices"
	"strings"

	"symkeep/internal/symfile/cfi"
)

// This file recognizes a thread's outermost frame from the layout of its stack. That is needed when the system libraries are unavailable
// and do not use frame pointers.

// isAtStackBase reports whether f, which has no unwind rule, is the outermost frame of its thread. The memory above that frame contains
// pointers that stack scanning would mistake for callers.
func (w *walker) isAtStackBase(f *frame) bool {
	switch {
	case f.Interrupted || w.keepsFramePointers() || !w.inThreadLibrary(f):
		return false
	case w.windows:
		return w.arch == cfi.X64 && !w.cut && w.isUserThreadStart(f)
	}
	return w.isClone(f)
}

// isClone reports whether f is glibc's clone, the outermost frame of a thread. Above it are the unused part of thread-local storage, the
// thread-local variables and the thread control block.
func (w *walker) isClone(f *frame) bool {
	const arguments, reserve = 32, 256 // bytes
	above := w.bytes(w.sp(f) + arguments)
	if len(above) < reserve || slices.Max(above[:reserve]) != 0 {
		return false
	}
	block := w.controlBlockAbove(w.sp(f))
	for c := range w.candidates(f, block) {
		if w.inThreadLibrary(c) {
			return false
		}
	}
	return block != 0 && w.spend()
}

// controlBlockAbove returns the address of glibc's tcbhead_t, whose first and third word point to itself, or 0.
func (w *walker) controlBlockAbove(sp uint64) uint64 {
	const alignment, maxVariables = 64, 256 << 10 // bytes
	for at := (sp + alignment - 1) &^ (alignment - 1); at-sp < maxVariables; at += alignment {
		first, _ := w.word(at)
		third, ok := w.word(at + 2*w.arch.Word)
		if !ok {
			break
		}
		if at%(256*alignment) == 0 {
			withinBudget := w.spend()
			if !withinBudget {
				break
			}
		}
		if first == at && third == at {
			return at
		}
	}
	return 0
}

// isUserThreadStart reports whether f is RtlUserThreadStart. That is the outermost ntdll frame in the top page of the stack whose callee
// is in kernel32 and has the frame size of BaseThreadInitThunk.
func (w *walker) isUserThreadStart(f *frame) bool {
	const page, thunkFrame = 4096, 0x30 // bytes
	returnsTo := func(sp uint64, library string) bool {
		ret, _ := w.word(sp - w.arch.Word)
		m := w.codeAt(ret)
		return m != nil && strings.EqualFold(m.name, library)
	}
	callsThunk := func(sp uint64) bool { return returnsTo(sp, "ntdll.dll") && returnsTo(sp-thunkFrame, "kernel32.dll") }
	left := uint64(len(w.bytes(w.sp(f))))
	if left > page || !callsThunk(w.sp(f)) {
		return false
	}
	for n := uint64(16); n <= left; n += 16 {
		if callsThunk(w.sp(f) + n) {
			return false
		}
	}
	return true
}
