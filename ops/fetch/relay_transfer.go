package fetch

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/sys/copybuf"
)

// heldBytes is how much of a file's end the relay holds back until it has verified the file.
const heldBytes = 32 << 10

var (
	errTooLarge   = errors.New("the file is larger than the debugger accepts")
	errClientGone = errors.New("the debugger has closed the connection")
	errReplaced   = errors.New("the file on the server was replaced during the download")
)

// A relayTransfer streams one file to a debugger, from as many responses as it takes.
type relayTransfer struct {
	to         http.ResponseWriter
	request    *http.Request
	isSection  bool // of an ELF file, whose ETag is not its own SHA-256
	isElfutils bool

	version  string      // identifies the content; empty if the response has no ETag
	header   http.Header // for the debugger
	length   int64       // of the file, or -1
	hash     hash.Hash
	sent     int64
	held     []byte // follows the bytes that were sent
	furthest int64  // the most bytes that have been received
}

func newRelayTransfer(to http.ResponseWriter, req *http.Request, lookup symid.Lookup) *relayTransfer {
	t := &relayTransfer{to: to, request: req, isSection: lookup.Section != "", hash: sha256.New()}
	t.isElfutils = strings.Contains(req.UserAgent(), "elfutils/")
	t.resetOnClose(true)
	return t
}

// resetOnClose decides how the connection ends, even if this process is killed. The rules are those of a node: see symhttp/conns.
func (t *relayTransfer) resetOnClose(reset bool) {
	seconds := -1
	if reset {
		seconds = 0
	}
	if conn, ok := t.request.Context().Value(connKey{}).(*net.TCPConn); ok {
		_ = conn.SetLinger(seconds) // fails only if the connection has ended
	}
}

// breakOff ends the request in the way that makes the debugger discard what it has received. It doesn't return.
func (t *relayTransfer) breakOff() { panic(http.ErrAbortHandler) }

func (t *relayTransfer) refuse(status int) {
	t.resetOnClose(false)
	t.to.WriteHeader(status)
}

func (t *relayTransfer) received() int64 { return t.sent + int64(len(t.held)) }

// restart discards the received bytes. None of them may have been sent.
func (t *relayTransfer) restart() {
	t.held = t.held[:0]
	t.hash.Reset()
}

func (t *relayTransfer) prepareRequest(error) http.Header {
	if t.sent == 0 {
		t.restart()
	}
	header := downloadHeader(t.received(), t.request.Header.Get("SymbolChecksum"))
	if t.request.Method == http.MethodHead {
		header.Set("Accept-Encoding", "identity") // for the length
	}
	return header
}

func (t *relayTransfer) recordProgress() bool {
	before := t.furthest
	t.furthest = max(before, t.received())
	return t.furthest > before
}

// forwardResponse sends the new bytes of a response to the debugger. The error wraps catalog.ErrUnavailable if a retry may help.
func (t *relayTransfer) forwardResponse(resp *http.Response, body io.Reader) error {
	version := resp.Header.Get("ETag")
	digest := catalog.DigestOfETag(version)
	isVerifiable := !digest.IsZero() && !t.isSection
	if isVerifiable {
		version = digest.String() // the ETag also depends on the compression
	}
	switch {
	case t.sent > 0 && (version == "" || version != t.version):
		return &fatalError{errReplaced}
	case t.sent == 0 && (resp.StatusCode != http.StatusOK || !isVerifiable && resp.Header.Get("Content-Type") != "application/octet-stream"):
		return errNotSymbols
	case t.sent == 0:
		t.version = version
		t.readHeader(resp)
	}
	if limit, _ := strconv.ParseInt(t.request.Header.Get("X-Debuginfod-Maxsize"), 10, 64); limit > 0 && t.length > limit {
		return &fatalError{errTooLarge}
	}
	if t.request.Method == http.MethodHead {
		return t.finish()
	}
	body, from, err := openBody(resp, body, t.received())
	if err != nil {
		return err
	}
	if _, err := io.CopyN(io.Discard, body, t.received()-from); err != nil {
		return api.BrokenDownload(err)
	}
	if _, err := copybuf.Copy(t, body); err != nil {
		return err
	}
	if got := catalog.Digest(t.hash.Sum(nil)); isVerifiable && got != digest {
		return t.corrupt(fmt.Errorf("SHA-256 is %s, expected %s", got, digest))
	}
	t.length = t.received()
	return t.finish()
}

// corrupt returns the error for wrong bytes, after which a download can only start again if the debugger has none of them.
func (t *relayTransfer) corrupt(cause error) error {
	if t.sent > 0 {
		return &fatalError{api.BrokenDownload(cause)}
	}
	return api.BrokenDownload(cause)
}

func (t *relayTransfer) readHeader(resp *http.Response) {
	t.header = http.Header{}
	for name, values := range resp.Header {
		if name == "Last-Modified" || strings.HasPrefix(name, "X-Debuginfod-") {
			t.header[name] = values
		}
	}
	t.length = -1
	if size, err := strconv.ParseInt(resp.Header.Get("X-Debuginfod-Size"), 10, 64); err == nil {
		t.length = size
	} else if resp.Header.Get("Content-Encoding") == "" {
		t.length = resp.ContentLength
	}
}

// Write passes bytes of the file on, except for the latest ones.
func (t *relayTransfer) Write(p []byte) (int, error) {
	if t.length >= 0 && t.received()+int64(len(p)) > t.length { // the debugger would have a complete file before it is verified
		return 0, t.corrupt(fmt.Errorf("it is longer than %d bytes", t.length))
	}
	t.hash.Write(p)
	t.held = append(t.held, p...)
	if len(t.held) <= heldBytes {
		return len(p), nil
	}
	return len(p), t.send(len(t.held) - heldBytes)
}

// send sends the first n held bytes, after the header if they are the first of the file.
func (t *relayTransfer) send(n int) error {
	if t.sent == 0 {
		header := t.to.Header()
		for name, values := range t.header {
			header[name] = values
		}
		header.Set("Content-Type", "application/octet-stream")
		if t.length >= 0 {
			header.Set("Content-Length", strconv.FormatInt(t.length, 10))
		}
		t.resetOnClose(!t.isElfutils) // after a reset, elfutils may append a second response to the first
	}
	_, err := t.to.Write(t.held[:n])
	t.sent += int64(n)
	t.held = t.held[:copy(t.held, t.held[n:])]
	if err := errors.Join(err, http.NewResponseController(t.to).Flush()); err != nil {
		return &fatalError{errClientGone}
	}
	return nil
}

func (t *relayTransfer) finish() error {
	err := t.send(len(t.held))
	t.resetOnClose(false)
	return err
}
