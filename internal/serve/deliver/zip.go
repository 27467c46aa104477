package deliver

import (
	"context"
	"io"

	"symkeep/internal/catalog"
)

// The gzip form of a blob is a deflate stream between a header and a trailer of these sizes (RFC 1952, section 2.3).
const (
	gzipHeaderBytes  = 10
	gzipTrailerBytes = 8
)

// AddToZip writes a blob to a zip archive. It copies the stored deflate stream, so nothing is decompressed or compressed again.
// After an error, the caller must abandon the archive.
func (st *Store) AddToZip(archive *ZipWriter, name string, d catalog.Digest) error {
	ctx, cancel := context.WithTimeout(st.base, st.cfg.ReachTimeout)
	defer cancel()
	o, err := st.openPacked(ctx, d)
	for attempt := 0; attempt < maxOthers && isDamage(err); attempt++ {
		o, err = st.openPacked(ctx, d) // the corrupt replica has been reported, so this opens another one
	}
	if err != nil {
		return err
	}
	defer o.Close()
	if err := o.reservePacked(ctx); err != nil {
		return err
	}
	gzipped, gzipSize := o.cab.Gzip()
	defer gzipped.Close()
	deflatedSize := gzipSize - gzipHeaderBytes - gzipTrailerBytes
	if _, err := io.CopyN(io.Discard, gzipped, gzipHeaderBytes); err != nil {
		return err
	}
	entry := zipEntry{name: name, crc32: o.cab.Info().RawCRC32, size: uint64(o.size), deflatedSize: uint64(deflatedSize)}
	if err := archive.addDeflated(entry, gzipped); err != nil {
		st.suspect(d, err)
		return err
	}
	return nil
}
