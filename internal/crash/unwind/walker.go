package unwind

import (
	"cmp"
	"context"
	"errors"

	"symkeep/internal/api"
	"symkeep/internal/symfile/cfi"
)

// maxSwitches is how often a thread may change to a stack at a lower address. It ends loops of signal frames.
const maxSwitches = 4

// A frame is the state of the walk at one function. Its PC and SP are known.
type frame struct {
	cfi.Frame
	trust api.Trust
	// looseSP says that SP is only a lower bound. On arm64, a function may save its return address anywhere in its frame.
	looseSP bool
	// atEntry says that PC follows no call. Go pushes the address of an instruction that faults, which may start a function.
	atEntry bool
	// doubt is the number of further steps in which the walk may still be following remnants of earlier calls.
	doubt int
	// signal says that a scan has found a signal frame at SP.
	signal bool
	// returned says that the function has already returned to a corrupt address. The registers, except for PC, are those after the return.
	returned bool
	// damaged says that the rule of the frame leads to no return address.
	damaged bool
	guess   string // why the step to this frame may be wrong
	proven  bool   // the runtime of Go has recorded the frame, so it is right even after a guess
	gap     string // why its callers are missing, if Go has switched stacks
	guessed bool   // this step or an earlier one may be wrong
	// guessedFP says that the frame pointer comes from a guess. No call can prove a frame that follows from it.
	guessedFP bool
}

// A walker walks one thread.
type walker struct {
	*process
	regions       [3]region
	visited       map[*module]bool // the modules with a frame that is beyond doubt, or that the walk has left without a scan
	lastFP        uint64           // the frame pointer in the last frame that had one
	lastFPAt      uint64           // the stack pointer in that frame
	workLimit     int              // the value of work at which this thread stops to guess
	outermost     bool             // the walk has reached the start of the thread
	cut           bool             // the dump lacks the outer part of the stack
	pastMain      bool             // the walk has reached the function main
	interruptedAt uint64           // the stack pointer in the last interrupted frame
	vectorLength  uint64           // the register VG, or 0 if it is unknown
	anchor        anchor
	golang        goWalk
}

func newWalker(p *process, t *api.CrashThread) *walker {
	w := &walker{process: p, cut: t.Cut, visited: map[*module]bool{}, workLimit: min(p.work+maxThreadWork, maxWork),
		regions: [3]region{{uint64(t.StackAt), t.Stack}, {uint64(t.InterruptedAt), t.Interrupted}}}
	w.vectorLength = uint64(t.Registers[cfi.VGName])
	if t.Go != nil {
		w.golang.GoThread, w.regions[2] = *t.Go, region{uint64(t.Go.StackAt), t.Go.Stack}
	}
	return w
}

func (w *walker) walk(ctx context.Context, registers map[string]api.Hex) []Frame {
	f := &frame{Frame: cfi.Frame{Interrupted: true}, trust: api.TrustContext}
	for r := range w.arch.PC + 1 {
		if v, ok := registers[w.arch.Name(r)]; ok {
			f.Set(r, uint64(v))
		}
	}
	if _, ok := f.Value(w.arch.PC); !ok {
		return nil
	}
	var frames []Frame
	var trail []*frame
	for switches := 0; switches <= maxSwitches && w.err == nil && ctx.Err() == nil; {
		if frames, trail = w.record(frames, f), append(trail, f); len(frames) == MaxFrames {
			break
		}
		caller, byGo := w.byGo(f)
		if !byGo {
			caller = w.caller(f)
		}
		last := &frames[len(frames)-1]
		last.Outermost, last.Damaged, last.Gap = w.outermost, f.damaged, f.gap
		if caller == nil {
			break
		}
		if !byGo {
			caller.guess = cmp.Or(caller.guess, w.whyGuess(f, caller))
		}
		w.passDoubt(f, caller)
		if w.sp(caller) < w.sp(f) && !byGo {
			switches++
		}
		if m := w.codeAt(w.instruction(f)); caller.trust != api.TrustScan && w.codeAt(w.instruction(caller)) != m {
			w.visited[m] = true
		}
		f = caller
	}
	w.markGuesses(frames, trail)
	return frames
}

// record appends f to frames.
func (w *walker) record(frames []Frame, f *frame) []Frame {
	if f.Interrupted && len(frames) > 1 {
		frames[len(frames)-1].Return = false // a signal handler returns to the start of a function that never called it
	}
	found := Frame{Address: w.pc(f), SP: w.sp(f), Module: -1, Trust: f.trust, Return: w.instruction(f) != w.pc(f)}
	if m := w.moduleAt(w.instruction(f)); m != nil {
		found.Module = m.index
		w.visited[m] = w.visited[m] || f.doubt == 0
	}
	if fp, ok := f.Value(w.arch.FP); ok {
		w.lastFP, w.lastFPAt = w.unsigned(fp), w.sp(f)
	}
	if f.Interrupted {
		w.interruptedAt = w.sp(f)
	}
	w.pastMain = w.pastMain || w.isMain(f)
	return append(frames, found)
}

// caller returns the frame that called f, or nil. It sets w.outermost if f has started the thread.
func (w *walker) caller(f *frame) *frame {
	if f.returned || w.isFailedReturn(f) {
		return w.afterFailedReturn(f)
	}
	if w.mayBeKernelTrampoline(w.pc(f)) { // in older kernels it has a rule, which skips the interrupted function
		if caller := w.bySignal(f); caller != nil {
			return caller
		}
	}
	caller := w.byUnwindInfo(f)
	if caller != nil || w.outermost {
		return caller
	}
	if caller := w.bySignal(f); caller != nil {
		f.damaged = false
		return caller
	}
	if w.startsThread(f) {
		w.outermost = true
		return nil
	}
	if caller := w.byFramePointer(f); caller != nil {
		return caller
	}
	if w.endsFrameChain(f) {
		w.outermost = w.inThreadLibrary(f)
		return nil
	}
	return w.byScan(f)
}

