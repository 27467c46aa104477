//go:build !windows

package cmdline

import "os"

// Args returns the arguments of this process, beginning with the name of the program.
func Args() []string { return os.Args }
