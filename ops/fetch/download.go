package fetch

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"strings"

	"github.com/klauspost/compress/gzip"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/lockfile"
	"symkeep/internal/validate"
)

// A target is a file to download.
type target struct {
	route    string // on the server, not escaped
	at       string // in the folder
	checksum string // of a portable PDB; may be empty

	digest   catalog.Digest // zero if only the answer tells it
	isSource bool
}

// download stores a file in the folder. After a miss the error wraps catalog.ErrNotFound. Errors that would affect all files are a
// *fatalError.
func (f *fetcher) download(ctx context.Context, t target) error {
	p, err := f.folder.openPart(t.at)
	if err != nil {
		return &fatalError{err}
	}
	d := &transfer{target: t, part: p, furthest: p.size}
	defer p.close()
	if err := f.source.ask(ctx, call{method: http.MethodGet, route: t.route, header: d.header, read: d.read, advanced: d.advanced}); err != nil {
		return err
	}
	if err := cmp.Or(p.Sync(), p.Close()); err != nil {
		return &fatalError{err}
	}
	if err := f.folder.publish(t.at, p.Name()); err != nil {
		return &fatalError{err}
	}
	f.progress.files.Add(1)
	f.progress.stored.Add(p.size)
	return nil
}

// A transfer fills a part with the answers to several requests. The entity tag of a node begins with the SHA-256 of the file, so
// a transfer notices at its end if the key has led to another file meanwhile.
type transfer struct {
	target
	*part
	furthest  int64 // the largest size that the part has had
	restarted bool
}

// header returns the header of the next request, after the last one has ended with err.
func (d *transfer) header(err error) http.Header {
	if e, ok := errors.AsType[*api.Error](err); ok && e.Status == http.StatusRequestedRangeNotSatisfiable {
		d.size = 0
	}
	h := http.Header{"Accept-Encoding": {"gzip"}} // nodes store files in this form, but it has no ranges
	if d.size > 0 {
		h = http.Header{"Accept-Encoding": {"identity"}, "Range": {fmt.Sprintf("bytes=%d-", d.size-1)}} // the part may be complete
	}
	if d.checksum != "" {
		h.Set("SymbolChecksum", d.checksum)
	}
	return h
}

// advanced reports whether the part is longer than at all earlier calls. It allows one new start, for a file that has changed.
func (d *transfer) advanced() bool {
	if d.size < d.furthest && !d.restarted {
		d.furthest, d.restarted = 0, true
	}
	before := d.furthest
	d.furthest = max(before, d.size)
	return d.size > before
}

// read stores an answer. If a retry may help, the error wraps catalog.ErrUnavailable.
func (d *transfer) read(resp *http.Response, body io.Reader) error {
	want, from := cmp.Or(d.digest, taggedDigest(resp.Header.Get("ETag"))), int64(0)
	if resp.StatusCode == http.StatusPartialContent {
		from = max(0, d.size-1)
	}
	if resp.Header.Get("Content-Encoding") == "gzip" {
		z, err := gzip.NewReader(body)
		if err != nil {
			return api.BrokenDownload(err)
		}
		body = z
	}
	err := d.fill(from, api.Download{Body: body})
	continues := err != nil && !want.IsZero()
	if err == nil {
		err = d.check(resp, want)
	}
	if err != nil && !continues {
		d.size = 0
	}
	if err != nil && !errors.Is(err, catalog.ErrUnavailable) {
		return &fatalError{err} // of the disk
	}
	return err
}

// check refuses a mix of two files, the login page of a proxy and similar answers, because later runs would not replace them.
func (d *transfer) check(resp *http.Response, want catalog.Digest) error {
	foreign := fmt.Errorf("the response is not a symbol file and may have come from a proxy: %w", catalog.ErrUnavailable)
	switch {
	case !want.IsZero():
		got, err := digestOf(io.NewSectionReader(d.File, 0, d.size))
		if err == nil && got != want {
			err = api.BrokenDownload(fmt.Errorf("SHA-256 is %s, expected %s", got, want))
		}
		return err
	case resp.StatusCode != http.StatusOK, d.size == 0:
		return foreign
	case d.isSource && resp.Header.Get("Content-Type") == "application/octet-stream":
		return nil
	}
	id, err := validate.Identify(d.File, d.size, "download") // the node has compared the id
	if err == nil && id.Class != validate.ClassSymbol && id.Class != validate.ClassHollow {
		return foreign
	}
	return err
}

// taggedDigest returns the digest in an entity tag, or zero if a proxy has replaced the tag.
func taggedDigest(tag string) (d catalog.Digest) {
	tag, _, _ = strings.Cut(strings.Trim(strings.TrimPrefix(tag, "W/"), `"`), ".")
	if b, err := hex.DecodeString(tag); err == nil && len(b) == len(d) {
		d = catalog.Digest(b)
	}
	return d
}

func digestOf(r io.Reader) (catalog.Digest, error) {
	h := sha256.New()
	_, err := io.Copy(h, r)
	return catalog.Digest(h.Sum(nil)), err
}

// A part is the beginning of a file. It outlives its run, so that the next run continues it.
type part struct {
	*os.File
	size int64    // of its valid bytes
	lock *os.File // a file of its own, because Windows does not rename an open file
}

// openPart opens the part for a path in the folder. If another process is writing it, this one gets a new part.
func (f *folder) openPart(at string) (_ *part, err error) {
	p, name := &part{}, f.path(path.Join(partialDir, shortHash(at)))
	if p.lock, err = os.OpenFile(name+".lock"+partExt, os.O_RDWR|os.O_CREATE, 0o666); err != nil {
		return nil, err
	}
	if name += partExt; lockfile.Lock(p.lock) != nil {
		p.lock.Close()
		p.lock, name = nil, f.partial()
	}
	if p.File, err = os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o666); err != nil {
		p.unlock()
		return nil, err
	}
	p.size, _ = p.Seek(0, io.SeekEnd) // after an error, the download starts again
	return p, nil
}

// fill replaces the bytes from an offset on.
func (p *part) fill(from int64, r io.Reader) error {
	if err := p.Truncate(from); err != nil {
		return err
	}
	n, err := io.Copy(io.NewOffsetWriter(p.File, from), r)
	p.size = from + n
	return err
}

func (p *part) close() {
	if p.Close(); p.size == 0 || p.lock == nil {
		os.Remove(p.Name())
	}
	p.unlock()
}

func (p *part) unlock() {
	if p.lock != nil {
		_ = lockfile.Close(p.lock) // it has no content
		os.Remove(p.lock.Name())
	}
}
