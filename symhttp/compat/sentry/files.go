package sentry

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/extract"
	"symkeep/internal/files/sourcebundle"
)

// onlyForSentry are the beginnings of files that the client sends beside debug files, and that no debugger requests: the line
// mappings of IL2CPP, and the property lists and symbol maps of Apple's bitcode. They may have the name of a debug file.
var onlyForSentry = []string{`{"`, "<?xml", "BCSymbolMap Version"}

// sniffBytes is how much of a file decides whether it is skipped.
const sniffBytes = 64 << 10

// fill adds the files of the list and their companions to a draft, and the source files in its bundles.
func (h handler) fill(ctx context.Context, a *assembly, d upload.Draft, chunks upload.Chunks) error {
	sources := bundles{draft: d, paths: map[string]bool{}}
	added := map[string]bool{} // debug ids
	for _, f := range slices.Concat(a.files, a.companions().arrived(chunks)) {
		err := readFile(ctx, f, chunks, func(head []byte, r io.Reader) error {
			switch {
			case bytes.HasPrefix(head, []byte(sourcebundle.Magic)):
				useful, err := sources.receive(ctx, f, r)
				a.skipped[f.Sum] = !useful
				return err
			case useless(f.Name, head):
				a.skipped[f.Sum] = true
				return nil
			}
			added[f.DebugID] = true
			return d.Add(ctx, f.Name, r)
		})
		if err != nil {
			return err
		}
	}
	if err := h.addDwzFiles(ctx, a, d); err != nil {
		return err
	}
	if err := sources.addSources(ctx); err != nil {
		return err
	}
	return sources.addDebugFiles(ctx, a.about.Product, added)
}

// readFile calls read with the first bytes of a file, and with the whole file.
func readFile(ctx context.Context, f file, chunks upload.Chunks, read func(head []byte, r io.Reader) error) error {
	joined := &joinedChunks{open: func(sum upload.SHA1) (io.ReadCloser, error) { return chunks.Open(ctx, sum) }, left: f.Chunks}
	defer joined.close()
	r := bufio.NewReaderSize(verify(joined, f.Sum), sniffBytes)
	head, err := r.Peek(sniffBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("file %q: %w", f.Name, err)
	}
	return read(head, r)
}

// useless reports whether a file is only for Sentry, or `symkeep push` would skip it in an archive, as it skips a ProGuard mapping.
func useless(name string, head []byte) bool {
	return extract.Useless(name, head) || slices.ContainsFunc(onlyForSentry, func(prefix string) bool { return bytes.HasPrefix(head, []byte(prefix)) })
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
			return n, errmsg.Errorf(catalog.ErrUnavailable, "chunk %s: %v", j.left[0], err)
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
