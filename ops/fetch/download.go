package fetch

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/sys/copybuf"
	"symkeep/internal/sys/lockfile"
	"symkeep/internal/validate"
)

// userAgent tells a node how long this client waits for an upstream, which is as long as Go's default client, and that it can
// decode zstd responses of several frames.
const userAgent = "Go-http-client/1.1 symkeep"

// maxZstdWindow is the limit for the content coding zstd (RFC 9659).
const maxZstdWindow = 8 << 20

// A target is a file to download.
type target struct {
	route    string // on the server, not escaped
	at       string // destination, relative to the output directory
	checksum string // of a portable PDB; may be empty

	digest   catalog.Digest // expected SHA-256; zero to take it from the response
	isSource bool
}

// download saves a file in the output directory, resuming an earlier partial download if there is one. The error wraps
// catalog.ErrNotFound if the server does not have the file, and is a *fatalError if it would affect all other files too.
func (f *fetcher) download(ctx context.Context, t target) error {
	p, err := f.folder.openPart(t)
	if err != nil {
		return &fatalError{err}
	}
	d := &transfer{target: t, part: p, furthest: p.size}
	defer p.close()
	get := call{method: http.MethodGet, route: t.route, header: d.prepareRequest, read: d.saveResponse, advanced: d.recordProgress}
	if err := f.source.ask(ctx, get); err != nil {
		return err
	}
	syncErr := f.folder.syncer.Sync(p.File)
	closeErr := p.Close()
	if err := cmp.Or(syncErr, closeErr); err != nil {
		return &fatalError{err}
	}
	if err := f.folder.publish(t.at, p.Name()); err != nil {
		return &fatalError{err}
	}
	p.published = true
	f.progress.files.Add(1)
	f.progress.stored.Add(p.size)
	return nil
}

// A transfer is one download, which may take several requests. A node's ETag starts with the SHA-256 of the file, so the final check
// detects if the file on the server changed between requests.
type transfer struct {
	target
	*part
	furthest  int64 // the largest size that the part has had
	restarted bool
}

// prepareRequest returns the headers for the next request, with a Range header if the download can be resumed. err is the result of
// the previous request: if the server rejected the range, the download restarts.
func (d *transfer) prepareRequest(err error) http.Header {
	if e, ok := errors.AsType[*api.Error](err); ok && e.Status == http.StatusRequestedRangeNotSatisfiable {
		d.size = 0
	}
	return downloadHeader(d.size, d.checksum)
}

// downloadHeader returns the request headers for a download that already has some bytes. checksum is that of a portable PDB, or empty.
func downloadHeader(have int64, checksum string) http.Header {
	h := http.Header{"Accept-Encoding": {"gzip, zstd"}} // nodes store files in these forms, but cannot send ranges of them
	if have > 0 {
		h = http.Header{"Accept-Encoding": {"identity"}, "Range": {fmt.Sprintf("bytes=%d-", have-1)}} // overlap by one byte in case the file is already complete
	}
	h.Set("User-Agent", userAgent)
	if checksum != "" {
		h.Set("SymbolChecksum", checksum)
	}
	return h
}

// openBody returns the decompressed body of a response to downloadHeader, and the offset in the file at which it begins.
func openBody(resp *http.Response, body io.Reader, have int64) (_ io.Reader, from int64, err error) {
	if resp.StatusCode == http.StatusPartialContent {
		from = max(0, have-1)
	}
	switch resp.Header.Get("Content-Encoding") {
	case "gzip":
		body, err = gzip.NewReader(body)
	case "zstd": // with a concurrency of 1, the decoder starts no goroutine and needs no Close
		body, err = zstd.NewReader(zstdBody{body}, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(false), zstd.WithDecoderMaxWindow(maxZstdWindow))
	}
	if err != nil {
		return nil, 0, api.BrokenDownload(err)
	}
	return api.Download{Body: body}, from, nil
}

// A zstdBody hides io.ErrUnexpectedEOF from the decoder, which would take it for the end of the file if it came between two frames.
type zstdBody struct{ io.Reader }

func (b zstdBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = errors.New("the connection ended early")
	}
	return n, err
}

// recordProgress updates the high-water mark of the download and reports whether it grew. The mark may be reset once, so that
// restarting after the file has changed still counts as progress.
func (d *transfer) recordProgress() bool {
	if d.size < d.furthest && !d.restarted {
		d.furthest = 0
		d.restarted = true
	}
	before := d.furthest
	d.furthest = max(before, d.size)
	return d.size > before
}

