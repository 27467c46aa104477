package symhttp

import (
	"bytes"
	"crypto/tls"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/valyala/fasthttp"

	"symkeep/internal/symid"
)

// uiRoot is the beginning of all paths of the web interface.
const uiRoot = "/ui/"

// isPage reports whether a path belongs to the web interface. A path of the form NAME/ID/NAME is a key, even
// for a program called ui.
func isPage(path string) bool {
	if path != "/ui" && !strings.HasPrefix(path, uiRoot) {
		return false
	}
	_, err := symid.ParseLookup(path)
	return err != nil
}

// fromBrowser reports whether a person opened the address in a browser. Some debuggers, such as those written
// in Java, accept HTML, but not XHTML.
func fromBrowser(rc *fasthttp.RequestCtx) bool {
	return rc.IsGet() && bytes.Contains(rc.Request.Header.Peek("Accept"), xhtml)
}

var xhtml = []byte("application/xhtml+xml")

// page answers a request for a page of the web interface.
func (h *public) page(rc *fasthttp.RequestCtx, target string) {
	if err := sameOrigin(rc); err != nil {
		h.fail(rc, err)
		return
	}
	v := h.gate.visit(rc)
	r, err := h.pageRequest(rc, v, target)
	if err != nil {
		h.fail(rc, refuse(http.StatusBadRequest, "path %q: %v", clip(target), err))
		return
	}
	h.pages.ServeHTTP(&pageWriter{rc: rc, header: http.Header{}}, r)
}

// pageRequest converts a request for net/http. The handler can read the body while it arrives. The context
// contains the visit.
func (h *public) pageRequest(rc *fasthttp.RequestCtx, v *visit, target string) (*http.Request, error) {
	u, err := url.ParseRequestURI(target)
	if err != nil {
		return nil, err
	}
	r := &http.Request{
		Method: string(rc.Method()), URL: u, RequestURI: target, Host: string(rc.Host()), RemoteAddr: v.from.String(),
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{}, Body: http.NoBody,
	}
	for name, value := range rc.Request.Header.All() {
		r.Header.Add(string(name), string(value))
	}
	if h.cfg.Proxies.usesHTTPS(rc) {
		r.TLS = &tls.ConnectionState{} // pages need it to show the address of the server, and to set cookies
	}
	if n := int64(rc.Request.Header.ContentLength()); n > 0 {
		r.ContentLength, r.Body = n, io.NopCloser(newUploadBody(rc, n, h.cfg.ChunkTimeout))
	}
	return r.WithContext(withVisit(h.base, v)), nil
}

// explainMiss replaces an empty 404 by a page that explains why the symbol is not served.
func (h *public) explainMiss(rc *fasthttp.RequestCtx) {
	show := func(page string) {
		rc.Response.Reset()
		rc.Response.Header.DisableNormalizing()
		h.page(rc, page)
	}
	show(uiRoot + "find?q=" + url.QueryEscape(rawPath(rc)))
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
