package elf

import (
	"maps"
	"slices"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/cfi"
)

// Words of the structures of Go's runtime. A g describes a stack, and an m a thread. These fields have not moved since Go 1.9, because
// the compiler and the linker know most of them. The finder accepts only structures that point to each other through them.
//
// Source: g, m and gobuf in src/runtime/runtime2.go.
const (
	gLow, gHigh   = 0, 1 // the bounds of the stack
	gThread       = 6
	gSP, gPC      = 7, 8 // where the code has left the stack
	gSelf         = 9    // not set for the stack of signal handlers
	gLR, gOldLR   = 11, 12
	mSystem       = 0   // the g of the system stack
	mWordsToCheck = 128 // the fields for the other two stacks move between versions
)

// Limits of the search, in pointers that it follows.
const (
	probeSteps  = 32 // for each thread, until the process is known to run Go
	threadSteps = 4 << 10
	totalSteps  = 256 << 10
)

// A goThread is a thread that the runtime of Go knows.
type goThread struct {
	cfi.GoThread
	signal, system symfile.Range // the bounds of its other stacks
}

// A goFinder finds the threads of Go in a dump without symbols.
type goFinder struct {
	*peeker
	arch    *cfi.Arch
	byG     map[uint64]*goThread // nil for an address that is no g
	byM     map[uint64]*goThread
	steps   int
	scanned uint64 // bytes of stacks
}

// findGoThreads returns what the runtime of Go knows of each thread, or nil for a thread that it does not know.
func (f *File) findGoThreads(threads []cfi.Thread, arch *cfi.Arch) ([]*goThread, error) {
	r := goFinder{peeker: f.newPeeker(), arch: arch, byG: map[uint64]*goThread{}, byM: map[uint64]*goThread{}}
	found := make([]*goThread, len(threads))
	for i := range threads {
		found[i] = r.find(&threads[i], probeSteps, 1<<10)
	}
	for i := 0; i < len(threads) && len(r.byM) > 0; i++ {
		if found[i] == nil {
			found[i] = r.find(&threads[i], threadSteps, 8<<20)
		}
	}
	return found, r.err
}

// find follows up to limit pointers in the registers and in the first bytes of the stacks of t. Go code has its g in a register,
// and saves it on the stack before it calls C.
func (r *goFinder) find(t *cfi.Thread, limit int, bytes uint64) *goThread {
	end, sp := min(r.steps+limit, totalSteps), t.Registers[r.arch.Name(r.arch.SP)]
	try := func(g uint64) *goThread {
		if found := r.threadOf(g); found != nil && found.stackAt(sp).Size() > 0 {
			return found
		}
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(t.Registers)) {
		if found := try(t.Registers[name]); found != nil {
			return found
		}
	}
	for _, stack := range []symfile.Range{t.Stack, t.Interrupted} {
		b := r.bytes(alignUp(stack.Start, r.arch.Word), min(stack.Size(), bytes, maxSearched-r.scanned))
		size := uint64(len(b))
		for r.scanned += size; uint64(len(b)) >= r.arch.Word && r.steps < end; b = b[r.arch.Word:] {
			v := r.f.word(b)
			if stack.Start <= v && v < stack.Start+size { // deep stacks have many pointers to their own frames
				continue
			}
			if found := try(v); found != nil {
				return found
			}
		}
	}
	return nil
}

// threadOf returns the thread of the g at an address, or nil if there is no g, or if it does not run.
func (r *goFinder) threadOf(g uint64) *goThread {
	t, known := r.byG[g]
	if known || r.steps >= totalSteps || g%r.arch.Word != 0 || r.memory.Held(g, 1) == 0 {
		return t
	}
	r.steps++
	m := r.word(g, gThread)
	if t = r.byM[m]; t == nil && m != 0 && r.word(r.word(m, mSystem), gThread) == m {
		t = r.readThread(m)
	}
	r.byG[g] = t
	return t
}

// readThread returns nil if m only looks like a thread at first, as a circular list does.
func (r *goFinder) readThread(m uint64) *goThread {
	system := r.word(m, mSystem)
	t := &goThread{system: r.bounds(system)}
	t.SystemSP = r.word(system, gSP)
	r.steps += mWordsToCheck
	for i := range uint64(mWordsToCheck) {
		switch g := r.word(m, i); {
		case g == system || r.word(g, gThread) != m || r.bounds(g).Size() == 0:
		case r.word(g, gSelf) == g:
			t.G, t.Bounds, t.SP, t.PC = g, r.bounds(g), r.word(g, gSP), r.word(g, gPC)
			if t.LR = r.word(g, gLR); t.LR == 0 { // before Go 1.25, an unused field comes first
				t.LR = r.word(g, gOldLR)
			}
		case t.signal.Size() == 0:
			t.signal = r.bounds(g)
		}
	}
	if t.system.Size() == 0 || t.signal.Size() == 0 {
		return nil
	}
	r.byM[m] = t
	return t
}

func (r *goFinder) bounds(g uint64) symfile.Range {
	low := r.word(g, gLow)
	return symfile.Range{Start: low, End: max(low, r.word(g, gHigh))}
}

// stackAt returns the bounds of the stack of t that has the address sp, or an empty range.
func (t *goThread) stackAt(sp uint64) symfile.Range {
	for _, stack := range []symfile.Range{t.Bounds, t.system, t.signal} {
		if stack.Start <= sp && sp < stack.End {
			return stack
		}
	}
	return symfile.Range{}
}

// inUse returns the part of a stack of t that is in use at sp. The runtime allocates stacks in its heap, so their areas do not tell
// where they end. For a stack of the system, the runtime only estimates the bounds, and area has the right ones.
func (t *goThread) inUse(sp uint64, area symfile.Range) symfile.Range {
	const maxAllocated = 64 << 10
	stack := t.stackAt(sp)
	size := stack.Size()
	if size == 0 || stack == t.system && (size > maxAllocated || size&(size-1) != 0 || stack.Start%minPage != 0) {
		return area
	}
	return symfile.Range{Start: max(stack.Start, sp-min(sp, redZone)), End: stack.End}
}

// otherSP returns the stack pointer in the stack that the code at sp has left, or 0.
func (t *goThread) otherSP(sp uint64) uint64 {
	const usualStack = 32 << 10
	if t.G == 0 {
		return 0
	}
	if t.stackAt(sp) == t.Bounds {
		return t.SystemSP
	}
	// A call of the vDSO leaves the stack without setting SP.
	lowest := t.Bounds.End - min(t.Bounds.Size(), usualStack)
	if t.stackAt(t.SP) == t.Bounds {
		return min(t.SP, lowest)
	}
	return lowest
}
