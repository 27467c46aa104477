package dumps

import (
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/cfi"
)

// TestStackSizes gives the crashing thread and short stacks all that they need, and shares the rest.
func TestStackSizes(t *testing.T) {
	const huge = 1 << 40
	p := &cfi.Process{Crashing: 1, Threads: []cfi.Thread{
		{Stack: symfile.RangeAt(1, 100)},
		{Stack: symfile.RangeAt(1, 3000), Interrupted: symfile.RangeAt(1, huge)}, // a stack overflow with a handler
		{Stack: symfile.RangeAt(1, huge)},
	}}
	if stack, _ := stackSizes(p, 2, stackShare(p)); stack != maxOtherStack {
		t.Errorf("one of few threads gets %d bytes, want %d", stack, maxOtherStack)
	}
	for range 5000 {
		p.Threads = append(p.Threads, p.Threads[2])
	}
	share, total := stackShare(p), uint64(0)
	for i := range p.Threads {
		stack, interrupted := stackSizes(p, i, share)
		if i == 0 && stack != 100 || i == 1 && (stack != 3000 || stack+interrupted != maxCrashingStack) {
			t.Errorf("thread %d gets %d and %d bytes", i, stack, interrupted)
		}
		total += stack + interrupted
	}
	if total > api.MaxCrashStack || total < api.MaxCrashStack-5001 {
		t.Errorf("all threads get %d bytes, want almost %d", total, api.MaxCrashStack)
	}
}
