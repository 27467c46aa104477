package stacks

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/crash/unwind"
	"symkeep/internal/sys/admission"
)

const (
	walkedTogether = 64       // threads whose frames are in memory before the limits of the answer apply
	maxAnswer      = 32 << 20 // bytes of JSON for all frames. With modules and excerpts, the answer stays below the limit of clients
)

// A call is a frame of a report or of a dump, before it has a name.
type call struct {
	api.CrashFrame
	trust     api.Trust
	outermost bool
	damaged   bool
	gap       string
}

// threads returns the stacks of all threads. It begins with the crashing thread, so that no limit of the answer affects it.
func (j *job) threads(ctx context.Context) ([]api.Stack, error) {
	crash := unwind.Prepare(j.crash, func(i int) (unwind.Module, error) {
		m, err := j.open(ctx, i)
		return m.unwinding(ctx), err
	})
	if err := cmp.Or(j.adoptException(ctx, crash), j.nameException(ctx)); err != nil {
		return nil, err
	}
	order := make([]int, 0, len(j.crash.Threads))
	for i := range j.crash.Threads {
		if j.isCrashing(i) {
			order = slices.Insert(order, 0, i)
		} else {
			order = append(order, i)
		}
	}
	stacks, left := make([]api.Stack, len(order)), len(order)
	reserve := api.MaxCrashFrames / len(order) / 2 // frames for each later thread
	for some := range slices.Chunk(order, walkedTogether) {
		calls, err := j.calls(ctx, crash, some)
		if err != nil {
			return nil, err
		}
		for n, i := range some {
			left--
			if stacks[i], err = j.stack(ctx, i, calls[n], min(api.MaxThreadFrames, j.framesLeft-left*reserve)); err != nil {
				return nil, err
			}
		}
	}
	return stacks, nil
}

func (j *job) isCrashing(thread int) bool {
	return j.crash.Info.Thread != nil && *j.crash.Info.Thread == thread
}

// calls returns the frames that the report lists for some threads, or that their registers and stacks lead to.
func (j *job) calls(ctx context.Context, crash unwind.Prepared, threads []int) ([][]call, error) {
	var part []api.CrashThread
	for _, i := range threads {
		part = append(part, j.crash.Threads[i])
	}
	walked, err := crash.Walk(ctx, part)
	if err != nil {
		return nil, err
	}
	calls := make([][]call, len(threads))
	for n, t := range part {
		for _, f := range t.Frames[:min(len(t.Frames), api.MaxThreadFrames+1)] {
			c := call{CrashFrame: f, trust: api.TrustPrewalked}
			if f.Scanned {
				c.trust = api.TrustScan
			}
			calls[n] = append(calls[n], c)
		}
		for _, f := range walked[n] {
			c := call{api.CrashFrame{Module: f.Module, Offset: api.Hex(f.Address), Return: f.Return, Guess: f.Guess, Scanned: f.Trust == api.TrustScan}, f.Trust, f.Outermost, f.Damaged, f.Gap}
			if j.mayBeHandled && j.isCrashing(threads[n]) {
				c.Guess = cmp.Or(c.Guess, guessHandled)
			}
			if f.Module >= 0 {
				c.Offset -= j.modules[f.Module].Base
			}
			calls[n] = append(calls[n], c)
		}
	}
	return calls, ctx.Err()
}

