package debugger

import (
	"bytes"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/catalog"
	"symkeep/internal/serve/deliver"
	"symkeep/internal/symid"
	"symkeep/symhttp"
	"symkeep/symhttp/conns"
)

// A representation is an answer with the file that it is made from.
type representation struct {
	*deliver.Answer
	file    catalog.Candidate
	fetched time.Time // of a file from an upstream, which has no package
}

// modified is when the file was pushed or fetched, the same on every node. GDB warns of sources that are newer than the
// program. Therefore programs have a date and sources have none.
func (r representation) modified(l symid.Lookup) time.Time {
	switch {
	case l.Source != "":
		return time.Time{}
	case r.file.Package == "":
		return r.fetched.Truncate(time.Second)
	}
	return r.file.Package.Time().Truncate(time.Second)
}

// respond sends a representation: conditions, then a range, then the header, once
// the first bytes are known to be good. It returns the outcome for metrics.
func (d *Handler) respond(rc *fasthttp.RequestCtx, l symid.Lookup, r representation, until time.Time) (lookupResult, error) {
	if fromDebuginfod(l) && tooLarge(rc, r.RawSize) {
		symhttp.Empty(rc, http.StatusNotAcceptable)
		return statusOf(http.StatusNotAcceptable), nil
	}
	modified := r.modified(l)
	part, status := r.choose(rc, modified)
	send := rc.IsGet() && status < 300
	var b *deliver.Download
	if send && r.Data == nil {
		var err error
		if b, err = r.Body(until, part, rc.Conn()); err != nil {
			return 0, err
		}
	}
	d.head(rc, l, r, part, status, modified)
	switch {
	case b != nil:
		rc.SetBodyStream(b, int(part.N))
	case send:
		rc.Response.SetBodyRaw(r.Data[part.Off:part.End()])
	case status < 300:
		rc.Response.Header.SetContentLength(int(part.N)) // HEAD
	}
	if d.cfg.Used != nil && r.file.Package != "" && (send || status == http.StatusNotModified) {
		d.cfg.Used(r.file.Package)
	}
	if send {
		conns.BeginDownload(rc, endingFor(rc))
		d.sentBytes.Add(float64(part.N))
	}
	return statusOf(status), nil
}

// endingFor returns how a response has to end if it breaks, so that the client discards the partial file.
func endingFor(rc *fasthttp.RequestCtx) conns.Ending {
	if bytes.Contains(rc.UserAgent(), []byte("elfutils/")) {
		return conns.EndInOrder
	}
	return conns.EndWithReset
}

// choose applies If-Match, If-None-Match, the dates that stand for either, then Range and
// If-Range: the order of RFC 9110 section 13.2.2. Where a file gives way to that of an earlier
// package, it is older and another one: only the very date says that nothing has changed.
func (r representation) choose(rc *fasthttp.RequestCtx, pushed time.Time) (deliver.Span, int) {
	all := deliver.Span{N: r.Size}
	since := func(name string) time.Time {
		date := rc.Request.Header.Peek(name)
		if len(date) == 0 {
			return time.Time{} // there is no condition
		}
		t, _ := http.ParseTime(string(date))
		return t // zero for what is no date, as if there was none
	}
	im, inm := header(rc, "If-Match"), header(rc, "If-None-Match")
	unmodified, modified := since("If-Unmodified-Since"), since("If-Modified-Since")
	switch {
	case im != "" && !listsETag(im, r.ETag), im == "" && !unmodified.IsZero() && pushed.After(unmodified):
		return all, http.StatusPreconditionFailed
	case inm != "" && matchesETag(inm, r.ETag), inm == "" && !modified.IsZero() && modified.Equal(pushed):
		return all, http.StatusNotModified
	}
	if !r.Rangeable() || !rc.IsGet() {
		return all, http.StatusOK
	}
	if ir := rc.Request.Header.Peek("If-Range"); len(ir) > 0 && string(ir) != r.ETag {
		return all, http.StatusOK
	}
	lines := rc.Request.Header.PeekAll("Range")
	if len(lines) != 1 {
		return all, http.StatusOK
	}
	switch part, result := deliver.ParseRange(string(lines[0]), r.Size); result {
	case deliver.RangePart:
		return part, http.StatusPartialContent
	case deliver.RangeOut:
		return all, http.StatusRequestedRangeNotSatisfiable
	}
	return all, http.StatusOK
}

// head writes the status and every header but the length.
func (d *Handler) head(rc *fasthttp.RequestCtx, l symid.Lookup, r representation, part deliver.Span, status int, modified time.Time) {
	h := &rc.Response.Header
	switch status {
	case http.StatusPreconditionFailed:
		symhttp.Empty(rc, status)
		return
	case http.StatusRequestedRangeNotSatisfiable:
		symhttp.Empty(rc, status)
		h.Set("Content-Range", "bytes */"+strconv.FormatInt(r.Size, 10))
		return
	}
	rc.SetStatusCode(status)
	h.Set("ETag", r.ETag)
	h.Set("Vary", "Accept-Encoding")
	if r.Encoding == "zstd" { // every client can use the other forms, so caches need no copy of those for each client
		h.Set("Vary", "Accept-Encoding, User-Agent")
	}
	setCaching(rc, l)
	if status == http.StatusNotModified {
		return
	}
	if !modified.IsZero() {
		h.SetLastModified(modified)
	}
	h.SetContentType("application/octet-stream")
	if r.Rangeable() {
		h.Set("Accept-Ranges", "bytes")
	}
	if r.Encoding != "" {
		h.SetContentEncoding(r.Encoding)
	}
	if status == http.StatusPartialContent {
		h.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", part.Off, part.End()-1, r.Size))
	}
	if fromDebuginfod(l) {
		h.Set("X-DEBUGINFOD-SIZE", strconv.FormatInt(r.RawSize, 10))
		if archive, file := catalog.SplitArchive(r.file.Path); archive != "" {
			h.Set("X-DEBUGINFOD-FILE", "/"+file)
			h.Set("X-DEBUGINFOD-ARCHIVE", "/"+archive)
		} else {
			h.Set("X-DEBUGINFOD-FILE", r.file.Name)
		}
	}
}
