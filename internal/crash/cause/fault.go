package cause

import (
	"strings"

	"symkeep/internal/api"
)

// This file explains faults with the registers and the stack.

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

// divisionOverflow recognizes the other division for which x86 reports the same signal as for a zero divisor.
func (p *process) divisionOverflow() api.Cause {
	dividend := p.thread.Registers["rax"] | p.thread.Registers["eax"]
	isSmallest := dividend == 1<<31 || dividend == 1<<63
	if isSmallest && strings.HasSuffix(p.Info.Type, "FPE_INTDIV") {
		return api.Cause{Kind: api.CauseDivisionByZero, Guess: "the dividend is the smallest integer, so the divisor may also be -1"}
	}
	return api.Cause{}
}
