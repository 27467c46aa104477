package priority

import "golang.org/x/sys/windows"

// Prompt does nothing, because only Linux lets a process choose its time slices.
func Prompt() {}

// Lower lowers the priority of this process.
func Lower() {
	_ = windows.SetPriorityClass(windows.CurrentProcess(), windows.BELOW_NORMAL_PRIORITY_CLASS)
}