// byUnwindInfo applies the rule of f, or the system's conventions for functions without one. It sets w.outermost.
func (w *walker) byUnwindInfo(f *frame) *frame {
	if rule := w.ruleAt(w.instruction(f)); rule != nil {
		caller, err := w.byRule(f, rule)
		w.outermost = errors.Is(err, cfi.ErrOutermost)
		return cmp.Or(w.beforePrologue(f, caller), caller)
	}
	w.outermost = w.hasStartName(f) || w.isAtStackBase(f)
	if w.outermost {
		return nil
	}
	return cmp.Or(w.bySystemCall(f), w.byLeaf(f))
}

// byRule returns the caller by the rule of f, or nil if the result is not plausible.
func (w *walker) byRule(f *frame, rule cfi.Rule) (*frame, error) {
	caller, err := w.apply(f, rule)
	if errors.Is(err, cfi.ErrUnknown) {
		if w.lacksVectorLength(f, rule) {
			return w.byRuleWithGuessedVectorLength(f, rule), nil
		}
		if f.looseSP {
			return w.byRuleWithLooseSP(f, rule), nil
		}
		return w.orRival(f, w.byRuleWithLostFP(f, rule)), nil
	}
	if caller == nil || caller.Interrupted {
		return caller, err
	}
	switch pc := w.pc(caller); {
	case w.codeAt(pc-1) != nil && w.isAligned(pc):
		caller.atEntry = w.has(pc-1).Debug && w.functionAt(pc-1) == 0 && w.functionAt(pc) == pc
		return w.orRival(f, caller), nil
	case pc == 0 && (w.hasStartName(f) || (w.inThreadLibrary(f) || w.inKernel(f)) && !f.guessed):
		return nil, cfi.ErrOutermost
	case w.windows && w.arch == cfi.X86: // frame data depends on the size of parameters, which is often unknown
		return nil, nil
	case w.mayBeGenerated(pc):
		return caller, nil
	}
	f.damaged = true
	return nil, nil
}

// apply evaluates a rule. It returns nil if the stack pointer does not grow.
func (w *walker) apply(f *frame, rule cfi.Rule) (*frame, error) {
	callee := f.Frame
	if f.looseSP {
		callee.Forget(w.arch.SP)
	}
	result, err := w.evaluate(rule, callee, w)
	if err != nil {
		return nil, err
	}
	caller := &frame{Frame: result, trust: api.TrustCFI}
	if caller.Interrupted {
		return caller, nil
	}
	caller.Set(w.arch.PC, w.unsigned(w.pc(caller)))
	if w.arch == cfi.ARM64 {
		caller.Forget(cfi.LR) // the call has overwritten it
	}
	if _, isLeaf := f.Value(cfi.LR); w.sp(caller) < w.sp(f) || w.sp(caller) == w.sp(f) && !f.Interrupted && !isLeaf {
		return nil, nil
	}
	return caller, nil
}

// evaluate runs a rule with the thread's vector length.
func (w *walker) evaluate(rule cfi.Rule, callee cfi.Frame, stack cfi.Stack) (cfi.Frame, error) {
	if w.vectorLength != 0 {
		callee.Set(cfi.VG, w.vectorLength)
	}
	return rule.Caller(w.arch, &callee, stack)
}

// mayBeGenerated reports whether addr may be code outside all modules, for example from a JIT compiler.
func (w *walker) mayBeGenerated(addr uint64) bool {
	return w.mayBeOtherCode(addr) && w.bytes(addr) == nil
}

// mayBeCode reports whether addr may be an instruction. Clients blank all other values, so these must never become return addresses.
func (w *walker) mayBeCode(addr uint64) bool { return w.isModuleCode(addr) || w.mayBeGenerated(addr) }

func (w *walker) pc(f *frame) uint64 {
	pc, _ := f.Value(w.arch.PC)
	return pc
}

func (w *walker) sp(f *frame) uint64 {
	sp, _ := f.Value(w.arch.SP)
	return sp
}

// fp returns the frame pointer, or 0 if it is unknown.
func (w *walker) fp(f *frame) uint64 {
	fp, _ := f.Value(w.arch.FP)
	return w.unsigned(fp)
}

// instruction returns an address in the instruction that f is running. A call may be the last instruction of its function.
func (w *walker) instruction(f *frame) uint64 {
	if f.Interrupted || f.atEntry {
		return w.pc(f)
	}
	return w.pc(f) - 1
}

// bytes returns the memory from addr to the end of its stack, or nil.
func (w *walker) bytes(addr uint64) []byte {
	for _, r := range w.regions {
		if addr >= r.start && addr-r.start < uint64(len(r.data)) {
			return r.data[addr-r.start:]
		}
	}
	return nil
}

// Load implements cfi.Stack. It removes pointer authentication codes, as clients do.
func (w *walker) Load(addr, size uint64) (uint64, bool) {
	b := w.bytes(w.unsigned(addr))
	if uint64(len(b)) < size {
		return 0, false
	}
	var v uint64
	for i, x := range b[:size] {
		v |= uint64(x) << (8 * i)
	}
	return w.unsigned(v), true
}

func (w *walker) word(addr uint64) (uint64, bool) { return w.Load(addr, w.arch.Word) }
