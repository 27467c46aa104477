// Package filekeys finds the keys that a debugger would request for an uploaded file, such as a crash dump. A dump contains
// the memory of a process, which may include passwords. So the node deletes the file as soon as it has read the keys. If the
// node crashes before, it deletes the file at its next start.
package filekeys

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"syscall"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/blobstore"
	"symkeep/internal/catalog"
	"symkeep/internal/spool"
	"symkeep/internal/subject"
	"symkeep/symhttp"
)

const (
	maxFiles = 2                // files that are received or read at the same time
	waitTime = 45 * time.Second // how long a request waits for its turn; proxies drop connections that are silent for a minute
)

// A Config has the parts of the node that a Reader needs.
type Config struct {
	Store  *blobstore.Store // files are received into its directory for temporary files
	Logger *slog.Logger
	// Read reads the keys of a file at path. name is the name that the file had on the user's machine. The error wraps
	// catalog.ErrInvalid if the file has no keys.
	Read func(ctx context.Context, path string, size int64, name string) (subject.Subject, error)
}

// A Reader receives files and reads their keys. It is safe for concurrent use.
type Reader struct {
	cfg   Config
	slots chan struct{}
}

// New returns a Reader.
func New(cfg Config) *Reader { return &Reader{cfg: cfg, slots: make(chan struct{}, maxFiles)} }

// FileKeys receives a file and returns its keys. It deletes the file before it returns.
func (r *Reader) FileKeys(ctx context.Context, f symhttp.UploadedFile, body io.Reader) (subject.Subject, error) {
	wait, cancel := context.WithTimeout(ctx, waitTime)
	defer cancel()
	select {
	case r.slots <- struct{}{}:
		defer func() { <-r.slots }()
	case <-wait.Done():
		return subject.Subject{}, fmt.Errorf("%s: this node is reading %d other files: try another node, or try again later: %w", f.Name, maxFiles, catalog.ErrUnavailable)
	}
	release, err := r.cfg.Store.Reserve(max(0, f.Size)) // refuse a large file before it is sent
	if err != nil {
		return subject.Subject{}, err
	}
	release()
	dir := spool.New(filepath.Join(r.cfg.Store.Dir(), "tmp"), r.cfg.Store.Reserve)
	s, err := r.read(ctx, dir, f, body)
	if cerr := dir.Close(); cerr != nil {
		r.cfg.Logger.Error("uploaded file not removed", "err", cerr)
	}
	return s, err
}

func (r *Reader) read(ctx context.Context, dir *spool.Dir, f symhttp.UploadedFile, body io.Reader) (subject.Subject, error) {
	path, size, err := dir.Keep(io.LimitReader(body, api.MaxFindFile+1))
	if err != nil {
		switch {
		case errors.Is(err, syscall.ENOSPC):
			err = fmt.Errorf("%v: %w", err, catalog.ErrFull)
		case !errors.Is(err, catalog.ErrFull): // the client has disconnected
			err = fmt.Errorf("%v: %w", err, catalog.ErrUnavailable)
		}
		return subject.Subject{}, fmt.Errorf("%s: %w", f.Name, err)
	}
	if size > api.MaxFindFile {
		return subject.Subject{}, fmt.Errorf("%s: more than %d bytes: `symkeep find FILE` reads it on your machine: %w", f.Name, api.MaxFindFile, catalog.ErrInvalid)
	}
	return r.cfg.Read(ctx, path, size, f.Name)
}
