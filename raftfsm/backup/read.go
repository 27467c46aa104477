package backup

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/raftfsm"
)

// Verify reads a whole backup file, and compares its hash. If each is not nil, Verify calls it for every blob, in the order of the
// digests. If Verify returns an error, these blobs may be wrong, because the hash is at the end of the file. Errors wrap
// ErrUnusable unless they come from r or each. Verify does not look inside the catalog; Unpack does.
func Verify(r io.Reader, each func(Blob) error) (Info, error) { return read(r, io.Discard, each) }

// read is Verify, and also copies the catalog's database file to db.
func read(r io.Reader, db io.Writer, each func(Blob) error) (Info, error) {
	b, err := newReader(r)
	if err != nil {
		return Info{}, err
	}
	info, err := raftfsm.ReadSnapshotInfo(&b.catalog)
	if err == nil && !info.Same(b.info.Info) {
		err = fmt.Errorf("the catalog belongs to cluster %s at log index %d, but the header says cluster %s at log index %d", info.ClusterID, info.AppliedIndex, b.info.ClusterID, b.info.AppliedIndex)
	}
	if err != nil && !errors.Is(err, ErrUnusable) {
		err = errmsg.Errorf(ErrUnusable, "backup: %w", err)
	}
	if err == nil {
		_, err = io.Copy(db, io.LimitReader(&b.catalog, info.Size))
	}
	if err == nil {
		_, err = io.Copy(io.Discard, &b.catalog)
	}
	b.info.BlobBytes = 0 // the header may lack the sum
	for n := int64(0); n < b.info.Blobs && err == nil; n++ {
		var blob Blob
		if blob, err = b.blob(); err == nil && each != nil {
			err = each(blob)
		}
		b.info.BlobBytes += blob.Packed.Size
	}
	if err == nil {
		err = b.end()
	}
	return b.info, err
}

// Catalog reads the header of a backup file, and returns a reader for the snapshot of the catalog behind it. Call Verify first,
// because Catalog does not compare the hash of the file. Errors wrap ErrUnusable unless they come from r.
func Catalog(r io.Reader) (io.Reader, error) {
	b, err := newReader(r)
	if err != nil {
		return nil, err
	}
	return &b.catalog, nil
}

// ReadHeader reads only the header of a backup file. It also accepts a backup whose feature level this build cannot restore. Errors
// wrap ErrUnusable unless they come from r.
func ReadHeader(r io.Reader) (Info, error) {
	in, err := uncompressed(r)
	if err != nil {
		return Info{}, err
	}
	head := make([]byte, headLen)
	if _, err := io.ReadFull(&reader{in: in, sum: sha256.New()}, head); err != nil {
		return Info{}, err
	}
	info, err := decodeInfo(head)
	if errors.Is(err, raftfsm.ErrVersion) && info.ClusterID != "" {
		return info, nil
	}
	return info, err
}

// ReadFeatureLevel returns the feature level in the header of a backup file.
func ReadFeatureLevel(r io.Reader) (int, error) {
	info, err := ReadHeader(r)
	return info.Feature, err
}

// A reader reads the parts of a backup file in their order, which is the header, the catalog, the blobs and the hash.
type reader struct {
	info    Info
	in      *bufio.Reader
	sum     hash.Hash
	read    int64
	catalog io.LimitedReader
}

func newReader(r io.Reader) (*reader, error) {
	in, err := uncompressed(r)
	if err != nil {
		return nil, err
	}
	b := &reader{in: in, sum: sha256.New()}
	head := make([]byte, headLen)
	if _, err := io.ReadFull(b, head); err != nil {
		return nil, err
	}
	info, err := decodeInfo(head)
	if err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	b.info, b.catalog = info, io.LimitedReader{R: b, N: info.SnapshotSize}
	return b, nil
}

// Read implements io.Reader, and adds the bytes to the hash. If the file ends, it returns an error that wraps ErrUnusable, because
// the caller wants more bytes.
func (b *reader) Read(p []byte) (int, error) {
	n, err := b.in.Read(p)
	b.sum.Write(p[:n])
	b.read += int64(n)
	if err == io.EOF {
		return n, b.errShort()
	}
	return n, err
}

func (b *reader) errShort() error {
	want := int64(headLen)
	if b.info.SnapshotSize > 0 {
		want = b.info.Size()
	}
	return errmsg.New(ErrUnusable, remedy.Say("save it again, or use another backup"),
		"the backup is truncated: it ends after %d bytes, expected %d", b.read, want)
}

func (b *reader) blob() (Blob, error) {
	var row [blobLen]byte
	if _, err := io.ReadFull(b, row[:]); err != nil {
		return Blob{}, err
	}
	blob, err := decodeBlob(row[:])
	if err != nil {
		return blob, fmt.Errorf("backup: %w", err)
	}
	return blob, nil
}

// end compares the hash at the end of the file, and checks that nothing follows it.
func (b *reader) end() error {
	got := b.sum.Sum(nil)
	var want [sha256.Size]byte
	if _, err := io.ReadFull(b, want[:]); err != nil {
		return err
	}
	if !bytes.Equal(got, want[:]) {
		return errmsg.Errorf(ErrUnusable, "the backup is corrupt: it has sha256 %x, expected %x", got, want)
	}
	switch _, err := b.in.ReadByte(); {
	case err == nil:
		return errmsg.Errorf(ErrUnusable, "the backup is corrupt: it is longer than the expected %d bytes", b.read)
	case err != io.EOF:
		return err
	}
	return nil
}
