package addrspace

import "syscall"

// Limit returns the limit in bytes.
func Limit() int64 {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_AS, &limit) != nil {
		return Unlimited
	}
	return int64(min(limit.Cur, Unlimited))
}
