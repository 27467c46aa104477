// Package unwind computes the frames of threads from their registers and stacks, on x86, x64 and arm64.
//
// It finds the caller of a frame in the first of these ways that gives a plausible result: by the rule of the module, by the
// layout that the system defines for signal frames and leaf functions, by the frame pointer, and by a scan of the stack.
// Registers and stacks come from clients, so the work for each thread is bounded, whatever they contain.
package unwind

import (
	"context"
	"fmt"

	"symkeep/internal/api"
	"symkeep/internal/symfile/cfi"
)

// MaxFrames is the number of frames after which the walk of a thread ends.
const MaxFrames = 1024

// A Module has the indexes of a module of the process. Offsets count from its base.
type Module interface {
	// Rule returns the rule for the instruction at offset, or nil. The rules of the image come before those of the debug file.
	Rule(offset uint64) (cfi.Rule, error)
	// Function returns the offset at which the function or symbol that covers offset starts, and false if none does.
	Function(offset uint64) (start uint64, ok bool, err error)
	// Has says which files the indexes were made of.
	Has() Files
}

// Files says which files of a module the cluster has.
type Files struct {
	Debug bool // a debug file or Breakpad file, so that all functions are known
	Image bool // the image or a Breakpad file with rules, so that all rules are known
}

// A Frame is a call that has not returned.
type Frame struct {
	Address uint64 // in the process
	Module  int    // index in the modules of the crash, or -1
	Trust   api.Trust
	// Return marks a return address. It follows the call, so look up the byte before it.
	Return bool
	// Guess says why the frame may be wrong, or why frames may be missing in front of it. It is empty if the frame is certain.
	Guess string
	// Outermost says that the rule of the frame gives it no caller, so the stack is complete.
	Outermost bool
}

// Walk returns the frames of the threads of the crash that have registers, by the index of the thread, the innermost frame first.
//
// It calls load at most once for a module, with its index in the crash, and only if a stack leads there. load returns nil if the
// cluster has no file of the module. Walk fails if load or a Module does, if ctx ends, or if it does not know the processor.
func Walk(ctx context.Context, crash *api.Crash, load func(module int) (Module, error)) ([][]Frame, error) {
	p := newProcess(crash, load)
	stacks := make([][]Frame, len(crash.Threads))
	for i := range crash.Threads {
		t := &crash.Threads[i]
		if len(t.Registers) == 0 {
			continue
		}
		if p.arch == nil {
			return nil, fmt.Errorf("found registers of the processor %.40q, wanted x86, amd64 or arm64", crash.System.CPU)
		}
		stacks[i] = newWalker(p, t).walk(ctx, t.Registers)
		if p.err != nil {
			return nil, p.err
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
	}
	return stacks, nil
}
