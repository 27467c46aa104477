package blobstore

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
)

const rebuildBatch = 1000 // entries per transaction

// rebuild makes a new index from the files, and reports whether it could read all of them.
func (s *Store) rebuild() (complete bool, err error) {
	if err := s.index.clear(); err != nil {
		return false, err
	}
	shards, err := s.listShards()
	if err != nil {
		return false, err
	}
	found, failedBefore := 0, s.failedReads.Load()
	var batch []change // spans shards, because most have few files
	for i, sh := range shards {
		names, err := s.shardFiles(sh)
		if err != nil {
			return false, err
		}
		for _, d := range names {
			if e, ok := s.describe(d); ok {
				batch = append(batch, change{d, &e})
				found++
			}
		}
		if len(batch) >= rebuildBatch || i == len(shards)-1 {
			if err := s.index.update(batch...); err != nil {
				return false, err
			}
			batch = nil
		}
	}
	if found > 0 {
		s.log.Info("local index rebuilt from the blobs", "blobs", found)
	}
	return s.failedReads.Load() == failedBefore, nil
}

// NeedsReconcile reports whether the index may lack files, because a process ended without Close or could not read them.
func (s *Store) NeedsReconcile() bool { return s.dirty.Load() }

// Reconcile compares index and files, shard by shard, while the store is in use:
// files without an entry, which a crash leaves behind, are taken in, entries
// without a file are dropped. It may take long; ctx ends it.
func (s *Store) Reconcile(ctx context.Context) error {
	shards, err := s.listShards()
	if err != nil {
		return fmt.Errorf("blob store %s: %w", s.cfg.Dir, err)
	}
	failedBefore := s.failedReads.Load()
	known := make(map[shard]bool, len(shards))
	for _, sh := range shards {
		known[sh] = true
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := s.reconcileShard(sh); err != nil {
			return fmt.Errorf("blob store %s: shard %s: %w", s.cfg.Dir, sh, err)
		}
	}
	if err := s.reconcileRest(ctx, known); err != nil {
		return err
	}
	s.dirty.Store(s.failedReads.Load() != failedBefore)
	return nil
}

// reconcileRest drops entries whose very shard directory is missing.
func (s *Store) reconcileRest(ctx context.Context, known map[shard]bool) error {
	var after catalog.Digest
	for {
		page, err := s.index.list(after, rebuildBatch)
		if err != nil || len(page) == 0 {
			return err
		}
		for _, e := range page {
			after = e.Digest
			if known[shardOf(e.Digest)] {
				continue
			}
			if err := s.forgetMissing(e.Digest); err != nil {
				return err
			}
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
}

func (s *Store) reconcileShard(sh shard) error {
	indexed, err := s.index.shard(sh)
	if err != nil {
		return err
	}
	files, err := s.shardFiles(sh)
	if err != nil {
		return err
	}
	for _, d := range files {
		if indexed[d] {
			delete(indexed, d)
		} else if err := s.takeIn(d); err != nil {
			return err
		}
	}
	for d := range indexed {
		if err := s.forgetMissing(d); err != nil {
			return err
		}
	}
	return nil
}

// takeIn adds a file that has no entry. Its last sync may be missing, and that of its directory.
func (s *Store) takeIn(d catalog.Digest) error {
	defer s.locks.lock(d)()
	if _, found, err := s.index.get(d); err != nil || found {
		return err
	}
	e, ok := s.describe(d)
	if !ok {
		return nil
	}
	return s.addToIndex(e)
}

// addToIndex syncs a file and its directory, and adds its entry. The caller holds the digest's lock.
func (s *Store) addToIndex(e Entry) error {
	d := e.Digest
	if err := s.fs.Sync(s.Path(d)); err != nil {
		return err
	}
	if err := s.syncShards(map[string]bool{filepath.Dir(s.Path(d)): true}); err != nil {
		return err
	}
	s.log.Info("added an unindexed blob to the local index", "blob", d, "bytes", e.Packed.Size)
	return s.index.update(change{d, &e})
}

// describe asks a blob file what it is. One that is not the blob its name says
// is set aside. One that cannot be read is left for the next Reconcile.
func (s *Store) describe(d catalog.Digest) (Entry, bool) {
	e, err := s.readEntry(s.Path(d), d)
	if err == nil {
		return e, true
	}
	if !errors.Is(err, cab.ErrFormat) && !errors.Is(err, cab.ErrCorrupt) {
		s.failedReads.Add(1)
		s.log.Warn("could not read blob file", "blob", d, "err", err)
		return Entry{}, false
	}
	if err := s.quarantine(d, err.Error()); err != nil {
		s.log.Warn("could not move corrupt blob to quarantine", "blob", d, "err", err)
	}
	return Entry{}, false
}

func (s *Store) readEntry(path string, d catalog.Digest) (Entry, error) {
	f, err := s.fs.Open(path)
	if err != nil {
		return Entry{}, err
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil {
		return Entry{}, err
	}
	r, err := cab.Open(f, st.Size())
	if err != nil {
		return Entry{}, err
	}
	e := entryOf(r.Info())
	if e.Digest != d || e.Packed.Size != st.Size() {
		return Entry{}, fmt.Errorf("the header describes blob %s with %d bytes, which does not match the file name or its size of %d bytes: %w", e.Digest, e.Packed.Size, st.Size(), cab.ErrCorrupt)
	}
	e.StoredAt = st.ModTime()
	return e, nil
}

// shard is the first two bytes of the digests in one directory.
type shard [2]byte

func shardOf(d catalog.Digest) shard { return shard{d[0], d[1]} }

// String returns the path below blobs/.
func (sh shard) String() string { return fmt.Sprintf("%02x/%02x", sh[0], sh[1]) }

// listShards returns the shard directories there are.
func (s *Store) listShards() ([]shard, error) {
	var out []shard
	high, err := os.ReadDir(s.path("blobs"))
	if err != nil {
		return nil, err
	}
	for _, h := range high {
		hb, err := hex.DecodeString(h.Name())
		if err != nil || len(hb) != 1 || !h.IsDir() {
			continue
		}
		low, err := os.ReadDir(s.path("blobs", h.Name()))
		if err != nil {
			return nil, err
		}
		for _, l := range low {
			lb, err := hex.DecodeString(l.Name())
			if sh := (shard{hb[0], 0}); err == nil && len(lb) == 1 && l.IsDir() {
				sh[1] = lb[0]
				if sh.String() == h.Name()+"/"+l.Name() { // lower case
					out = append(out, sh)
				}
			}
		}
	}
	return out, nil
}

// shardFiles lists the blobs of one shard directory, which may be missing.
func (s *Store) shardFiles(sh shard) ([]catalog.Digest, error) {
	dir := s.path("blobs", sh.String())
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var out []catalog.Digest
	for _, e := range entries {
		d, err := catalog.ParseDigest(e.Name())
		if err != nil || d.String() != e.Name() || shardOf(d) != sh {
			s.log.Warn("unrecognized file in the blob store", "path", dir, "name", e.Name())
			continue
		}
		out = append(out, d)
	}
	return out, nil
}
