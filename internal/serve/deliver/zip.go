package deliver

import (
	"time"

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
	src := st.sources.join(st, d)
	defer src.leave()
	stop := src.abortWhenStopped(archive.Conn)
	defer stop()
	until := time.Now().Add(st.cfg.ReachTimeout)
	rep, err := src.open(until)
	for attempt := 0; attempt < maxOthers && isDamage(err); attempt++ {
		rep, err = src.open(until) // the corrupt replica has been reported, so this opens another one
	}
	if err != nil {
		return err
	}
	deflated := Span{gzipHeaderBytes, rep.info.GzipSize - gzipHeaderBytes - gzipTrailerBytes}
	r := st.newReader(rep.gzipContent(), deflated)
	defer r.Close()
	r.outlastsOutage = true
	entry := zipEntry{name: name, crc32: rep.info.RawCRC32, size: uint64(rep.info.RawSize), deflatedSize: uint64(deflated.N)}
	return archive.addDeflated(entry, r)
}
