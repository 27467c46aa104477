//go:build unix

package conns

import "syscall"

// openFiles returns how many files and connections this process may have open.
func openFiles() uint64 {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return enoughFiles
	}
	return uint64(limit.Cur) //nolint:unconvert // it is signed on FreeBSD
}
