//go:build unix && !linux

package priority

import "syscall"

// Prompt does nothing, because only Linux lets a process choose its time slices.
func Prompt() {}

// Lower lowers the priority of this process.
func Lower() {
	_ = syscall.Setpriority(syscall.PRIO_PROCESS, 0, lowNice) // fails if the priority is lower already
}
