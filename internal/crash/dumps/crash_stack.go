package dumps

import (
	"io"
	"sort"

	"symkeep/internal/api"
	"symkeep/internal/symfile/cfi"
)

// Limits of a stack, in bytes from the stack pointer on. A cut stack loses only its outer frames.
const (
	maxCrashingStack = 8 << 20 // the default size of a whole stack on Linux and macOS
	maxOtherStack    = 2 << 20
)

// readThreads returns the threads of a process with their stacks, which have at most api.MaxCrashStack bytes together.
func readThreads(p *cfi.Process, memory io.ReaderAt) (threads []api.CrashThread, err error) {
	share := stackShare(p)
	threads = make([]api.CrashThread, len(p.Threads))
	for i, from := range p.Threads {
		t := &threads[i]
		t.ID, t.Name, t.Registers = from.ID, api.Shorten(from.Name), hexRegisters(from.Registers)
		stack, interrupted := stackSizes(p, i, share)
		t.Cut = from.Cut || stack < from.Stack.Size() || interrupted < from.Interrupted.Size()
		if t.StackAt, t.Stack, err = readStack(memory, from.Stack.Start, stack); err != nil {
			return nil, err
		}
		if t.InterruptedAt, t.Interrupted, err = readStack(memory, from.Interrupted.Start, interrupted); err != nil {
			return nil, err
		}
		if g := from.Go; g != nil {
			t.Go = &api.GoThread{G: api.Hex(g.G), Low: api.Hex(g.Bounds.Start), High: api.Hex(g.Bounds.End),
				PC: api.Hex(g.PC), SP: api.Hex(g.SP), LR: api.Hex(g.LR), SystemSP: api.Hex(g.SystemSP)}
			size := goStackSize(p, i, share)
			t.Cut = t.Cut || size < g.Stack.Size()
			if t.Go.StackAt, t.Go.Stack, err = readStack(memory, g.Stack.Start, size); err != nil {
				return nil, err
			}
		}
	}
	return threads, nil
}

// stackShare returns the largest limit for the threads that have not crashed with which all stacks fit into api.MaxCrashStack.
func stackShare(p *cfi.Process) uint64 {
	return uint64(sort.Search(maxOtherStack, func(share int) bool {
		total := uint64(0)
		for i := range p.Threads {
			stack, interrupted := stackSizes(p, i, uint64(share)+1)
			total += stack + interrupted + goStackSize(p, i, uint64(share)+1)
		}
		return total > api.MaxCrashStack
	}))
}

// stackSizes returns how many bytes of the two stacks of a thread to read.
func stackSizes(p *cfi.Process, thread int, share uint64) (stack, interrupted uint64) {
	if thread == p.Crashing {
		share = maxCrashingStack
	}
	t := p.Threads[thread]
	interrupted = min(t.Interrupted.Size(), share-min(t.Stack.Size(), share/2))
	return min(t.Stack.Size(), share-interrupted), interrupted
}

// goStackSize returns how many bytes to read of the stack that a thread of Go has left.
func goStackSize(p *cfi.Process, thread int, share uint64) uint64 {
	if thread == p.Crashing {
		share = maxOtherStack
	}
	if g := p.Threads[thread].Go; g != nil {
		return min(g.Stack.Size(), share)
	}
	return 0
}

func readStack(memory io.ReaderAt, at, size uint64) (api.Hex, []byte, error) {
	if size == 0 {
		return 0, nil, nil
	}
	b := make([]byte, size)
	_, err := memory.ReadAt(b, int64(at))
	return api.Hex(at), b, err
}
