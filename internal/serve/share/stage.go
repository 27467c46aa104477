package share

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
	"symkeep/internal/sys/durable"
)

var (
	// errNoReplica says that the node has removed its replica since the task was queued.
	errNoReplica = errors.New("the node no longer stores the blob")

	errDownload = errors.New("cannot download the file")
)

// A worker runs one task in its own goroutine. It touches nothing in the share but the task's temporary file.
type worker struct {
	tree  *tree
	blobs Blobs
	task  *task
}

// stage writes the task's temporary file, and reports whether it is uncompressed.
func (w worker) stage(ctx context.Context) (plain bool, err error) {
	d := w.task.digest
	if w.task.origin != fromReplica {
		downloaded, release, err := w.blobs.Download(ctx, d, func() { w.task.active.Store(true) })
		if err != nil {
			return false, fmt.Errorf("%w: %w", errDownload, err)
		}
		defer release()
		if !w.tree.form.needsPlain(w.task.name) { // the share may link to it
			if err := durable.Sync(downloaded); err != nil {
				return false, err
			}
		}
		return w.stageFrom(ctx, downloaded)
	}
	plain, err = w.stageFrom(ctx, w.blobs.Path(d))
	if errors.Is(err, cab.ErrCorrupt) || errors.Is(err, cab.ErrFormat) {
		w.blobs.Suspect(d, err)
	}
	return plain, err
}

func (w worker) stageFrom(ctx context.Context, blobPath string) (plain bool, err error) {
	b, err := openBlob(blobPath, w.task.digest)
	if errors.Is(err, fs.ErrNotExist) && w.task.origin == fromReplica {
		return false, errNoReplica
	}
	if err != nil {
		return false, err
	}
	defer b.file.Close()
	if !w.tree.form.needsPlain(w.task.name) {
		if err := w.stageCabinet(ctx, b); !errors.Is(err, cab.ErrNoCabinet) {
			return false, err
		}
	}
	content := b.Range(0, b.Info().RawSize)
	defer content.Close()
	return true, w.write(ctx, content)
}

// stageCabinet links to a blob if its member has the right name, and otherwise copies it with another header.
func (w worker) stageCabinet(ctx context.Context, b blob) error {
	if fits(b.Info(), w.task.name) {
		if err := w.tree.link(b.file.Name(), w.task.tmp); !errors.Is(err, tooManyLinks) {
			return err
		}
	}
	content, _, err := b.Cabinet(w.task.name)
	if err != nil {
		return err
	}
	defer content.Close()
	return w.write(ctx, content)
}

// write creates the temporary file and syncs it.
func (w worker) write(ctx context.Context, content io.Reader) error {
	dst, err := w.tree.root.OpenFile(w.task.tmp, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return withoutPath(err)
	}
	_, err = io.Copy(dst, readerFunc(func(p []byte) (int, error) {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		n, err := content.Read(p)
		w.task.written.Add(int64(n))
		w.task.active.Store(true)
		return n, err
	}))
	if err == nil {
		err = dst.Sync()
	}
	if closeErr := dst.Close(); err == nil {
		err = closeErr
	}
	return withoutPath(err)
}

// withoutPath removes the random name of a temporary file from an error, so that the alarm's text stays the same after a retry.
func withoutPath(err error) error {
	var pathErr *fs.PathError
	var linkErr *os.LinkError
	switch {
	case errors.Is(err, errOutdated) || errors.Is(err, errDownload): // keep what they add
	case errors.As(err, &pathErr) && isTmp(filepath.Base(pathErr.Path)):
		return fmt.Errorf("%s in %s: %w", pathErr.Op, tmpName, pathErr.Err)
	case errors.As(err, &linkErr):
		return fmt.Errorf("%s: %w", linkErr.Op, linkErr.Err)
	}
	return err
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// A blob is an open file in the format of the blob store.
type blob struct {
	*cab.Reader
	file *os.File
}

func openBlob(path string, d catalog.Digest) (blob, error) {
	f, err := durable.Open(path)
	if err != nil {
		return blob{}, err
	}
	b := blob{file: f}
	st, err := f.Stat()
	if err == nil {
		b.Reader, err = cab.Open(f, st.Size())
	}
	if err == nil && b.Info().RawSHA256 != d {
		err = fmt.Errorf("the file contains blob %s: %w", catalog.Digest(b.Info().RawSHA256), cab.ErrCorrupt)
	}
	if err != nil {
		_ = f.Close()
		return blob{}, err
	}
	return b, nil
}
