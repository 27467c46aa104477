package cause

import (
	"cmp"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/symfile/cfi"
)

// This file finds the original fault when a signal handler has ended the program. The kernel's signal frame is still on the stack.

// guessEarlierFault must keep its wording, because clients send it and nodes of other versions compare it.
const guessEarlierFault = "the stack has the record of this fault, but its handler may have returned"

// Linux signal numbers.
const (
	sigIllegal = 4
	sigAbort   = 6
	sigBus     = 7
	sigFPE     = 8
	sigSegv    = 11
)

// signalBit returns the signal's bit in a Linux signal mask.
func signalBit(signal uint32) uint64 { return 1 << (signal - 1) }

func signalName(signal uint32) string { return cfi.SignalReason(signal, 0) }

// raisedAgain returns the original fault if its handler re-raised the signal and returned. The thread's registers are then those of the
// fault, and the first signal frame is still below the stack pointer, unless the handler ran on an alternate stack.
func (p *process) raisedAgain() api.Cause {
	const reach = 16 << 10 // bytes. The record includes the vector registers
	top, signal := p.register(p.arch.SP), p.sentFaultSignal()
	if signal == 0 || top < reach {
		return api.Cause{}
	}
	at := (top - reach) &^ (p.arch.Word - 1)
	for b := p.bytes(at, reach); len(b) > 0; at, b = at+p.arch.Word, b[p.arch.Word:] {
		trap, address := p.arch.SignalFault(at, b)
		if trap == cfi.NoTrap {
			continue
		}
		f := p.arch.SignalFrame(at, b)
		pc, _ := f.Value(p.arch.PC)
		sp, _ := f.Value(p.arch.SP)
		if sp == top && pc == p.register(p.arch.PC) {
			return fromTrap(trap, address, signal)
		}
	}
	return api.Cause{}
}

// handledFault searches the stack for the signal frame of a fault whose handler is still running. The result is a guess until Of confirms
// it with the stack trace.
func (p *process) handledFault() (c api.Cause) {
	if pageFault().MatchString(p.Info.Type) || fromReason(p.Info).Kind != "" {
		return c
	}
	t, signals := p.thread, 0
	var signal uint32
	for i := -uint64(t.StackAt) % p.arch.Word; i < min(uint64(len(t.Stack)), maxSearched); i += p.arch.Word {
		at, stack := uint64(t.StackAt)+i, t.Stack[i:]
		f := p.arch.SignalFrame(at, stack)
		if f == nil {
			continue
		}
		signals++
		if c.Kind != "" {
			continue
		}
		trap, address := p.arch.SignalFault(at, stack)
		pc, _ := f.Value(p.arch.PC)
		sp, _ := f.Value(p.arch.SP)
		signal = cmp.Or(p.blockedFaultSignal(), p.arch.FaultSignal(at, stack), p.sentFaultSignal())
		c = fromTrap(trap, address, signal)
		if trap == cfi.PageFault && len(t.Interrupted) > 0 && isBelowStack(address, pc, sp, uint64(t.InterruptedAt)) {
			c = api.Cause{Kind: api.CauseStackOverflow}
		}
	}
	if c.Kind == "" {
		return c
	}
	c.Guess = cmp.Or(c.Guess, guessEarlierFault)
	if signals > 1 {
		c.Guess = "the stack contains several signal frames"
	}
	if signal != p.sentFaultSignal() {
		c.Signal = signalName(signal)
	}
	return c
}

var faultSignals = []uint32{sigIllegal, sigBus, sigFPE, sigSegv}

// sentFaultSignal returns the fatal signal if it is one that faults cause, but the process has sent it to itself. Otherwise it returns 0.
func (p *process) sentFaultSignal() uint32 {
	for _, signal := range faultSignals {
		if strings.TrimSuffix(p.Info.Type, " / SI_TKILL") == signalName(signal) {
			return signal
		}
	}
	return 0
}

// blockedFaultSignal returns the signal whose handler is running, which the kernel blocks meanwhile. It returns 0 if the mask is ambiguous.
func (p *process) blockedFaultSignal() (found uint32) {
	for _, signal := range faultSignals {
		if p.blocked&signalBit(signal) == 0 {
			continue
		}
		if found != 0 {
			return 0
		}
		found = signal
	}
	return found
}

// fromTrap returns the cause for the trap in a signal frame. signal is 0 if it is unknown.
func fromTrap(trap cfi.Trap, address uint64, signal uint32) (c api.Cause) {
	switch {
	case trap == cfi.NoTrap, trap == cfi.DivideError && signal != sigFPE: // a thread that never trapped has the same number
		return c
	case trap == cfi.DivideError:
		c.Kind = api.CauseDivisionByZero
	case trap == cfi.InvalidOpcode:
		c.Kind = api.CauseIllegalInstruction
	case trap == cfi.ProtectionFault:
		return protectionFault
	case signal == sigBus:
		c.Kind = api.CauseMappedFile
	case fromAddress(address).Kind != "":
		return fromAddress(address)
	default:
		c.Kind = api.CauseInvalidAccess
	}
	if signal == 0 { // an asynchronous signal that arrives during demand paging can leave the same record
		c.Guess = "the dump does not record which signal the handler received"
	}
	return c
}
