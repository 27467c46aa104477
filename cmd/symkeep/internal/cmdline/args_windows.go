package cmdline

import "golang.org/x/sys/windows"

// Args returns the arguments of this process, beginning with the name of the program.
func Args() []string { return Split(windows.UTF16PtrToString(windows.GetCommandLine())) }
