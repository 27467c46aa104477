package priority

import "golang.org/x/sys/windows"

// Lower lowers the priority of this process.
func Lower() {
	_ = windows.SetPriorityClass(windows.CurrentProcess(), windows.BELOW_NORMAL_PRIORITY_CLASS)
}
