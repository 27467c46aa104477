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

// AddToZip writes a blob to a zip archive. Nothing is compressed again: the entry is the stored deflate stream, or the
// uncompressed file if the blob has none. After an error, the caller must abandon the archive.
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
	c, method := rep.encodedContent(), uint16(zipMethodDeflate)
	data := Span{gzipHeaderBytes, c.size - gzipHeaderBytes - gzipTrailerBytes}
	if encodedForm(rep.info.Container) != Gzip {
		if c, err = src.rawContent(until); err != nil {
			return err
		}
		method, data = zipMethodStore, Span{0, c.size}
	}
	r := st.newReader(c, data)
	defer r.Close()
	r.outlastsOutage = true
	entry := zipEntry{name: name, method: method, crc32: rep.info.RawCRC32, size: uint64(rep.info.RawSize), dataSize: uint64(data.N)}
	return archive.addEntry(entry, r)
}
