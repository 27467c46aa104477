package blobstore

import (
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// TestSyncGroup simulates a disk on which a sync covers only the writes before its start, and on which some syncs fail. No
// caller may succeed while a power cut would lose its write.
func TestSyncGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var written, durable, groups, singles atomic.Int64
		g := &syncGroup{turn: make(chan struct{}, 1), syncAll: func() bool {
			covered := written.Load()
			time.Sleep(5 * time.Millisecond)
			if groups.Add(1)%20 == 0 {
				return false
			}
			durable.Store(covered)
			return true
		}}
		var callers sync.WaitGroup
		for seed := range uint64(32) {
			callers.Go(func() {
				r := rand.New(rand.NewPCG(seed, 0))
				for range 30 {
					time.Sleep(time.Duration(r.IntN(8000)) * time.Microsecond)
					write, alone := written.Add(1), false
					err := g.sync(1, func() error {
						alone = true
						singles.Add(1)
						time.Sleep(5 * time.Millisecond)
						return syscall.EIO
					})
					if alone != errors.Is(err, syscall.EIO) || err == nil && durable.Load() < write {
						t.Errorf("sync of write %d = %v, alone %t, and %d writes are durable", write, err, alone, durable.Load())
					}
				}
			})
		}
		callers.Wait()
		if syncs := groups.Load() + singles.Load(); syncs > written.Load()/5 {
			t.Errorf("%d syncs for %d writes, want at most a fifth", syncs, written.Load())
		}
	})
}
