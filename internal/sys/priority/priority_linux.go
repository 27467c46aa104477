package priority

import (
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// Lower lowers the priority of this process.
func Lower() {
	eachThread(func(id int) {
		_ = unix.Setpriority(unix.PRIO_PROCESS, id, lowNice) // fails if the priority is lower already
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