// saveResponse writes a response body to the partial file and verifies the result. After an interruption, the data is kept only if a
// known digest can verify it later. The error wraps catalog.ErrUnavailable if a retry may help.
func (d *transfer) saveResponse(resp *http.Response, body io.Reader) error {
	want := cmp.Or(d.digest, catalog.DigestOfETag(resp.Header.Get("ETag")))
	body, from, err := openBody(resp, body, d.size)
	if err != nil {
		return err
	}
	err = d.fill(from, body)
	canResume := err != nil && !want.IsZero()
	if err == nil {
		err = d.verify(resp, want)
	}
	if err != nil && !canResume {
		d.size = 0
	}
	if err != nil && !errors.Is(err, catalog.ErrUnavailable) {
		return &fatalError{err} // a local disk error
	}
	return err
}

var errNotSymbols = errmsg.Errorf(catalog.ErrUnavailable, "the response is not a symbol file and may have come from a proxy")

// verify checks a finished download against the expected digest or, if there is none, checks its file type. This rejects content
// such as a proxy's login page, which later runs would never replace.
func (d *transfer) verify(resp *http.Response, want catalog.Digest) error {
	switch {
	case !want.IsZero():
		got, err := digestOf(io.NewSectionReader(d.File, 0, d.size))
		if err == nil && got != want {
			err = api.BrokenDownload(fmt.Errorf("SHA-256 is %s, expected %s", got, want))
		}
		return err
	case resp.StatusCode != http.StatusOK, d.size == 0:
		return errNotSymbols
	case d.isSource && resp.Header.Get("Content-Type") == "application/octet-stream":
		return nil
	}
	id, err := validate.Identify(d.File, d.size, "download") // the node has already checked the ID
	if err == nil && id.Class != validate.ClassSymbol && id.Class != validate.ClassHollow {
		return errNotSymbols
	}
	return err
}

func digestOf(r io.Reader) (catalog.Digest, error) {
	h := sha256.New()
	_, err := copybuf.Copy(h, r)
	return catalog.Digest(h.Sum(nil)), err
}

// A part is a partially downloaded file. It is kept on disk so that the next run can resume it.
type part struct {
	*os.File
	size int64    // number of valid bytes
	lock *os.File // a separate file, because Windows cannot rename an open file

	published bool // it has been renamed
}

// openPart opens the partial download of a target. Source files are small and many, so they get no lock file, and a later run does
// not resume them.
func (f *folder) openPart(t target) (*part, error) {
	if !t.isSource {
		return f.openPartialFile(t.at)
	}
	file, err := f.createPartial()
	return &part{File: file}, err
}

// openPartialFile locks and opens the partial download for a destination path. If another process holds the lock, it uses a new
// temporary file instead.
func (f *folder) openPartialFile(at string) (*part, error) {
	base := f.path(path.Join(partialDir, shortHash(at)))
	lock, err := os.OpenFile(base+".lock"+partExt, os.O_RDWR|os.O_CREATE, 0o666)
	if err != nil {
		return nil, err
	}
	p := &part{lock: lock}
	name := base + partExt
	if err := lockfile.Lock(lock); err != nil {
		lock.Close()
		p.lock = nil
		name = f.partial()
	}
	p.File, err = os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o666)
	if err != nil {
		p.unlock()
		return nil, err
	}
	p.size, _ = p.Seek(0, io.SeekEnd) // after an error, the download starts again
	return p, nil
}

// fill truncates the file at the offset from, and appends the contents of r.
func (p *part) fill(from int64, r io.Reader) error {
	if err := p.Truncate(from); err != nil {
		return err
	}
	n, err := copybuf.Copy(io.NewOffsetWriter(p.File, from), r)
	p.size = from + n
	return err
}

// close closes and unlocks the file, and deletes it unless a later run can resume it.
func (p *part) close() {
	p.Close()
	canResume := p.size > 0 && p.lock != nil
	if !p.published && !canResume {
		os.Remove(p.Name())
	}
	p.unlock()
}

// unlock releases and deletes the lock file, if there is one.
func (p *part) unlock() {
	if p.lock != nil {
		_ = lockfile.Close(p.lock) // it has no content
		os.Remove(p.lock.Name())
	}
}
