// Package wincause names the cause of a crash on Windows from its exception, its bug check or the report of Unreal Engine. The readers
// of dumps and of texts share it. Functions are safe for concurrent use.
package wincause

import (
	"html"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/symfile/minidump"
)

const (
	pageSize        = 4 << 10
	accessViolation = 0xc0000005
	fastFail        = 0xc0000409
)

// Sources of the tables: ntstatus.h, winnt.h, and Microsoft's "Bug check code reference".
var (
	exceptionKinds = map[uint32]api.CauseKind{
		0x20474343: api.CauseException, // of gcc
		0xc0000017: api.CauseOutOfMemory,
		0xc00000fd: api.CauseStackOverflow,
		0xc000012d: api.CauseOutOfMemory,
		0xc0000194: api.CauseHang,
		0xc0000374: api.CauseCorruptHeap,
		0xc0000420: api.CauseAssertion,
		0xcfffffff: api.CauseHang,
		0xe0000008: api.CauseOutOfMemory, // of Chromium
		0xe0434352: api.CauseException,   // of .NET
		0xe06d7363: api.CauseException,
	}
	fastFailKinds = map[uint64]api.CauseKind{2: api.CauseSmashedStack, 50: api.CauseCorruptHeap}
	bugCheckKinds = map[uint32]api.CauseKind{
		0x19: api.CauseCorruptHeap, 0xc1: api.CauseCorruptHeap, 0xc5: api.CauseCorruptHeap, 0x13a: api.CauseCorruptHeap,
		0xf7: api.CauseSmashedStack,
	}
)

// OfException returns the cause that the code and the parameters of an exception prove.
func OfException(code uint32, params []uint64) api.Cause {
	switch {
	case code == accessViolation && len(params) >= 2 && params[1] < pageSize:
		return api.Cause{Kind: api.CauseNullPointer}
	case code == fastFail && len(params) > 0:
		return api.Cause{Kind: fastFailKinds[params[0]]}
	}
	return api.Cause{Kind: exceptionKinds[code]}
}

// OfBugCheck returns the cause of a blue screen.
func OfBugCheck(b minidump.BugCheck) api.Cause {
	const trap, doubleFault, securityCheck = 0x7f, 8, 0x139
	switch at, accessed := b.Accessed(); {
	case bugCheckKinds[b.Plain()] != "":
		return api.Cause{Kind: bugCheckKinds[b.Plain()]}
	case accessed && at < pageSize:
		return api.Cause{Kind: api.CauseNullPointer}
	case b.Plain() == securityCheck:
		return OfException(fastFail, b.Params[:])
	case b.Plain() == trap && b.Params[0] == doubleFault:
		return api.Cause{Kind: api.CauseStackOverflow, Guess: "faulty hardware also causes double faults"}
	}
	return api.Cause{}
}

// OfUnrealContext returns the cause in the text of CrashContext.runtime-xml.
func OfUnrealContext(xml string) api.Cause {
	field := func(name string) string {
		_, rest, _ := strings.Cut(xml, "<"+name+">")
		value, _, _ := strings.Cut(rest, "</")
		return strings.Join(strings.Fields(html.UnescapeString(value)), " ")
	}
	return OfUnreal(field("CrashType"), field("ErrorMessage"))
}

// OfUnreal returns the cause for the type of a crash, which may be unknown, and its message. The type Assert also covers fatal
// entries of the log, so it proves nothing.
func OfUnreal(crashType, message string) api.Cause {
	c := api.Cause{Message: api.Shorten(message)}
	switch {
	case strings.HasPrefix(message, "Unhandled Exception"): // it only repeats the exception
		return api.Cause{}
	case crashType == "OutOfMemory" || strings.Contains(message, "Ran out of memory allocating"):
		c.Kind = api.CauseOutOfMemory
	case crashType == "Hang" || crashType == "Stall":
		c.Kind = api.CauseHang
	case strings.HasPrefix(message, "Assertion failed") || strings.HasPrefix(message, "Ensure condition failed"):
		c.Kind = api.CauseAssertion
	}
	return c
}
