package priority

import (
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// A thread with a short time slice runs sooner after it wakes up, and lets others run sooner. It gets no more processor time. The default
// slice of Linux is several times as long as the answer to a debugger takes. Linux before 6.12 ignores these values.
const (
	promptSlice = 500 * time.Microsecond // a shorter one costs up to 5 % of the rate of small answers
	lowSlice    = 200 * time.Microsecond
)

// Prompt makes this process react sooner on a busy machine, until it exits. It keeps the priority that the operator has chosen.
func Prompt() {
	eachThread(func(id int) {
		if attr, err := unix.SchedGetAttr(id, 0); err == nil {
			attr.Runtime = uint64(promptSlice)
			_ = unix.SchedSetAttr(id, attr, 0)
		}
	})
	calmMonitor()
}

// Lower lowers the priority of this process.
func Lower() {
	eachThread(func(id int) {
		_ = unix.SchedSetAttr(id, &unix.SchedAttr{Nice: lowNice, Runtime: uint64(lowSlice)}, 0) // fails if the priority is lower already
	})
}

// threadsDir has an entry for each thread of this process, named by its id.
const threadsDir = "/proc/self/task"

// eachThread calls set for each thread of this process, also for those that start meanwhile. Later threads inherit their settings.
func eachThread(set func(id int)) {
	done := map[int]bool{}
	for more := true; more; {
		more = false
		threads, _ := os.ReadDir(threadsDir)
		for _, thread := range threads {
			if id, err := strconv.Atoi(thread.Name()); err == nil && !done[id] {
				set(id)
				done[id], more = true, true
			}
		}
	}
}
