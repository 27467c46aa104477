package symhttp

import (
	"bytes"
	"crypto/tls"
	"io"
	"net/http"
	"net/url"
	"strings"

	"context"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
)

// uiRoot is the beginning of all paths of the web interface.
const uiRoot = "/ui/"

// IsPage reports whether a path belongs to the web interface. A path of the form NAME/ID/NAME is a key, even
// for a program called ui.
func IsPage(path string) bool {
	if path != "/ui" && !strings.HasPrefix(path, uiRoot) {
		return false
	}
	return !isLookup(path)
}

// FromBrowser reports whether a person opened the address in a browser. Some debuggers, such as those written
// in Java, accept HTML, but not XHTML.
func FromBrowser(rc *fasthttp.RequestCtx) bool {
	return rc.IsGet() && bytes.Contains(rc.Request.Header.Peek("Accept"), xhtml)
}

var xhtml = []byte("application/xhtml+xml")

// page answers a request for a page of the web interface.
func (s *Server) page(rc *fasthttp.RequestCtx, target string) {
	if err := sameOrigin(rc); err != nil {
		s.Fail(rc, err)
		return
	}
	ctx := s.public.gate.BeginVisit(context.WithValue(s.base, browserConnKey{}, rc.Conn()), rc)
	if _, private := s.cfg.Proxies.Client(rc); !private {
		ctx = api.WithUnencryptedVisit(ctx)
	}
	r, err := s.pageRequest(rc, target)
	if err != nil {
		s.Fail(rc, Refuse(http.StatusBadRequest, "path %q: %v", Clip(target), err))
		return
	}
	s.public.pages.ServeHTTP(&pageWriter{rc: rc, header: http.Header{}}, r.WithContext(ctx))
	s.drainLate(rc) // the page Find may refuse a large file, for example if the login has expired
}

// pageRequest converts a request for net/http. The handler can read the body while it arrives.
func (s *Server) pageRequest(rc *fasthttp.RequestCtx, target string) (*http.Request, error) {
	u, err := url.ParseRequestURI(target)
	if err != nil {
		return nil, err
	}
	from, _ := s.cfg.Proxies.Client(rc)
	r := &http.Request{
		Method: string(rc.Method()), URL: u, RequestURI: target, Host: string(rc.Host()), RemoteAddr: from.String(),
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{}, Body: http.NoBody,
	}
	for name, value := range rc.Request.Header.All() {
		r.Header.Add(string(name), string(value))
	}
	if s.cfg.Proxies.UsesHTTPS(rc) {
		r.TLS = &tls.ConnectionState{} // pages need it to show the address of the server, and to set cookies
	}
	if n := int64(rc.Request.Header.ContentLength()); n > 0 || n == chunked {
		r.ContentLength, r.Body = n, io.NopCloser(newUploadBody(rc, n, s.cfg.ChunkTimeout))
	}
	return r, nil
}

// RedirectToPages sends a person who has opened the address of the server to the web interface, and reports whether it did. The
// request needs no token, because the pages ask for a login themselves.
func (s *Server) RedirectToPages(rc *fasthttp.RequestCtx) bool {
	if s.public.pages == nil || !FromBrowser(rc) {
		return false
	}
	rc.Response.Header.Set("Location", uiRoot)
	Empty(rc, http.StatusSeeOther)
	return true
}

// ExplainMiss replaces an empty 404 by a page that explains why the symbol is not served, if the server has a web interface.
func (s *Server) ExplainMiss(rc *fasthttp.RequestCtx) {
	if s.public.pages == nil {
		return
	}
	show := func(page string) {
		rc.Response.Reset()
		rc.Response.Header.DisableNormalizing()
		s.page(rc, page)
	}
	show(uiRoot + "find?q=" + url.QueryEscape(RawPath(rc)))
	if login := string(rc.Response.Header.Peek("Location")); login != "" { // browsers do not follow the redirect of a 404
		show(login)
	}
	rc.SetStatusCode(http.StatusNotFound)
}

// A pageWriter is the http.ResponseWriter of one page.
type pageWriter struct {
	rc     *fasthttp.RequestCtx
	header http.Header
	begun  bool
}

// Header implements http.ResponseWriter.
func (w *pageWriter) Header() http.Header { return w.header }

// WriteHeader implements http.ResponseWriter.
func (w *pageWriter) WriteHeader(status int) {
	if w.begun {
		return
	}
	w.begun = true
	w.rc.SetStatusCode(status)
	for name, values := range w.header {
		for _, value := range values {
			w.rc.Response.Header.Add(name, value)
		}
	}
}

// Write implements http.ResponseWriter.
func (w *pageWriter) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	w.rc.Response.AppendBody(p)
	return len(p), nil
}
