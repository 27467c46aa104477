//go:build !linux

package view

import bolt "go.etcd.io/bbolt"

// ForgetPages does nothing on this system.
func ForgetPages(*bolt.Tx) {}
