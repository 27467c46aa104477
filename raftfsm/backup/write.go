package backup

import (
	"bufio"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"time"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// scanLimit is how long New may scan the blobs, because clients and proxies give up if the first byte is late.
var scanLimit = 5 * time.Second

// A Writer writes the state that the catalog had when New was called. It keeps a read transaction open until Close.
type Writer struct {
	tx   *bolt.Tx
	path string // of the catalog file
	info Info
}

// New begins a backup of the present catalog. created is the time in the header of the file. If the catalog is known to be corrupt,
// the error wraps schema.ErrDamaged, and also catalog.ErrUnavailable, because another member may have an undamaged catalog.
func New(f *raftfsm.FSM, created time.Time) (*Writer, error) {
	if err := f.Damage(); err != nil {
		return nil, errmsg.Errorf(catalog.ErrUnavailable, "backup: this node's catalog is corrupt, so it is not backed up: %w", err)
	}
	tx, state, err := f.Begin()
	if err != nil {
		return nil, err
	}
	b := &Writer{tx, f.Path(), Info{Info: state, Created: created.UTC().Truncate(time.Millisecond),
		SnapshotSize: raftfsm.SnapshotHeadLen + tx.Size() + sha256.Size}}
	if err := b.countBlobs(); err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

// countBlobs fills in the number and the size of the blobs. If the scan takes too long, it uses the counters of the catalog, and
// leaves the size at zero.
func (b *Writer) countBlobs() error {
	tooSlow, began := errors.New("too slow"), time.Now()
	err := b.eachBlob(func(blob Blob) error {
		if time.Since(began) >= scanLimit {
			return tooSlow
		}
		b.info.Blobs++
		b.info.BlobBytes += blob.Packed.Size
		return nil
	})
	if !errors.Is(err, tooSlow) {
		return err
	}
	var head schema.Head
	err = json.Unmarshal(b.tx.Bucket(schema.BucketMeta).Get(schema.KeyHead), &head)
	b.info.Blobs, b.info.BlobBytes = int64(head.Bucket.ColdBlobs), 0
	for _, n := range head.Histogram {
		b.info.Blobs += int64(n)
	}
	return err
}

// Info returns the header of the file.
func (b *Writer) Info() Info { return b.info }

// Size returns how many bytes WriteTo writes.
func (b *Writer) Size() int64 { return b.info.Size() }

// Close ends the transaction. It must not be called while WriteTo runs.
func (b *Writer) Close() { _ = b.tx.Rollback() } // fails only if the transaction has ended already

// eachBlob calls fn for every packed blob to which the catalog refers, in the order of the digests.
func (b *Writer) eachBlob(fn func(Blob) error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = errmsg.Errorf(catalog.ErrUnavailable, "backup: a row cannot be read: %v: %w", r, schema.ErrDamaged)
		}
	}()
	return b.tx.Bucket(schema.BucketBlobs).ForEach(func(k, v []byte) error {
		if r := schema.MustBlob(v); r.Refs > 0 && r.IsPacked() {
			return fn(Blob{catalog.Digest(k), r.Gen, r.RawSize, r.Packed})
		}
		return nil
	})
}

// WriteTo implements io.WriterTo. It must not be called twice.
func (b *Writer) WriteTo(w io.Writer) (int64, error) {
	sum := sha256.New()
	counted := &counter{w: w}
	out := bufio.NewWriterSize(io.MultiWriter(counted, sum), 256<<10)
	_, err := out.Write(b.info.encode())
	if err == nil {
		err = raftfsm.WriteSnapshot(out, b.tx, b.info.Info)
	}
	if err == nil {
		err = b.eachBlob(func(blob Blob) error {
			_, err := out.Write(blob.encode())
			return err
		})
	}
	if err == nil {
		err = out.Flush()
	}
	if size := counted.n + sha256.Size; err == nil && size != b.Size() {
		err = fmt.Errorf("wrote %d bytes, expected %d for the %d blobs in the catalog: %w", size, b.Size(), b.info.Blobs, schema.ErrDamaged)
	}
	if err == nil {
		_, err = counted.Write(sum.Sum(nil))
	}
	if err != nil {
		return counted.n, fmt.Errorf("backup: %w", err)
	}
	return counted.n, nil
}

// A counter counts the bytes that it passes to w.
type counter struct {
	w io.Writer
	n int64
}

// Write implements io.Writer.
func (c *counter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.n += int64(n)
	return n, err
}

var _ io.WriterTo = (*Writer)(nil)
