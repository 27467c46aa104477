//go:build linux

package rig

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
)

// A Mount is a FUSE file system that stands for a network mount. It needs no Rig, but the program must call Child first.
type Mount struct {
	Point   string // where it is mounted
	Backing string // where its files are stored

	sick *patient // nil while it is not mounted
}

// NewMount creates an empty file system and its mount point below dir, and mounts it. The caller calls Unmount.
func NewMount(dir string) (*Mount, error) {
	m := &Mount{Point: filepath.Join(dir, "mount"), Backing: filepath.Join(dir, "backing")}
	if err := os.MkdirAll(m.Point, 0o755); err != nil {
		return nil, err
	}
	return m, m.Mount()
}

// Mount mounts the file system again after Unmount.
func (m *Mount) Mount() (err error) {
	m.sick, err = newPatient(m.Backing, m.Point)
	return err
}

// Unmount leaves the empty mount point, even if files are open. It ends all faults.
func (m *Mount) Unmount() error {
	if m.sick == nil {
		return nil
	}
	err := errors.Join(m.Resume(), syscall.Unmount(m.Point, syscall.MNT_DETACH), m.sick.close())
	m.sick = nil
	return err
}

// Sicken sets how writes and syncs misbehave.
func (m *Mount) Sicken(s Sickness) error { return m.sick.order(s) }

// Hang makes every system call wait that the kernel can't answer from its cache, as with an NFS server that is down.
func (m *Mount) Hang() error { return m.sick.cmd.Process.Signal(syscall.SIGSTOP) }

// Resume ends Hang.
func (m *Mount) Resume() error { return m.sick.cmd.Process.Signal(syscall.SIGCONT) }
