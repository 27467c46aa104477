package blobstore

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/cab"
	"symkeep/internal/sys/boltdb"
	"symkeep/internal/sys/fault"
)

const (
	// maxGrouped is the size of the largest file that is synced in a group.
	maxGrouped = 4 << 20
	// maxSyncs is how many files or directories one commit syncs at the same time. A journal writes them together.
	maxSyncs = 32
)

// A Staged is a complete staging file. Its packed bytes have been verified to be what Info says.
type Staged struct {
	*Staging
	Info cab.Info
}

type onConflict int

const (
	keepOld onConflict = iota
	replaceOld
)

// An arrival is a staging file during its commit.
type arrival struct {
	*Staging
	entry Entry // becomes that of the earlier copy, if the store keeps it
}

// CommitAll is Commit for several different blobs, which share their syncs and one index transaction. An error applies to all of them.
func (s *Store) CommitAll(blobs []Staged) error {
	arrivals := make([]*arrival, len(blobs))
	for i, b := range blobs {
		arrivals[i] = &arrival{b.Staging, entryOf(b.Info)}
	}
	if err := s.commit(arrivals, keepOld); err != nil {
		return fmt.Errorf("batch of %d blobs: %w", len(blobs), FullError(err))
	}
	return nil
}

func (st *Staging) commitAlone(info cab.Info, rule onConflict) (Entry, error) {
	a := &arrival{st, entryOf(info)}
	if err := st.s.commit([]*arrival{a}, rule); err != nil {
		return Entry{}, fmt.Errorf("blob %s: %w", a.entry.Digest, FullError(err))
	}
	return a.entry, nil
}

// commit syncs the files, and moves them into place under the locks of their digests. It ends all stagings.
func (s *Store) commit(all []*arrival, rule onConflict) error {
	defer func() {
		for _, a := range all {
			a.Abort()
		}
	}()
	// Every commit takes its locks in this order, so that two of them cannot deadlock.
	slices.SortFunc(all, func(a, b *arrival) int { return bytes.Compare(a.entry.Digest[:], b.entry.Digest[:]) })
	for i, a := range all {
		if i > 0 && a.entry.Digest == all[i-1].entry.Digest {
			return errmsg.Errorf(catalog.ErrInvalid, "blob %s is listed twice", a.entry.Digest)
		}
		if err := a.checkComplete(); err != nil {
			return err
		}
	}
	if err := s.syncFiles(all); err != nil {
		return fmt.Errorf("sync: %w", err)
	}
	fault.Point("blob-synced")
	var fresh []*arrival
	for _, a := range all {
		defer s.locks.lock(a.entry.Digest)()
		isNeeded, err := s.makeWay(a, rule)
		if err != nil {
			return err
		}
		if isNeeded {
			fresh = append(fresh, a)
		}
	}
	if len(fresh) == 0 {
		return nil
	}
	err := s.place(fresh)
	if err != nil && !errors.Is(err, boltdb.ErrInDoubt) { // in doubt, the index may list the files, so they stay
		s.takeBack(fresh)
	}
	return err
}

func (a *arrival) checkComplete() error {
	switch {
	case a.done:
		return errors.New("the staging file is already closed")
	case a.err != nil:
		return a.err
	case a.end < a.entry.Packed.Size:
		return fmt.Errorf("%d bytes staged, expected %d: %w", a.end, a.entry.Packed.Size, cab.ErrCorrupt)
	}
	return nil
}

// syncFiles makes staging files durable. Large files stay out of the group, so that nobody else waits for them.
func (s *Store) syncFiles(all []*arrival) error {
	alone := func() error {
		return syncEach(all, func(a *arrival) error { return a.f.Sync() })
	}
	if slices.ContainsFunc(all, func(a *arrival) bool { return a.end > maxGrouped }) {
		return alone()
	}
	return s.syncs.sync(len(all), alone)
}

