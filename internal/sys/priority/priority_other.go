//go:build unix && !linux

package priority

import "syscall"

// Lower lowers the priority of this process.
func Lower() {
	_ = syscall.Setpriority(syscall.PRIO_PROCESS, 0, lowNice) // fails if the priority is lower already
}
