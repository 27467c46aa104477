package child

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/extract"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/sys/durable"
)

const (
	maxReaders     = 2                   // children that read files at the same time
	maxUploadBytes = 2 * api.MaxFindFile // of all files on the disk
	uploadWait     = 45 * time.Second    // how long a request waits for its turn; proxies drop connections that are silent for a minute
)

// A KeyReader finds the keys that a debugger would request for an uploaded file, and the stacks of a crash. It is safe for
// concurrent use.
//
// A dump contains the memory of a process, which may include passwords. So the node deletes the file as soon as it has read
// it. If the node crashes before, it deletes the file at its next start.
type KeyReader struct {
	runner Runner
	store  *blobstore.Store
	log    *slog.Logger
	slots  chan struct{}
	onDisk atomic.Int64 // bytes

	archives chan struct{} // their own slots, because the node computes stacks while it unpacks an archive
}

// NewKeyReader returns a KeyReader that receives files into the directory for temporary files of store.
func NewKeyReader(runner Runner, store *blobstore.Store, log *slog.Logger) *KeyReader {
	return &KeyReader{runner: runner, store: store, log: log, slots: make(chan struct{}, maxReaders), archives: make(chan struct{}, maxReaders)}
}

// FileKeys receives a file and returns its keys. It deletes the file before it returns. The error wraps catalog.ErrInvalid
// if the file has no keys, or if the child process crashes.
func (r *KeyReader) FileKeys(ctx context.Context, f upload.File, body io.Reader) (s dumps.Subject, err error) {
	err = r.receive(ctx, f, body, "find", func(k keysRequest) (err error) {
		s, err = r.runner.readKeys(ctx, k)
		return err
	})
	return s, err
}

// receive stores a file while read runs. Errors recommend the command that reads the file on the user's machine.
func (r *KeyReader) receive(ctx context.Context, f upload.File, body io.Reader, command string, read func(keysRequest) error) error {
	return r.keep(f, body, command, func(_ *extract.Dir, k keysRequest) error {
		return r.inSlot(ctx, r.slots, k, command, func() error { return read(k) })
	})
}

// keep stores a file in a temporary directory while use runs.
func (r *KeyReader) keep(f upload.File, body io.Reader, command string, use func(*extract.Dir, keysRequest) error) error {
	counted := &countedBody{body: io.LimitReader(body, api.MaxFindFile+1), all: &r.onDisk}
	defer func() { r.onDisk.Add(-counted.read) }()
	release, err := r.store.ReserveForAnswer(max(0, f.Size)) // refuse a large file before it is sent
	if err != nil {
		return err
	}
	release()
	dir := extract.New(filepath.Join(r.store.Dir(), "tmp"), r.store.ReserveForAnswer)
	defer func() {
		if err := dir.Close(); err != nil {
			r.log.Error("cannot delete uploaded file", "err", err)
		}
	}()
	path, size, err := dir.Keep(counted)
	if err != nil {
		return fmt.Errorf("%s: %w", f.Name, uploadError(err))
	}
	if size > api.MaxFindFile {
		return errmsg.New(catalog.ErrInvalid, remedy.Say("run `symkeep %s FILE` to read it locally", command),
			"%s: the file exceeds the upload limit of %d bytes", f.Name, api.MaxFindFile)
	}
	return use(dir, keysRequest{Path: path, Size: size, Name: f.Name})
}

// inSlot calls read for a stored file as soon as one of slots is free.
func (r *KeyReader) inSlot(ctx context.Context, slots chan struct{}, f keysRequest, command string, read func() error) error {
	wait, cancel := context.WithTimeout(ctx, uploadWait)
	defer cancel()
	select {
	case slots <- struct{}{}: // only now, so that slow clients do not block others
		defer func() { <-slots }()
	case <-wait.Done():
		return errmsg.New(catalog.ErrUnavailable, remedy.Say("try another node, or try again later"),
			"%s: this node is busy reading %d other files", f.Name, maxReaders)
	}
	err := read()
	if errors.Is(err, ErrDied) {
		r.log.Warn("cannot read uploaded file", "file", f.Name, "bytes", f.Size, "err", err)
		return errmsg.New(catalog.ErrInvalid, remedy.Say("run `symkeep %s FILE` to read it locally", command),
			"%s: the server cannot read this file", f.Name)
	}
	return err
}

// A countedBody adds its bytes to those of all uploads, and fails if they exceed maxUploadBytes.
type countedBody struct {
	body io.Reader
	read int64
	all  *atomic.Int64
}

func (b *countedBody) Read(p []byte) (int, error) {
	n, err := b.body.Read(p)
	if b.read += int64(n); b.all.Add(int64(n)) > maxUploadBytes {
		return 0, errmsg.New(nil, remedy.Say("try another node, or try again later"),
			"uploads in progress on this node exceed %d GiB", maxUploadBytes>>30)
	}
	return n, err
}

// uploadError adds the sentinel for an upload that could not be stored.
func uploadError(err error) error {
	switch {
	case durable.IsNoSpace(err):
		return errmsg.Errorf(catalog.ErrFull, "%v", err)
	case errors.Is(err, catalog.ErrFull):
		return err
	}
	return errmsg.Errorf(catalog.ErrUnavailable, "%v", err) // for example, the client has disconnected
}
