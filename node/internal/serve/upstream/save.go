package upstream

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/upstream"
	"symkeep/node/internal/child"
)

const (
	maxFile     = 16 << 30 // bytes, unpacked
	maxRatio    = 10       // of a file and its packed form; a larger file would not fit into the cache
	largeFile   = 32 << 20 // bytes
	smallChecks = 4
	largeChecks = 2
)

// fetch downloads, verifies and caches a file. It returns the number of downloaded bytes, also with an error.
func (s *Service) fetch(a *attempt) (size int64, err error) {
	dir := filepath.Join(s.cfg.Store.Dir(), "tmp", "upstream-"+rand.Text())
	defer os.RemoveAll(dir)
	job := child.Fetched{Key: a.search.key, Path: filepath.Join(dir, "answer"), Packed: filepath.Join(dir, "packed")}
	if job.Size, err = s.downloadWithRetry(a, job.Path); err != nil {
		return job.Size, err
	}
	release, err := acquire(a.server.ctx, s.childSlots(job.Size))
	if err != nil {
		return job.Size, err
	}
	defer release()
	rating, err := s.pack(a.server.ctx, job)
	if err != nil {
		return job.Size, err
	}
	header, _, err := inspect(job.Packed)
	if err != nil {
		return job.Size, err
	}
	if s.isPurged(a.server, header.RawSHA256) {
		return job.Size, errPurged
	}
	return job.Size, s.cacheIfBest(a, job.Packed, header.RawSHA256, rating)
}

// childSlots returns the semaphore for child processes that read a file of some size.
func (s *Service) childSlots(size int64) chan struct{} {
	if size >= largeFile {
		return s.large
	}
	return s.small
}

// pack runs a job within the free space. Nobody knows the unpacked size of a compressed answer, so it cannot be reserved. Instead, each
// child that may run gets an equal part of the last free bytes.
func (s *Service) pack(ctx context.Context, job child.Fetched) (upstream.Rating, error) {
	free, err := s.reserve(job.Size)
	if err != nil {
		return upstream.Rating{}, err
	}
	defer free()
	sp, err := s.cfg.Store.Space()
	if err != nil {
		return upstream.Rating{}, err
	}
	ample, scarce := (s.cache.Bytes()-sp.Excess(blobstore.ForCache))/2, -sp.Excess(blobstore.ForAnswer)/(smallChecks+largeChecks)
	job.MaxBytes = min(s.maxFileBytes(), max(ample, scarce, 1))
	rating, err := s.cfg.Child.PackAndRate(ctx, job)
	if err != nil && job.MaxBytes == scarce {
		return rating, fmt.Errorf("%w (the disk on node %s is nearly full and only has room for %d uncompressed bytes)", err, s.name(), scarce)
	}
	return rating, err
}

// save writes a download to a file. announced is its size, or -1. Older files leave the cache if the disk needs the space.
func (s *Service) save(r io.Reader, announced int64, path string) (size int64, err error) {
	if err := s.checkSize(announced); err != nil {
		return 0, err
	}
	free, err := s.reserve(max(0, announced)) // refuse a large file before it is sent
	if err != nil {
		return 0, err
	}
	free()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return 0, err
	}
	f, err := os.Create(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	if size, err = io.Copy(reservingWriter{s, f}, io.LimitReader(r, s.maxFileBytes()+1)); err != nil {
		return size, err
	}
	if err := s.checkSize(size); err != nil {
		return size, err
	}
	return size, f.Close()
}

// A reservingWriter reserves the space for each write. So many downloads together cannot fill the disk, and a slow one blocks no space.
type reservingWriter struct {
	s    *Service
	file *os.File
}

// Write implements io.Writer.
func (w reservingWriter) Write(p []byte) (int, error) {
	free, err := w.s.reserve(int64(len(p)))
	if err != nil {
		return 0, err
	}
	defer free()
	return w.file.Write(p)
}

func (s *Service) maxFileBytes() int64 { return min(maxFile, maxRatio*min(maxFile, s.cfg.CacheBytes)) }

func (s *Service) checkSize(size int64) error {
	if limit := s.maxFileBytes(); size > limit {
		return fmt.Errorf("the file is at least %d bytes, but --upstream-cache-bytes %d limits files to %d bytes", size, s.cfg.CacheBytes, limit)
	}
	return nil
}

// checkRoom returns an error that wraps catalog.ErrFull if this node cannot cache any file.
func (s *Service) checkRoom() error {
	if s.cfg.CacheBytes == 0 {
		return errmsg.Errorf(catalog.ErrFull, "node %s runs with --upstream-cache-bytes 0", s.name())
	}
	return s.withNode(s.cfg.Store.AnswerError())
}

// reserve promises disk space until free is called. The error wraps catalog.ErrFull if there is none.
func (s *Service) reserve(n int64) (free func(), err error) {
	free, err = s.cfg.Store.ReserveForAnswer(n)
	return free, s.withNode(err)
}

// withNode adds the name of this node to an error, because the client may have asked another node.
func (s *Service) withNode(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("node %s: %w", s.name(), err)
}

func (s *Service) name() string { return s.cfg.Members.NameOf(s.cfg.Self) }
