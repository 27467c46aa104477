package child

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
	"symkeep/internal/upload"
)

const (
	maxUploads = 2                // files that are received or read at the same time
	uploadWait = 45 * time.Second // how long a request waits for its turn; proxies drop connections that are silent for a minute
)

// A KeyReader finds the keys that a debugger would request for an uploaded file, such as a crash dump. It is safe for
// concurrent use.
//
// A dump contains the memory of a process, which may include passwords. So the node deletes the file as soon as it has read the
// keys. If the node crashes before, it deletes the file at its next start.
type KeyReader struct {
	runner Runner
	store  *blobstore.Store
	log    *slog.Logger
	slots  chan struct{}
}

// NewKeyReader returns a KeyReader that receives files into the directory for temporary files of store.
func NewKeyReader(runner Runner, store *blobstore.Store, log *slog.Logger) *KeyReader {
	return &KeyReader{runner: runner, store: store, log: log, slots: make(chan struct{}, maxUploads)}
}

// FileKeys receives a file and returns its keys. It deletes the file before it returns. The error wraps catalog.ErrInvalid
// if the file has no keys, or if the child process crashes.
func (r *KeyReader) FileKeys(ctx context.Context, f upload.File, body io.Reader) (subject.Subject, error) {
	wait, cancel := context.WithTimeout(ctx, uploadWait)
	defer cancel()
	select {
	case r.slots <- struct{}{}:
		defer func() { <-r.slots }()
	case <-wait.Done():
		return subject.Subject{}, fmt.Errorf("%s: this node is reading %d other files: try another node, or try again later: %w", f.Name, maxUploads, catalog.ErrUnavailable)
	}
	release, err := r.store.Reserve(max(0, f.Size)) // refuse a large file before it is sent
	if err != nil {
		return subject.Subject{}, err
	}
	release()
	dir := spool.New(filepath.Join(r.store.Dir(), "tmp"), r.store.Reserve)
	s, err := r.read(ctx, dir, f, body)
	if cerr := dir.Close(); cerr != nil {
		r.log.Error("uploaded file not removed", "err", cerr)
	}
	return s, err
}

func (r *KeyReader) read(ctx context.Context, dir *spool.Dir, f upload.File, body io.Reader) (subject.Subject, error) {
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
	s, err := r.runner.readKeys(ctx, keysRequest{Path: path, Size: size, Name: f.Name})
	if errors.Is(err, ErrDied) {
		r.log.Warn("uploaded file not read", "file", f.Name, "bytes", size, "err", err)
		return subject.Subject{}, fmt.Errorf("%s: the server cannot read it: `symkeep find FILE` reads it on your machine: %w", f.Name, catalog.ErrInvalid)
	}
	return s, err
}
