// Package cfi is the one form of call frame information: rules that compute the registers of a caller from the registers and the
// stack of the function that it called. The reader of each format yields rules, package addrmap stores them, and package unwind
// applies them. The package also has the registers and threads that the readers of dumps yield.
//
// Addresses of code are offsets in the module, as in package debuginfo.
//
// # Encoding
//
// A rule is a program for a stack machine. It starts with the registers of the callee, and changes them into those of the caller.
// It must set PC and SP. Values have the size of an address. A value is unknown if it comes from a register or from memory
// that the dump does not have, from a division by zero, or from another unknown value.
//
// Operations below 0xe0 are those of DWARF 5, section 2.5.1, for constants, registers of the callee, the stack, memory, arithmetic
// and jumps. Their codes and operands are the same. These are added, with u for an unsigned and s for a signed LEB128 number:
//
//	0xe0 to 0xe5              AlignDown, Unknown, CalleeParams, SearchReturn, Interrupted, Outermost
//	0xf0 register:u offset:s  Builder.Current
//	0xf1 register:u           Builder.Set
//	0xf2 size:u               Builder.Params
//	0xf3 length:u bytes       Builder.Expression
//
// Indexes store rules, so a change of the encoding needs a new version of their format. Clients send rules in api.CrashRule, so
// the meaning of an operation never changes.
package cfi

import "symkeep/internal/symfile"

// A Rule is an encoded program. Equal programs have equal bytes, so that an index can store them once.
type Rule []byte

// A Sink receives the rules of a file, in any order. It copies the rule. If ranges overlap, the range that starts last wins.
// If they start at the same address, the first rule wins.
type Sink interface {
	Rule(code symfile.Range, rule Rule) error
}

// A Thread is a thread of a process at the time of a dump.
type Thread struct {
	ID   uint64
	Name string
	// Registers has the general registers by the names of rust-minidump: rip, rsp, rbp, rax, ... on x64; eip, esp, ebp, ...
	// on x86; pc, sp, fp, lr, x0 to x28 on arm64. For the thread that crashed, they are those at the time of the crash.
	Registers map[string]uint64
	Stack     symfile.Range // the part of its stack that the dump has, from the stack pointer or its red zone on
	// Interrupted has the same for the code that a signal interrupted, if the handler runs on an alternate stack.
	Interrupted symfile.Range
	Cut         bool      // the dump ends before one of the stacks does
	Go          *GoThread // nil if the thread has not run Go code, or if the dump does not tell
}

// A GoThread is what the runtime of Go knows of a thread. The thread switches between the stack of its goroutine and the system
// stack, on which C code and parts of the runtime run.
type GoThread struct {
	G          uint64        // the address of the runtime's record of the goroutine; 0 if the thread runs none
	Bounds     symfile.Range // of the stack of the goroutine
	PC, SP, LR uint64        // where the goroutine has last left its stack
	SystemSP   uint64        // where the thread has last left the system stack
	Stack      symfile.Range // the part of the stack that the thread has left, as far as the dump has it
}

// A Process is what a dump says about the threads of a process.
type Process struct {
	Arch     string // of the registers, as symfile names it. For an x86 process on 64-bit Windows, it differs from that of the dump
	Threads  []Thread
	Crashing int    // index in Threads; -1 if the dump does not record a crash
	Reason   string // such as EXCEPTION_ACCESS_VIOLATION_WRITE or SIGSEGV / SEGV_MAPERR
	Address  uint64 // that could not be accessed, or else of the instruction
}
