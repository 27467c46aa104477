//go:build linux && slow

package rig_test

import (
	"bytes"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"symkeep/e2e/rig"
)

// bbolt writes a file and reads it through a mapping. If a reader could bring old bytes back into the page cache during a write,
// nodes would see a corrupt database that no real disk produces.
func TestDiskFUSEKeepsMappingsCurrent(t *testing.T) {
	const (
		pageSize = 4096
		pages    = 16
		writes   = 20_000
	)
	r := newRig(t, rig.Config{Hosts: 1, Disk: rig.Disk{Kind: rig.DiskFUSE}})
	path := filepath.Join(r.Host(1).DataDir(), "db")
	must(t, os.WriteFile(path, make([]byte, pages*pageSize), 0o600))
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	must(t, err)
	defer file.Close()
	mapping, err := syscall.Mmap(int(file.Fd()), 0, pages*pageSize, syscall.PROT_READ, syscall.MAP_SHARED)
	must(t, err)
	defer func() { must(t, syscall.Munmap(mapping)) }()

	var readers sync.WaitGroup
	var stop atomic.Bool
	defer readers.Wait()
	defer stop.Store(true)
	for range 2 {
		readers.Go(func() {
			for !stop.Load() {
				if _, err := os.ReadFile(path); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for i := range writes {
		page, offset := bytes.Repeat([]byte{byte(i%251 + 1)}, pageSize), i%pages*pageSize
		_, err := file.WriteAt(page, int64(offset))
		must(t, err)
		if !bytes.Equal(mapping[offset:offset+pageSize], page) {
			t.Fatalf("the mapping has old bytes after write %d", i)
		}
	}
}
