package blobstore_test

import (
	"errors"
	"slices"
	"sync"
	"syscall"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
)

// stageAll stages one small blob for each seed.
func stageAll(t *testing.T, s *blobstore.Store, seeds ...int) (staged []blobstore.Staged) {
	t.Helper()
	for _, seed := range seeds {
		st, info, err := pack(s, "x", raw(seed, 100))
		if err != nil {
			t.Fatal(err)
		}
		staged = append(staged, blobstore.Staged{Staging: st, Info: info})
	}
	return staged
}

// TestCommitAllFaults fails each step of a batch in turn, including every sync. Nothing of it may stay, except the blob that was there.
func TestCommitAllFaults(t *testing.T) {
	for step := 1; ; step++ {
		fs := &faultyFS{err: syscall.ENOSPC}
		s := open(t, blobstore.Config{Dir: t.TempDir(), FS: fs})
		earlier := mustPut(t, s, "x", raw(0, 100))
		staged := stageAll(t, s, 0, 1, 2)
		before := lastTx(t, s)
		fs.step, fs.trace = step, nil
		err := s.CommitAll(staged)
		failed := len(fs.trace) >= step && fs.trace[step-1] != "remove"
		fs.step = 0
		if failed != errors.Is(err, catalog.ErrFull) {
			t.Fatalf("step %d of %q: CommitAll = %v", step, fs.trace, err)
		}
		if err := intact(s, earlier.Digest, raw(0, 100)); err != nil {
			t.Fatalf("step %d: the earlier blob: %v", step, err)
		}
		for i, b := range staged[1:] {
			if err := intact(s, b.Info.RawSHA256, raw(i+1, 100)); failed != (err != nil) {
				t.Fatalf("step %d: failed %t, but reading blob %d gives %v", step, failed, i+1, err)
			}
		}
		if failed {
			if names := left(t, s, "tmp"); len(names) > 0 {
				t.Fatalf("step %d: tmp contains %q", step, names)
			}
			continue
		}
		if got := lastTx(t, s) - before; got != 1 {
			t.Errorf("%d transactions, want 1", got)
		}
		if syncs := slices.DeleteFunc(fs.trace, func(what string) bool { return what != "sync" }); len(syncs) != len(staged) {
			t.Errorf("%d files were synced, want %d", len(syncs), len(staged))
		}
		return
	}
}

// TestCommitAllTwice commits the same blobs in opposite orders, and one blob twice. Neither may deadlock.
func TestCommitAllTwice(t *testing.T) {
	s := open(t, blobstore.Config{Dir: t.TempDir()})
	var commits sync.WaitGroup
	for _, staged := range [][]blobstore.Staged{stageAll(t, s, 1, 2, 3, 4), stageAll(t, s, 4, 3, 2, 1)} {
		commits.Go(func() {
			if err := s.CommitAll(staged); err != nil {
				t.Error(err)
			}
		})
	}
	commits.Wait()
	if err := s.CommitAll(stageAll(t, s, 5, 6, 5)); !errors.Is(err, catalog.ErrInvalid) {
		t.Errorf("CommitAll with a duplicate = %v, want ErrInvalid", err)
	}
	if blobs, _, err := s.Totals(); blobs != 4 || err != nil || len(left(t, s, "tmp")) > 0 {
		t.Errorf("%d blobs, %v, and %q in tmp, want 4 and no temporary file", blobs, err, left(t, s, "tmp"))
	}
}
