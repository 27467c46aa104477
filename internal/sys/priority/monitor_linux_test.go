package priority

import (
	"os"
	"runtime"
	"runtime/pprof"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// TestCalmMonitor expects SCHED_BATCH for the monitor. Threads that run goroutines must lose that policy if they have inherited it.
func TestCalmMonitor(t *testing.T) {
	t.Parallel()
	if policyOf(t, os.Getpid()) != unix.SCHED_NORMAL {
		t.Skip("the tests run with a policy that Prompt keeps")
	}
	if !inNewProcess(t) {
		return
	}
	Prompt()
	monitor, _ := monitorThread()
	var workers sync.WaitGroup
	for range 2 * pprof.Lookup("threadcreate").Count() { // enough to occupy all threads that can run goroutines
		workers.Go(func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			switch id := unix.Gettid(); id {
			case monitor:
				t.Errorf("thread %d runs a goroutine, so it is not the monitor", id)
			case os.Getpid(): // the first thread inherits nothing from the monitor
				time.Sleep(time.Second)
			default:
				changePolicy(id, unix.SCHED_NORMAL, unix.SCHED_BATCH)
				awaitNormalPolicy(t, id)
			}
		})
	}
	workers.Wait()
	if got := policyOf(t, monitor); got != unix.SCHED_BATCH {
		t.Errorf("the monitor has policy %d, want SCHED_BATCH", got)
	}
}

func awaitNormalPolicy(t *testing.T, id int) {
	t.Helper()
	for start := time.Now(); policyOf(t, id) != unix.SCHED_NORMAL; time.Sleep(10 * time.Millisecond) {
		if time.Since(start) > time.Minute {
			t.Errorf("thread %d has policy %d, want SCHED_NORMAL", id, policyOf(t, id))
			return
		}
	}
}

func policyOf(t *testing.T, id int) uint32 {
	t.Helper()
	attr, err := unix.SchedGetAttr(id, 0)
	if err != nil {
		t.Errorf("thread %d: %v", id, err)
		return unix.SCHED_NORMAL
	}
	return attr.Policy
}
