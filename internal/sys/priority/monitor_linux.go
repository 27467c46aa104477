package priority

import (
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// calmMonitor stops the monitor thread of the Go runtime (sysmon) from interrupting other threads. In a busy node, it wakes up thousands of
// times per second. With SCHED_BATCH it keeps its share of the processors, but waits for its turn.
func calmMonitor() {
	monitor, found := monitorThread()
	if !found || !changePolicy(monitor, unix.SCHED_NORMAL, unix.SCHED_BATCH) {
		return
	}
	// The monitor starts threads for goroutines, and they inherit its policy. SCHED_FLAG_RESET_ON_FORK does not reset SCHED_BATCH.
	go func() {
		for range time.Tick(time.Second) {
			if first, err := unix.SchedGetAttr(os.Getpid(), 0); err != nil || first.Policy != unix.SCHED_NORMAL {
				return // the operator has chosen a policy for the running process
			}
			eachThread(func(id int) {
				if id != monitor {
					changePolicy(id, unix.SCHED_BATCH, unix.SCHED_NORMAL)
				}
			})
		}
	}()
}

// monitorThread returns the id of the second thread, because the runtime starts its monitor before all others. TestCalmMonitor checks that.
func monitorThread() (id int, found bool) {
	dir, err := os.Open(threadsDir)
	if err != nil {
		return 0, false
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(2) // oldest first, also after the ids have wrapped around
	if len(names) < 2 {
		return 0, false
	}
	id, err = strconv.Atoi(names[1])
	return id, err == nil
}

// changePolicy replaces one policy of a thread with another, and reports whether it did.
func changePolicy(id int, from, to uint32) bool {
	attr, err := unix.SchedGetAttr(id, 0)
	if err != nil || attr.Policy != from {
		return false
	}
	attr.Policy = to
	return unix.SchedSetAttr(id, attr, 0) == nil
}