func syncEach[T any](items []T, sync func(T) error) error {
	var g errgroup.Group
	g.SetLimit(maxSyncs)
	for _, item := range items {
		g.Go(func() error { return sync(item) })
	}
	return g.Wait()
}

// makeWay decides between an arrival and an earlier copy, and reports whether the arrival is to be stored.
func (s *Store) makeWay(a *arrival, rule onConflict) (isNeeded bool, err error) {
	old, found, err := s.present(a.entry.Digest)
	if err != nil || !found {
		return true, err
	}
	if rule == keepOld || old.Packed == a.entry.Packed {
		a.entry = old
		return false, nil
	}
	// Until the new entry is written, the index must not vouch for the old bytes.
	if err := s.index.update(change{digest: old.Digest}); err != nil {
		return false, fmt.Errorf("local index: %w", err)
	}
	return true, nil
}

// present returns the entry of a blob whose file is really there.
func (s *Store) present(d catalog.Digest) (Entry, bool, error) {
	e, found, err := s.index.get(d)
	if err != nil {
		return Entry{}, false, fmt.Errorf("local index: %w", err)
	}
	if !found {
		return Entry{}, false, nil
	}
	f, err := s.fs.Open(s.Path(d))
	if errors.Is(err, fs.ErrNotExist) {
		return Entry{}, false, nil
	}
	if err != nil {
		return Entry{}, false, err
	}
	return e, true, f.Close()
}

// place renames synced files, syncs their directories, and adds them to the index.
func (s *Store) place(all []*arrival) error {
	now := s.now()
	shards := map[string]bool{}
	var changes []change
	for _, a := range all {
		path := s.Path(a.entry.Digest)
		shard := filepath.Dir(path)
		if err := s.makeShard(shard); err != nil {
			return err
		}
		if err := a.f.Close(); err != nil { // before the rename: Windows refuses otherwise
			return err
		}
		if err := s.fs.Rename(a.path, path); err != nil {
			return err
		}
		a.renamed = true
		a.entry.StoredAt, a.entry.VerifiedAt = now, now
		shards[shard] = true
		changes = append(changes, change{a.entry.Digest, &a.entry})
	}
	fault.Point("blob-renamed")
	if err := s.syncShards(shards); err != nil {
		return err
	}
	if err := s.index.update(changes...); err != nil {
		return err
	}
	fault.Point("blob-indexed")
	return nil
}

// takeBack removes the files of a failed commit, whose renames may have happened without being durable.
func (s *Store) takeBack(all []*arrival) {
	for _, a := range all {
		if err := s.fs.Remove(s.Path(a.entry.Digest)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			s.log.Warn("could not remove blob file after a failed commit", "blob", a.entry.Digest, "err", err)
		}
	}
}

// makeShard makes a directory of blobs, and the one above it.
func (s *Store) makeShard(low string) error {
	for _, dir := range []string{filepath.Dir(low), low} {
		s.mu.Lock()
		known := s.shards[dir]
		s.mu.Unlock()
		if known {
			continue
		}
		if err := s.fs.Mkdir(dir); err != nil {
			return err
		}
	}
	return nil
}

// syncShards makes what the directories of blobs hold durable, and both levels of directories
// themselves. A directory that exists may be the work of another upload, or of a crashed
// process, that did not get to sync it: each is synced once per process by whoever does
// not know of that yet.
func (s *Store) syncShards(lows map[string]bool) error {
	dirs := maps.Clone(lows)
	fresh := map[string]bool{}
	s.mu.Lock()
	for low := range lows {
		for _, dir := range []string{low, filepath.Dir(low)} {
			if !s.shards[dir] {
				dirs[filepath.Dir(dir)] = true
				fresh[dir] = true
			}
		}
	}
	s.mu.Unlock()
	err := s.syncs.sync(len(lows), func() error {
		return syncEach(slices.Collect(maps.Keys(dirs)), s.fs.Sync)
	})
	if err != nil {
		return err
	}
	s.mu.Lock()
	maps.Copy(s.shards, fresh)
	s.mu.Unlock()
	return nil
}
