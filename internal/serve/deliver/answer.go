package deliver

import (
	"errors"
	"fmt"
	"net"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
)

// A Form is the form in which a client wants a blob.
type Form byte

// Forms. A client that accepts both encodings wants Gzip|Zstd. Each blob is available in only one of them, and the answer is the file
// as it is unless that encoding is wanted and smaller.
const (
	Raw     Form = 0 // the file as it is
	Gzip    Form = 1 << 0
	Zstd    Form = 1 << 1
	Cabinet Form = 1 << 2 // the .pd_ file
)

// encodedForm returns the encoding in which a container can be sent.
func encodedForm(c cab.Container) Form {
	if c == cab.Zstd {
		return Zstd
	}
	return Gzip
}

// A Variant identifies an answer: a blob, its form, and the name inside a cabinet.
type Variant struct {
	Digest catalog.Digest
	Form   Form
	Member string // name of the file inside a cabinet, else empty
}

// An Answer is one form of one blob, ready to be sent whole or in part. Close it.
type Answer struct {
	RawSize  int64  // bytes of the file
	Size     int64  // bytes of the answer
	ETag     string // quoted and strong, because it identifies exactly these bytes
	Encoding string // Content-Encoding, empty for identity
	Data     []byte // all bytes of a small answer, else nil; must not be changed

	st      *Store
	content *content
	off     int64         // of the answer in content; not 0 for a section
	keepFor time.Duration // how long other requests may use the answer
	source  *source       // keeps the blob open until Close; nil if the answer is shared
}

// ErrNoForm means that the blob does not have the requested form or section.
var ErrNoForm = errors.New("the file is not available in the requested format")

// Rangeable reports whether the server may send a part of the answer.
func (a *Answer) Rangeable() bool { return a.Encoding == "" }

// Body returns the body for a part of the answer. Its first bytes have been verified. Body fails if they are
// not ready at until.
func (a *Answer) Body(until time.Time, part Span, conn net.Conn) (*Download, error) {
	part.Off += a.off
	r := a.st.newReader(a.content, part)
	r.fillsCache, r.outlastsOutage = true, true
	d := &Download{r: r, conn: conn, release: r.Close}
	if part.N < a.content.size && part.N < smallRange {
		r.expectMoreRanges(part.N)
		d.release = func() { a.st.ranges.keep(r, part) }
	}
	if err := r.prepare(until); err != nil {
		r.Close()
		return nil, err
	}
	a.st.counters.addDownload(r)
	d.stopWatch = r.src.abortWhenStopped(conn)
	return d, nil
}

// Close releases the blob, unless a Download still reads it.
func (a *Answer) Close() {
	if a.source != nil {
		a.source.leave()
		a.source = nil
	}
}

// shared returns a copy of the answer for other requests.
func (a *Answer) shared() *Answer {
	copied := *a
	copied.source = nil
	return &copied
}

// memory returns the approximate size of the answer in memory.
func (a *Answer) memory() int64 {
	const fixed, perRun = 512, 64
	return int64(fixed + len(a.Data) + len(a.content.head) + perRun*len(a.content.runs))
}

// Entity tags. The tag of the raw file is its digest, the tag of a cabinet is the packed digest, and the tag of an encoded
// form contains both.
func rawTag(d catalog.Digest) string          { return `"` + d.String() + `"` }
func packedTag(p catalog.Digest) string       { return `"` + p.String() + `"` }
func encodedTag(d, p catalog.Digest) string   { return `"` + d.String() + "." + p.String() + `"` }
func spanTag(d catalog.Digest, s Span) string { return fmt.Sprintf(`"%s@%d+%d"`, d, s.Off, s.N) }
