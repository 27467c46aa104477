//go:build !linux

package blobstore

// openSyncAll returns no syncAll, because only Linux can sync a file system and report errors.
func openSyncAll(string) (syncAll func() bool, release func()) { return nil, func() {} }
