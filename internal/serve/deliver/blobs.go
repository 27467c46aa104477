package deliver

import (
	"context"
	"io"
	"os"

	"symkeep/internal/catalog"
)

// Blobs opens packed blobs on this node and on other nodes.
type Blobs interface {
	// OpenBlob returns the packed bytes of a referenced blob, from the disk of this node or from another
	// node. ctx only limits the time until it returns. After that, a Blob needs a time limit of its own for
	// nodes that do not answer. If OpenBlob fails, the request may try again until Config.ReachTimeout.
	OpenBlob(ctx context.Context, d catalog.Digest) (Blob, error)
	// Suspect reports that the last copy from OpenBlob was damaged, so that the next call returns another
	// copy. It must not block.
	Suspect(d catalog.Digest, err error)
}

// A Blob is one open copy of a packed blob. ReadAt may be called concurrently.
type Blob interface {
	io.ReaderAt
	io.Closer
	// Size returns the packed size in bytes.
	Size() int64
	// File returns the local file of the Blob, or nil if each read is a request to another node. The server may
	// change the position in the file, because it uses sendfile. Close closes the file.
	File() *os.File
}

// FileBlob returns an open file of size bytes as a Blob.
func FileBlob(f *os.File, size int64) Blob { return fileBlob{f, size} }

type fileBlob struct {
	f    *os.File
	size int64
}

func (b fileBlob) ReadAt(p []byte, off int64) (int, error) { return b.f.ReadAt(p, off) }
func (b fileBlob) Close() error                            { return b.f.Close() }
func (b fileBlob) Size() int64                             { return b.size }
func (b fileBlob) File() *os.File                          { return b.f }

// A Sequencer is a Blob that may arrive as one stream, as from a bucket. While Sequential returns true, the server reads only a
// little ahead, because each read at a distant offset would open another stream.
type Sequencer interface{ Sequential() bool }

// A Distruster is a Blob whose bytes come from other nodes. The server calls Distrust if the last bytes were
// damaged. Then OpenBlob reads the next copy from different nodes, if there are any.
type Distruster interface{ Distrust() }