// stack names up to limit calls of a thread.
func (j *job) stack(ctx context.Context, thread int, calls []call, limit int) (api.Stack, error) {
	t := j.crash.Threads[thread]
	s := api.Stack{ID: t.ID, Name: t.Name, Frames: make([]api.Frame, 0, min(len(calls), limit))} // excerpts point into it
	for i, c := range calls[:cap(s.Frames)] {
		f, err := j.frame(ctx, c)
		if err != nil {
			return s, err
		}
		f.Interrupted = i > 0 && s.Frames[i-1].Origin.Return && !f.Origin.Return && f.Text == "" && (f.Module != "" || f.Trust != api.TrustPrewalked)
		if f.Function == "" && f.ModuleOffset != nil {
			f.Export = j.modules[c.Module].ExportAt(instruction(*f.ModuleOffset, c.Return))
		}
		size := jsonSize(f)
		if j.isCrashing(thread) { // the answer has it twice
			size *= 2
		}
		if size > j.bytesLeft {
			break
		}
		f.Frame, j.framesLeft, j.bytesLeft = i, j.framesLeft-1, j.bytesLeft-size
		s.Frames = append(s.Frames, f)
		admission.Grow(ctx, frameBytes+size)
		if c.Module >= 0 && j.crash.Context > 0 {
			j.excerpts.add(j.modules[c.Module].files, &s.Frames[i])
		}
	}
	s.FrameCount = len(s.Frames)
	s.Incomplete = cmp.Or(t.Incomplete, j.whyIncomplete(t, calls))
	if s.Incomplete == api.EndsEarly && s.FrameCount > 0 && api.IsFirstFunction(s.Frames[s.FrameCount-1].Function) {
		s.Incomplete = ""
	}
	if s.FrameCount < len(calls) {
		s.Incomplete = "the response size limit was reached"
	}
	s.Truncated = s.Incomplete != ""
	return s, nil
}

// whyIncomplete says why the walk of a thread may have lost frames, or may have ended before its outermost frame.
func (j *job) whyIncomplete(t api.CrashThread, calls []call) string {
	switch {
	case len(t.Frames) > 0 || len(calls) == 0 && !j.isDump:
		return ""
	case len(calls) == 0:
		return "the dump does not contain this thread's registers"
	}
	last, gap := calls[len(calls)-1], slices.IndexFunc(calls, func(c call) bool { return c.gap != "" })
	switch damaged := slices.IndexFunc(calls, func(c call) bool { return c.damaged }); {
	case damaged >= 0:
		return fmt.Sprintf("frame %d has no valid return address, so the stack was probably overwritten", damaged)
	case gap >= 0:
		return fmt.Sprintf("callers of frame %d are missing: %s", gap, calls[gap].gap)
	case last.outermost:
		return ""
	case len(calls) == unwind.MaxFrames:
		return "the response size limit was reached"
	case t.Cut || len(t.Stack)+len(t.Interrupted) == 0:
		return "the dump contains only part of the stack"
	case last.Module < 0:
		return "the last frame is outside all known modules, so it cannot be unwound"
	}
	return fmt.Sprintf("no usable unwind info was found for the last frame, which is in %.200s", j.modules[last.Module].Name)
}

// frame names a call.
func (j *job) frame(ctx context.Context, c call) (api.Frame, error) {
	f := api.Frame{Trust: c.trust, Offset: c.Offset, Guess: c.Guess, Text: c.Text, MissingSymbols: true, Origin: c.CrashFrame}
	f.Place = api.Place{Function: cmp.Or(c.Function, c.Symbol), File: c.File, Line: c.Line}
	if c.trust == api.TrustScan && f.Guess == "" { // a request may list a scanned frame without its guess
		f.Guess = "found by scanning the stack for return addresses"
	}
	if c.Module < 0 {
		return f, nil
	}
	m, err := j.open(ctx, c.Module)
	if err != nil {
		return f, err
	}
	f.Module, m.reached = m.Name, true
	if m.Unloaded {
		f.Guess = guessUnloaded
	}
	if m.files != nil {
		f.Guess = cmp.Or(f.Guess, m.guess.Line())
	}
	if c.Token != 0 {
		return j.managedFrame(ctx, m, f)
	}
	c.CrashFrame = m.withCallMeaning(c.CrashFrame)
	f.Origin = c.CrashFrame
	if c.Within.Size > 0 {
		var guess string
		c.Offset, guess = m.offsetWithin(c.CrashFrame)
		f.Guess = cmp.Or(f.Guess, guess)
	}
	offset, problem, err := m.offsetOf(ctx, c.CrashFrame)
	if problem != "" || err != nil {
		f.Offset, f.FunctionOffset = 0, &c.Offset
		if m.files != nil && m.files.HasLines() { // otherwise the answer has the reason for the whole module
			f.Problem = problem
		}
		return f, err
	}
	offset = j.withoutThumbBit(m, c.CrashFrame, offset)
	f.Offset, f.ModuleOffset = m.Base+offset, &offset
	if m.Absolute {
		f.Offset = c.Offset
	}
	if c.trust != api.TrustPrewalked || j.crash.Unwound {
		if err := m.noteRule(ctx, instruction(offset, c.Return)); err != nil {
			return f, err
		}
	}
	if m.files == nil {
		return f, nil
	}
	at := instruction(offset, c.Return)
	l, err := m.files.Lookup(ctx, at)
	if err == nil && l.Function+l.File == "" && c.trust == api.TrustPrewalked {
		m.markOutside(&f, at)
	}
	f.Folded = l.Folded
	if l.File != "" {
		f.File, f.Line = l.File, l.Line
	}
	if l.Function != "" {
		f.Function, f.FunctionOffset, f.MissingSymbols = l.Function, new(offset-api.Hex(l.Entry)), false
	}
	for _, in := range l.Inlines {
		f.Inlines = append(f.Inlines, api.Place{Function: in.Function, File: in.File, Line: in.Line})
	}
	if c.Either && err == nil {
		f.Other, err = m.otherPlace(ctx, l, instruction(offset, !c.Return))
	}
	if err != nil {
		return f, err
	}
	disagree, err := m.variantsDisagree(ctx, l, at)
	if disagree {
		f.Guess = cmp.Or(f.Guess, guessOtherVariant)
	}
	return f, err
}

