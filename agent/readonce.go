package agent

import (
	"bytes"
	"io"
	"maps"
	"slices"
	"sync"

	"symkeep/internal/catalog"
	"symkeep/internal/validate"
)

// Limits of the bytes that stay in memory, so that a push does not read them again. Build folders are often on a file server.
const (
	maxRecorded = 256 << 10 // of the headers of one file
	maxCached   = 16 << 20  // of the new files of a push
)

// A recorder remembers the bytes that were read to identify a file. It is for one goroutine.
type recorder struct {
	file  io.ReaderAt
	reads map[int64][]byte // by offset
	size  int
}

// ReadAt implements io.ReaderAt.
func (r *recorder) ReadAt(p []byte, off int64) (int, error) {
	n, err := r.file.ReadAt(p, off)
	if r.size+n <= maxRecorded && n > len(r.reads[off]) {
		r.reads[off], r.size = bytes.Clone(p[:n]), r.size+n
	}
	return n, err
}

// whole returns the first size bytes of the file. It reads only those that it has not recorded.
func (r *recorder) whole(size int64) io.Reader {
	var pieces []io.Reader
	var pos int64
	for _, off := range slices.Sorted(maps.Keys(r.reads)) {
		if off > pos {
			pieces, pos = append(pieces, io.NewSectionReader(r.file, pos, off-pos)), off
		}
		if end := off + int64(len(r.reads[off])); end > pos {
			pieces, pos = append(pieces, bytes.NewReader(r.reads[off][pos-off:])), end
		}
	}
	return io.LimitReader(io.MultiReader(append(pieces, io.NewSectionReader(r.file, pos, max(size-pos, 0)))...), size)
}

// cacheNew lets the check and the upload of the smallest new files share one read.
func (p *push) cacheNew(lacking []catalog.Digest) {
	files, _ := p.sources(lacking) // the upload reports the error
	var total int64
	for _, f := range slices.Backward(files) {
		if total += f.Size; total > maxCached {
			return
		}
		f.cached = sync.OnceValues(func() ([]byte, error) {
			file, err := f.open()
			if err != nil {
				return nil, err
			}
			defer file.Close()
			content := make([]byte, f.Size)
			_, err = io.ReadFull(file, content)
			return content, err
		})
	}
}

// content opens the cached bytes of f, or else the file.
func (f *File) content() (validate.ReaderAtCloser, error) {
	if f.cached != nil {
		if content, err := f.cached(); err == nil {
			return kept{bytes.NewReader(content)}, nil
		}
	}
	return f.open()
}
