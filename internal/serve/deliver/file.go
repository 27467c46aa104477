package deliver

import (
	"errors"
	"io"
	"io/fs"
	"net"
	"os"
	"syscall"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/sys/durable"
)

// A checkedFile is a file whose bytes have been verified. The server sends them without another check as long
// as the file does not change.
type checkedFile struct {
	digest catalog.Digest // of the blob
	path   string
	info   os.FileInfo // at the time of the check
	cached bool        // the file is in the cache
	head   []byte      // replaces the first skip bytes of the file
	skip   int64
}

// errChanged means that a file has been changed, replaced or removed since it was verified.
var errChanged = errors.New("the file has changed since it was verified")

func (f *checkedFile) open() (*os.File, error) {
	file, err := durable.Open(f.path)
	if err != nil {
		return nil, errChanged
	}
	if info, err := file.Stat(); err != nil || !blobstore.SameFile(f.info, info) {
		file.Close()
		return nil, errChanged
	}
	return file, nil
}

// sendFile returns a function that makes bodies from a file.
func (st *Store) sendFile(f *checkedFile) bodyFunc {
	return func(_ time.Time, part Span, conn net.Conn) (*Body, error) {
		file, err := f.open()
		if err != nil {
			st.answers.drop(f.digest)
			return nil, err
		}
		var first []byte
		if head := int64(len(f.head)); part.Off < head {
			first = f.head[part.Off:min(part.End(), head)]
		}
		if _, err := file.Seek(f.skip+max(part.Off-int64(len(f.head)), 0), io.SeekStart); err != nil {
			file.Close()
			return nil, err
		}
		b := st.cfg.NewFileBody(io.LimitReader(file, part.N-int64(len(first))), part.N, conn, func() { file.Close() })
		b.first = first
		b.failed = func(err error) { st.reportFile(f, err) }
		return b, nil
	}
}

// reportFile handles an error while a file was sent. If the file is the cause, the next answer comes from
// another file.
func (st *Store) reportFile(f *checkedFile, err error) {
	if !f.cached {
		st.suspect(f.digest, err)
	} else if isFileError(err) {
		_ = durable.Remove(f.path) // the cache creates it again when it is needed
		st.answers.drop(f.digest)
	}
}

// isFileError reports whether the bytes of a file could not be read.
func isFileError(err error) bool {
	var disk *fs.PathError
	return errors.As(err, &disk) || errors.Is(err, syscall.EIO) || errors.Is(err, errShortBody)
}
