package view

import (
	bolt "go.etcd.io/bbolt"
	"golang.org/x/sys/unix"
)

// ForgetPages removes the pages of a catalog file from the memory of the process. They stay in the page cache
// of the system, and the next access maps them again. The address of the mapping is valid while tx is open.
// Source: madvise(2), MADV_DONTNEED.
func ForgetPages(tx *bolt.Tx) {
	_, _, _ = unix.Syscall(unix.SYS_MADVISE, tx.DB().Info().Data, uintptr(tx.Size()), unix.MADV_DONTNEED) // if it fails, the pages only stay longer
}
