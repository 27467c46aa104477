package cause

import (
	"strings"

	"symkeep/internal/api"
)

// This file explains faults by looking at the registers and the stack.

// maxSearched is the number of bytes at the top of a stack that are searched for the frames of signal handlers and runtimes.
const maxSearched = 64 << 10

// overflow detects a stack overflow from a page fault just below the crashing thread's stack. Otherwise it returns the zero value.
func (p *process) overflow() api.Cause {
	isPageFault := p.Info.Address != nil && pageFault().MatchString(p.Info.Type)
	if !isPageFault || len(p.thread.Stack) == 0 {
		return api.Cause{}
	}
	if isBelowStack(uint64(*p.Info.Address), p.register(p.arch.PC), p.register(p.arch.SP), uint64(p.thread.StackAt)) {
		return api.Cause{Kind: api.CauseStackOverflow}
	}
	return api.Cause{}
}

// isBelowStack reports whether a fault address is a data access in the newest frame that lies below the mapped stack memory. stack is the
// lowest stack address in the dump.
func isBelowStack(address, pc, sp, stack uint64) bool {
	const reach = 1 << 10 // how far below the stack pointer an instruction may save registers
	if address == pc {    // the program jumped into its stack
		return false
	}
	return sp > reach && address >= sp-reach && address < max(sp, stack)
}

// divisionOverflow marks a division by zero as a guess if the dividend is the smallest integer. On x86, dividing that by -1 raises the
// same signal.
func (p *process) divisionOverflow() api.Cause {
	dividend := p.thread.Registers["rax"] | p.thread.Registers["eax"]
	isSmallest := dividend == 1<<31 || dividend == 1<<63
	if isSmallest && strings.HasSuffix(p.Info.Type, "FPE_INTDIV") {
		return api.Cause{Kind: api.CauseDivisionByZero, Guess: "the dividend is the smallest integer, so the divisor may also be -1"}
	}
	return api.Cause{}
}
