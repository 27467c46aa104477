package cause

import (
	"symkeep/internal/api"
	"symkeep/internal/symfile/minidump"
)

// This file interprets Windows exceptions and bug checks.

const (
	accessViolation = 0xc0000005
	fastFail        = 0xc0000409
)

// Sources of the tables: ntstatus.h, winnt.h, and Microsoft's "Bug check code reference".
var (
	exceptionKinds = map[uint32]api.CauseKind{
		0x20474343: api.CauseException, // gcc
		0xc0000017: api.CauseOutOfMemory,
		0xc0000094: api.CauseDivisionByZero,
		0xc00000fd: api.CauseStackOverflow,
		0xc000012d: api.CauseOutOfMemory,
		0xc0000194: api.CauseHang,
		0xc0000374: api.CauseCorruptHeap,
		0xc0000420: api.CauseAssertion,
		0xcfffffff: api.CauseHang,
		0xe0000008: api.CauseOutOfMemory, // Chromium
		0xe0434352: api.CauseException,   // .NET
		0xe06d7363: api.CauseException,
	}
	fastFailKinds = map[uint64]api.CauseKind{2: api.CauseSmashedStack, 50: api.CauseCorruptHeap}
	bugCheckKinds = map[uint32]api.CauseKind{
		0x19: api.CauseCorruptHeap, 0xc1: api.CauseCorruptHeap, 0xc5: api.CauseCorruptHeap, 0x13a: api.CauseCorruptHeap,
		0xf7: api.CauseSmashedStack,
	}
)

// FromException returns the cause that a Windows exception code and its parameters imply.
func FromException(code uint32, params []uint64) api.Cause {
	switch {
	case code == accessViolation && len(params) >= 2:
		return fromAddress(params[1])
	case code == fastFail && len(params) > 0:
		return api.Cause{Kind: fastFailKinds[params[0]]}
	}
	return api.Cause{Kind: exceptionKinds[code]}
}

// MayBeCaught marks an exception as a guess. Of removes the mark if the stack trace shows that the exception terminated the program.
func MayBeCaught(c api.Cause) api.Cause {
	c.Guess = guessHandled
	return c
}

// FromBugCheck returns the cause of a blue screen.
func FromBugCheck(b minidump.BugCheck) api.Cause {
	const trap, doubleFault, securityCheck = 0x7f, 8, 0x139
	at, accessed := b.Accessed()
	switch {
	case bugCheckKinds[b.Plain()] != "":
		return api.Cause{Kind: bugCheckKinds[b.Plain()]}
	case accessed:
		return fromAddress(at)
	case b.Plain() == securityCheck:
		return FromException(fastFail, b.Params[:])
	case b.Plain() == trap && b.Params[0] == doubleFault:
		return api.Cause{Kind: api.CauseStackOverflow, Guess: "faulty hardware can also cause double faults"}
	}
	return api.Cause{}
}
