package sentry

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/files/container"
	"symkeep/internal/files/sourcebundle"
)

// onlyForSentry are the beginnings of files that the client sends beside debug files, and that no debugger requests: the line
// mappings of IL2CPP, and the property lists and symbol maps of Apple's bitcode. They would fail the package.
var onlyForSentry = []string{`{"`, "<?xml", "BCSymbolMap Version"}

// addFile adds a file to a draft, or the source files in it if it is a source bundle. It reports false for a file that it skips.
func addFile(ctx context.Context, d upload.Draft, f file, chunks upload.Chunks) (added bool, err error) {
	joined := &joinedChunks{open: func(sum upload.SHA1) (io.ReadCloser, error) { return chunks.Open(ctx, sum) }, left: f.Chunks}
	defer joined.close()
	r := bufio.NewReader(verify(joined, f.Sum))
	head, err := r.Peek(32)
	begins := func(prefix string) bool { return strings.HasPrefix(string(head), prefix) }
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return false, fmt.Errorf("file %q: %w", f.Name, err)
	case slices.ContainsFunc(onlyForSentry, begins):
		return false, nil
	case !begins(sourcebundle.Magic):
		return true, d.Add(ctx, f.Name, r)
	}
	if err := addSources(ctx, d, f.Name, r); err != nil {
		return false, fmt.Errorf("source bundle of %q: %w", f.Name, err)
	}
	return true, nil
}

func addSources(ctx context.Context, d upload.Draft, name string, r io.Reader) error {
	bundle, err := d.Keep(ctx, r)
	if err != nil {
		return err
	}
	err = sourcebundle.Walk(ctx, container.Source{ReaderAt: bundle, Size: bundle.Size(), Name: name}, func(source string, text io.Reader) error {
		return d.AddSource(source, bundleReader{text})
	})
	return blameBundle(err)
}

// blameBundle wraps catalog.ErrInvalid if a bundle is damaged.
func blameBundle(err error) error {
	if container.Faulty(err) {
		return fmt.Errorf("%v: %w", err, catalog.ErrInvalid)
	}
	return err
}

// A bundleReader applies blameBundle to read errors. Otherwise a draft would take them for a broken connection.
type bundleReader struct{ io.Reader }

// Read implements io.Reader.
func (r bundleReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	return n, blameBundle(err)
}

// joinedChunks reads chunks one after the other. Only one of them is open at a time.
type joinedChunks struct {
	open    func(upload.SHA1) (io.ReadCloser, error)
	left    []upload.SHA1
	current io.ReadCloser
}

// Read implements io.Reader. Errors wrap catalog.ErrUnavailable.
func (j *joinedChunks) Read(p []byte) (n int, err error) {
	for n == 0 && len(p) > 0 {
		if len(j.left) == 0 {
			return 0, io.EOF
		}
		if j.current == nil {
			if j.current, err = j.open(j.left[0]); err != nil {
				return 0, err
			}
		}
		switch n, err = j.current.Read(p); {
		case err == io.EOF: //nolint:errorlint // a wrapped io.EOF means that the connection ended early
			j.close()
			j.left = j.left[1:]
		case err != nil:
			return n, fmt.Errorf("chunk %s: %v: %w", j.left[0], err, catalog.ErrUnavailable)
		}
	}
	return n, nil
}

func (j *joinedChunks) close() {
	if j.current != nil {
		j.current.Close()
		j.current = nil
	}
}
