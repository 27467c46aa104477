package backup

import (
	"bufio"
	"errors"
	"io"
	"io/fs"

	"github.com/klauspost/compress/zstd"

	"symkeep/internal/errmsg"
)

const (
	zstdMagic = "\x28\xb5\x2f\xfd"
	maxWindow = 128 << 20 // the default limit of the program zstd
)

// uncompressed returns the bytes of a backup file. The file may be compressed with zstd, as the backups in a bucket are.
func uncompressed(r io.Reader) (*bufio.Reader, error) {
	in := bufio.NewReaderSize(r, 256<<10)
	begin, err := in.Peek(len(zstdMagic))
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if string(begin) != zstdMagic {
		return in, nil
	}
	d, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow)) // starts no goroutine, so it needs no Close
	return bufio.NewReader(zstdReader{d}), err
}

// A zstdReader makes errors about the compressed bytes wrap ErrUnusable.
type zstdReader struct{ decoder *zstd.Decoder }

// Read implements io.Reader.
func (z zstdReader) Read(p []byte) (int, error) {
	n, err := z.decoder.Read(p)
	if err != nil && !errors.Is(err, io.EOF) && !errors.As(err, new(*fs.PathError)) {
		err = errmsg.Errorf(ErrUnusable, "backup: zstd: %v: the file is truncated or corrupt", err)
	}
	return n, err
}
