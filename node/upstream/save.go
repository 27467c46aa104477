package upstream

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"symkeep/internal/catalog"
	"symkeep/node/child"
)

const (
	maxFile     = 16 << 30 // bytes, unpacked
	maxRatio    = 10       // of a file and its packed form; a larger file would not fit into the cache
	checkEvery  = 8 << 20  // bytes of a download between two checks of the disk
	largeFile   = 32 << 20 // bytes
	smallChecks = 4
	largeChecks = 2
)

// fetch downloads, verifies and caches a file. It returns the number of downloaded bytes, also with an error.
func (s *Service) fetch(a *attempt) (size int64, err error) {
	dir := filepath.Join(s.cfg.Store.Dir(), "tmp", "upstream-"+rand.Text())
	defer os.RemoveAll(dir)
	job := child.Fetched{Key: a.search.key, Path: filepath.Join(dir, "answer"), Packed: filepath.Join(dir, "packed")}
	if job.Size, err = s.download(a, job.Path); err != nil {
		return job.Size, err
	}
	checks := s.small
	if job.Size >= largeFile {
		checks = s.large
	}
	release, err := acquire(a.server.ctx, checks)
	if err != nil {
		return job.Size, err
	}
	defer release()
	job.MaxBytes = min(s.maxFileBytes(), (s.freeBytes()+s.cache.Bytes())/2) // the packed file needs space, too
	if err = s.cfg.Child.PackFetched(a.server.ctx, job); err == nil {
		err = s.cache.add(a.server.folder, a.search.file, job.Packed)
	}
	return job.Size, err
}

// save writes a download to a file. announced is its size, or -1. Older files leave the cache if the disk needs the space.
func (s *Service) save(r io.Reader, announced int64, path string) (size int64, err error) {
	if err := s.checkSize(announced); err != nil {
		return 0, err
	}
	if err := os.Mkdir(filepath.Dir(path), 0o700); err != nil {
		return 0, err
	}
	f, err := os.Create(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	for {
		s.cache.Shrink(-s.freeBytes())
		if room := s.freeBytes() + s.cache.Bytes(); room < max(announced-size, 1) {
			return size, s.fullError()
		}
		n, err := io.Copy(f, io.LimitReader(r, checkEvery))
		size += n
		if err = cmp.Or(err, s.checkSize(size)); err != nil {
			return size, err
		}
		if n < checkEvery {
			return size, f.Close()
		}
	}
}

func (s *Service) maxFileBytes() int64 { return min(maxFile, maxRatio*min(maxFile, s.cfg.CacheBytes)) }

func (s *Service) checkSize(size int64) error {
	if limit := s.maxFileBytes(); size > limit {
		return fmt.Errorf("the file has %d bytes or more, and with --upstream-cache-bytes %d a node accepts %d", size, s.cfg.CacheBytes, limit)
	}
	return nil
}

// checkRoom returns an error that wraps catalog.ErrFull if this node cannot cache any file.
func (s *Service) checkRoom() error {
	if s.cfg.CacheBytes == 0 {
		return fmt.Errorf("node %s runs with --upstream-cache-bytes 0: %w", s.name(), catalog.ErrFull)
	}
	if s.freeBytes()+s.cache.Bytes() <= 0 {
		return s.fullError()
	}
	return nil
}

func (s *Service) fullError() error {
	return fmt.Errorf("the disk of node %s is too full for files from upstreams: free or add disk space: %w", s.name(), catalog.ErrFull)
}

func (s *Service) name() string { return s.cfg.Members.NameOf(s.cfg.Self) }
