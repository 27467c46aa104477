package unwind

import (
	"slices"
	"strings"

	"symkeep/internal/symfile/cfi"
)

// This file recognizes the start of a thread by the layout of its stack, on systems without frame pointers whose libraries are missing.

// isAtStackBase reports whether f, which has no rule, has started its thread. The memory above it has pointers that a scan would take
// for callers.
func (w *walker) isAtStackBase(f *frame) bool {
	switch {
	case f.Interrupted || w.keepsFramePointers() || !w.inThreadLibrary(f):
		return false
	case w.windows:
		return w.arch == cfi.X64 && !w.cut && w.isUserThreadStart(f)
	}
	return w.isClone(f)
}

// isClone recognizes the first frame of a thread of glibc. Above it are the unused reserve for thread-local variables, these
// variables, and the control block of the thread.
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
		if !ok || at%(256*alignment) == 0 && !w.spend() {
			break
		}
		if first == at && third == at {
			return at
		}
	}
	return 0
}

// isUserThreadStart recognizes RtlUserThreadStart. It is the last function of ntdll in the top page of the stack that has called a
// function of kernel32 with the frame of BaseThreadInitThunk.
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
