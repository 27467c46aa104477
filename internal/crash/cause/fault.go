package cause

import (
	"strings"

	"symkeep/internal/api"
)

// This file explains page faults with the registers and the stack.

const guessEarlierFault = "the stack has the record of this fault, but its handler may have returned"

// maxSearched bounds the top of a stack in which handlers and runtimes have their frames, in bytes.
const maxSearched = 64 << 10

func (p *process) overflow() api.Cause {
	if p.Info.Address != nil && pageFault().MatchString(p.Info.Type) && len(p.thread.Stack) > 0 &&
		isBelowStack(uint64(*p.Info.Address), p.register(p.arch.PC), p.register(p.arch.SP), uint64(p.thread.StackAt)) {
		return api.Cause{Kind: api.CauseStackOverflow}
	}
	return api.Cause{}
}

// isBelowStack reports whether the address of a fault is in the newest frame, but below the memory of the stack.
func isBelowStack(address, pc, sp, stack uint64) bool {
	const reach = 1 << 10 // of an instruction that saves registers below the stack pointer
	return address != pc && sp > reach && address >= sp-reach && address < max(sp, stack)
}

// raisedAgain finds the fault whose handler has raised its signal again and returned. The thread then has the registers of the fault,
// and the record of the first signal is still below its stack pointer, unless the handler has its own stack.
func (p *process) raisedAgain() api.Cause {
	const reach = 16 << 10 // bytes. The record includes the vector registers
	top := p.register(p.arch.SP)
	if !anyFault().MatchString(p.Info.Type) || pageFault().MatchString(p.Info.Type) || strings.Contains(p.Info.Type, "SI_KERNEL") || top < reach {
		return api.Cause{}
	}
	at := (top - reach) &^ (p.arch.Word - 1)
	for b := p.bytes(at, reach); len(b) > 0; at, b = at+p.arch.Word, b[p.arch.Word:] {
		if address, isFault := p.arch.SignalFault(at, b); isFault {
			f := p.arch.SignalFrame(at, b)
			pc, _ := f.Value(p.arch.PC)
			if sp, _ := f.Value(p.arch.SP); sp == top && pc == p.register(p.arch.PC) {
				return fromAddress(address)
			}
		}
	}
	return api.Cause{}
}

// handledFault finds the fault whose handler has ended the program.
func (p *process) handledFault() (c api.Cause) {
	if pageFault().MatchString(p.Info.Type) {
		return c
	}
	t, signals := p.thread, 0
	for i := -uint64(t.StackAt) % p.arch.Word; i < min(uint64(len(t.Stack)), maxSearched); i += p.arch.Word {
		f := p.arch.SignalFrame(uint64(t.StackAt)+i, t.Stack[i:])
		if f == nil {
			continue
		}
		signals++
		address, isFault := p.arch.SignalFault(uint64(t.StackAt)+i, t.Stack[i:])
		pc, _ := f.Value(p.arch.PC)
		sp, _ := f.Value(p.arch.SP)
		switch {
		case !isFault || c.Kind != "":
		case len(t.Interrupted) > 0 && isBelowStack(address, pc, sp, uint64(t.InterruptedAt)):
			c = api.Cause{Kind: api.CauseStackOverflow, Guess: guessEarlierFault}
		case address < pageSize:
			c = api.Cause{Kind: api.CauseNullPointer, Guess: guessEarlierFault}
		}
	}
	if c.Kind != "" && signals > 1 {
		c.Guess = "the stack has the records of several signals"
	}
	return c
}
