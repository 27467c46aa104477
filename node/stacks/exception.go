package stacks

import (
	"cmp"
	"context"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/crash/unwind"
	"symkeep/internal/symfile/cfi"
)

// This file completes the exception of a dump from Windows, with what only the symbols can tell.

const (
	guessHandled  = "the exception is on the stack, but the program may have handled it"
	guessUnloaded = "the module was already unloaded"
)

// A proof says whether the handlers of an exception are still running.
type proof int

const (
	refuted proof = iota
	undecided
	proven
)

// adoptException makes the most certain of the exceptions on the stacks the cause of the crash.
func (j *job) adoptException(ctx context.Context, crash unwind.Prepared) error {
	var threads []api.CrashThread
	for _, t := range j.crash.Threads {
		if len(t.Exceptions) > 0 && len(threads) < walkedTogether {
			threads = append(threads, t)
		}
	}
	walked, err := crash.Walk(ctx, threads)
	if err != nil {
		return err
	}
	best, chosen := refuted, api.StackException{}
	for i, t := range threads {
		for _, e := range t.Exceptions {
			p := prove(e, walked[i], cfi.ArchOf(j.crash.System.CPU))
			if p > best {
				best, chosen = p, e
			}
			if p == undecided {
				err = cmp.Or(err, j.noteRules(ctx, walked[i]))
			}
		}
	}
	if best == refuted {
		return err
	}
	j.crash.AdoptException(chosen.Frame)
	if best == undecided {
		j.crash.Info.Cause.Guess, j.mayBeHandled = guessHandled, len(chosen.Registers) > 0
	}
	return err
}

// prove compares an exception with the frames of its thread, up to the first guess.
func prove(e api.StackException, frames []unwind.Frame, arch *cfi.Arch) proof {
	pc, at := uint64(cmp.Or(e.Registers[arch.Name(arch.PC)], e.Instruction)), uint64(e.Frame)
	for i, f := range frames {
		switch {
		case f.Address == pc && f.SP == at && f.Trust == api.TrustCFI: // even if the walk doubts it, because no call precedes a fault
			return proven
		case f.Guess != "":
			return undecided
		case f.Address == pc && f.SP < at && i+1 < len(frames) && frames[i+1].Guess == "" && at < frames[i+1].SP:
			return proven
		case f.SP > at && arch != cfi.X86: // on x86, the walk from a handler skips the function that has faulted
			return refuted
		}
	}
	return undecided
}

// noteRules makes the answer ask for the rules that the frames of a handler lack.
func (j *job) noteRules(ctx context.Context, frames []unwind.Frame) error {
	for _, f := range frames {
		if f.Module < 0 {
			continue
		}
		m := &j.modules[f.Module]
		if err := m.noteRule(ctx, instruction(api.Hex(f.Address)-m.Base, f.Return)); err != nil {
			return err
		}
	}
	return nil
}

// A throwIndex is a Module that knows the types of C++ exceptions. node/symbolicate describes the method.
type throwIndex interface {
	ThrownType(ctx context.Context, offset uint64) (string, error)
}

// nameException adds the type of a C++ exception, if the dump has only the address of its description.
func (j *job) nameException(ctx context.Context) error {
	at, cause := j.crash.ThrowInfo, &j.crash.Info.Cause
	i := slices.IndexFunc(j.crash.Modules, func(m api.CrashModule) bool { return at-m.Base < m.Size })
	if at == 0 || i < 0 || cause.Exception != "" {
		return nil
	}
	m, err := j.open(ctx, i)
	if index, ok := m.files.(throwIndex); ok && err == nil {
		cause.Exception, err = index.ThrownType(ctx, uint64(at-m.Base))
	}
	return err
}
