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

// A push caches some file content to avoid reading it twice, because build directories are often on a file server.
const (
	maxRecorded = 256 << 10 // header bytes per file
	maxCached   = 16 << 20  // bytes of new files per push
)

// A recorder remembers the bytes that were read to identify a file. It is not safe for concurrent use.
type recorder struct {
	file  io.ReaderAt
	reads map[int64][]byte // by offset
	size  int
}

// ReadAt implements io.ReaderAt.
func (r *recorder) ReadAt(p []byte, off int64) (int, error) {
	n, err := r.file.ReadAt(p, off)
	if r.size+n <= maxRecorded && n > len(r.reads[off]) {
		r.reads[off] = bytes.Clone(p[:n])
		r.size += n
	}
	return n, err
}

// whole returns the first size bytes of the file. It reads only those that it has not recorded.
func (r *recorder) whole(size int64) io.Reader {
	var pieces []io.Reader
	var pos int64
	for _, off := range slices.Sorted(maps.Keys(r.reads)) {
		if off > pos {
			pieces = append(pieces, io.NewSectionReader(r.file, pos, off-pos))
			pos = off
		}
		if end := off + int64(len(r.reads[off])); end > pos {
			pieces = append(pieces, bytes.NewReader(r.reads[off][pos-off:]))
			pos = end
		}
	}
	pieces = append(pieces, io.NewSectionReader(r.file, pos, max(size-pos, 0)))
	return io.LimitReader(io.MultiReader(pieces...), size)
}

// cacheNew enables caching for the smallest new files, so that the local check and the upload read them only once.
func (p *push) cacheNew(lacking []catalog.Digest) {
	files, _ := p.sources(lacking) // the upload reports the error
	var total int64
	for _, f := range slices.Backward(files) {
		total += f.Size
		if total > maxCached {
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

// content returns the cached content of f, or opens the file if there is none.
func (f *File) content() (validate.ReaderAtCloser, error) {
	if f.cached != nil {
		content, err := f.cached()
		if err == nil {
			return kept{bytes.NewReader(content)}, nil
		}
	}
	return f.open()
}
