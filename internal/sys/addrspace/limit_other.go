//go:build !linux

package addrspace

// Limit returns Unlimited, because this package knows the limit only on Linux.
func Limit() int64 { return Unlimited }
