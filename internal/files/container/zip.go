package container

import (
	"archive/zip"
	"bufio"
	"bytes"
	"compress/bzip2"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/therootcompany/xz"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symfile"
)

// zipDirectory bounds the directory of a zip, which is held in memory as a few
// times its size.
const zipDirectory = 32 << 20

// Methods of compression beyond those of the standard library (APPNOTE.TXT,
// section 4.4.5).
const (
	zipBzip2 = 12
	zipZstd  = 93
	zipXZ    = 95
)

func (w *walk) zip() error {
	if size := w.zipDirectorySize(); size > zipDirectory && size < w.size {
		return &LimitError{"bytes in the zip directory", zipDirectory, size}
	}
	in := &bounded{in: w.in, left: zipDirectory}
	z, err := zip.NewReader(in, w.size)
	if err != nil {
		return w.fault("%s: zip: %v", w.name, err)
	}
	in.left = -1
	z.RegisterDecompressor(zipZstd, zstd.ZipDecompressor(zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(zstdWindow)))
	z.RegisterDecompressor(zipBzip2, func(r io.Reader) io.ReadCloser { return io.NopCloser(bzip2.NewReader(r)) })
	z.RegisterDecompressor(zipXZ, func(r io.Reader) io.ReadCloser { return io.NopCloser(&lazyXZ{r: r}) })
	uris := isPackage(w.name, z.File)
	for _, f := range z.File {
		if !f.Mode().IsRegular() || strings.HasSuffix(f.Name, "/") {
			continue
		}
		// Some writers of Windows separate folders by backslashes, against the
		// specification (section 4.4.17.1); no symbol file has one in its name.
		name := strings.ReplaceAll(zipName(f), `\`, "/")
		if uris {
			name = unescapeName(name)
		}
		if err := w.zipMember(f, name); err != nil {
			return err
		}
	}
	return nil
}

// zipDirectorySize returns the size of the directory as the end of the zip declares it, or 0 (APPNOTE.TXT, sections 4.3.14 to
// 4.3.16). Reading a directory up to the limit would take 200 MB.
func (w *walk) zipDirectorySize() int64 {
	const end, locator, record, maxComment = 22, 20, 56, 1 << 16
	le := binary.LittleEndian
	tail := make([]byte, min(w.size, locator+end+maxComment))
	n, _ := w.in.ReadAt(tail, w.size-int64(len(tail)))
	at := bytes.LastIndex(tail[:n], []byte("PK\x05\x06"))
	if at < locator || at+end > n {
		return 0
	}
	if l := tail[at-locator:]; bytes.HasPrefix(l, []byte("PK\x06\x07")) {
		b, err := symfile.Read(w.in, w.size, int64(le.Uint64(l[8:])), record, "end of the zip64 directory", ErrDamaged)
		if err != nil || !bytes.HasPrefix(b, []byte("PK\x06\x06")) {
			return 0
		}
		return int64(le.Uint64(b[40:]))
	}
	return int64(le.Uint32(tail[at+12:]))
}

func (w *walk) zipMember(f *zip.File, name string) error {
	const encrypted = 1
	if f.UncompressedSize64 > 1<<62 {
		return damaged("%s: zip: member %q: invalid size %d", w.name, name, f.UncompressedSize64)
	}
	if w.modified = f.Modified; f.Modified.Location() == time.UTC { // archive/zip reports a local time of an unknown zone in this way
		w.modified = time.Time{}
	}
	var opened io.ReadCloser
	defer func() {
		if opened != nil {
			opened.Close()
		}
	}()
	return w.member(name, int64(f.UncompressedSize64), &lateReader{open: func() (io.Reader, error) {
		if f.Flags&encrypted != 0 {
			return nil, errmsg.New(ErrUnsupported, remedy.Say("recreate the archive without a password"), "%s: zip: member %q is encrypted", w.name, name)
		}
		var err error
		opened, err = f.Open()
		switch {
		case errors.Is(err, zip.ErrAlgorithm):
			return nil, errmsg.New(ErrUnsupported, remedy.Say("recreate the archive with deflate"), "%s: zip: member %q uses the unsupported compression method %d", w.name, name, f.Method)
		case err != nil:
			return nil, w.fault("%s: zip: member %q: %v", w.name, name, err)
		}
		return bufio.NewReaderSize(opened, 32<<10), nil
	}})
}

// A lateReader opens what it reads with the first Read: a member that nobody reads fails nothing.
type lateReader struct {
	open func() (io.Reader, error)
	r    io.Reader
	err  error
}

// Read implements io.Reader.
func (l *lateReader) Read(p []byte) (int, error) {
	if l.r == nil && l.err == nil {
		l.r, l.err = l.open()
	}
	if l.err != nil {
		return 0, l.err
	}
	return l.r.Read(p)
}

// bounded refuses to read more than so many bytes. Without it a directory of
// millions of entries would be taken into memory before the first is seen.
type bounded struct {
	in   *input
	left int64 // -1 for no bound
}

// ReadAt implements io.ReaderAt.
func (b *bounded) ReadAt(p []byte, off int64) (int, error) {
	if b.left >= 0 {
		if b.left -= int64(len(p)); b.left < 0 {
			b.left = 0
			return 0, &LimitError{"bytes in the zip directory", zipDirectory, zipDirectory + 1}
		}
	}
	return b.in.ReadAt(p, off)
}

// lazyXZ begins to decode when it is read: only then can it return an error.
type lazyXZ struct {
	r io.Reader
	z *xz.Reader
}

func (l *lazyXZ) Read(p []byte) (n int, err error) {
	if l.z == nil {
		if l.z, err = xz.NewReader(l.r, xzWindow); err != nil {
			return 0, xzError(err)
		}
	}
	n, err = l.z.Read(p)
	return n, xzError(err)
}