// instruction returns an offset within the instruction that a frame stands for.
func instruction(offset api.Hex, isReturn bool) uint64 {
	if isReturn && offset > 0 {
		return uint64(offset) - 1
	}
	return uint64(offset)
}

// otherPlace returns the innermost place of an instruction, or nil if it has the location l.
func (m *module) otherPlace(ctx context.Context, l addrmap.Location, at uint64) (*api.Place, error) {
	other, err := m.files.Lookup(ctx, at)
	same := other.Function == l.Function && other.File == l.File && other.Line == l.Line && slices.Equal(other.Inlines, l.Inlines)
	switch {
	case err != nil || same || other.Function == "":
		return nil, err
	case len(other.Inlines) > 0:
		in := other.Inlines[0]
		return &api.Place{Function: in.Function, File: in.File, Line: in.Line}, nil
	}
	return &api.Place{Function: other.Function, File: other.File, Line: other.Line}, nil
}

// offsetOf returns the offset of a frame from the base of the module. If the frame counts from a symbol whose start is unknown, it
// returns the reason.
func (m *module) offsetOf(ctx context.Context, f api.CrashFrame) (offset api.Hex, problem string, err error) {
	switch {
	case f.Symbol != "" && m.files == nil:
		return 0, "the module has no symbols", nil
	case f.Symbol != "":
		start, problem, err := m.startOf(ctx, f)
		return api.Hex(start) + f.Offset, problem, err
	case m.files == nil:
	case m.Absolute, m.isAddressAsOffset(f): // an address below the base becomes an offset beyond all code
		return f.Offset - api.Hex(m.files.Base()), "", nil
	case f.Linked && f.Offset >= api.Hex(m.files.Base()): // some sanitizers subtract the base
		return f.Offset - api.Hex(m.files.Base()), "", nil
	}
	return f.Offset, "", nil
}

// jsonSize returns an upper bound for the bytes of a frame in an answer.
func jsonSize(f api.Frame) int {
	const ofFrame, ofPlace = 270, 50 // names of fields, numbers, and the marks that are added later
	size := ofFrame + textSize(f.Module, f.Function, f.Export, f.File, f.Problem, f.Guess, f.Text) + textSize(f.Folded...)
	if f.Other != nil {
		size += ofPlace + textSize(f.Other.Function, f.Other.File)
	}
	for _, p := range f.Inlines {
		size += ofPlace + textSize(p.Function, p.File)
	}
	return size
}

// textSize returns an upper bound for the bytes of texts in JSON.
func textSize(texts ...string) (size int) {
	for _, text := range texts {
		size += len(`"",`) + len(text)
		for i := range len(text) {
			if c := text[i]; c < ' ' || c > '~' || c == '<' || c == '>' || c == '&' || c == '"' || c == '\\' {
				size += len(`u003c`)
			}
		}
	}
	return size
}
