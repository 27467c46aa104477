package api_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/fulltest"
)

// TestRedirect: a proxy's redirect is told rather than followed, which would turn a
// POST into a GET.
func TestRedirect(t *testing.T) {
	asked := 0
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked++
		http.Redirect(w, r, "https://symbols.example/elsewhere", http.StatusMovedPermanently)
	}))
	defer s.Close()
	c, err := api.NewClient(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, err = c.Open(t.Context(), api.OpenRequest{IdempotencyKey: "k"})
	if !errors.Is(err, api.ErrWrongServer) || !strings.Contains(err.Error(), "https://symbols.example/elsewhere") || asked != 1 {
		t.Errorf("Open at a redirect = %v after %d requests, want ErrWrongServer with the URL after one", err, asked)
	}
}

// TestAnswerCut: an answer that breaks off is as good as none, also where nothing
// in it matters.
func TestAnswerCut(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Length", "100")
		io.WriteString(w, "{")
	}))
	defer s.Close()
	c, err := api.NewClient(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.Retry(t.Context(), "p"); !errors.Is(err, catalog.ErrUnavailable) {
		t.Errorf("Retry with its answer cut = %v, want ErrUnavailable", err)
	}
	if _, err := c.Cluster(t.Context()); !errors.Is(err, catalog.ErrUnavailable) {
		t.Errorf("Cluster with its answer cut = %v, want ErrUnavailable", err)
	}
}

// TestWrongServer: what is no symkeep server is told from one that is away for now, whose
// answers may be cut off anywhere.
func TestWrongServer(t *testing.T) {
	raw := func(answer string) string {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { ln.Close() })
		go func() {
			for {
				conn, err := ln.Accept()
				if err != nil {
					return
				}
				http.ReadRequest(bufio.NewReader(conn))
				io.WriteString(conn, answer)
				conn.Close()
			}
		}()
		return "http://" + ln.Addr().String()
	}
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	secure := httptest.NewUnstartedServer(http.NotFoundHandler())
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	const page = "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: 6\r\n\r\n<html>"
	for _, tt := range []struct {
		url  string
		err  error
		text string
	}{
		{web.URL, api.ErrWrongServer, web.URL + "/api/v1/cluster: returned 404 Not Found 404 page not found: this is not a symkeep server"},
		{"https" + strings.TrimPrefix(web.URL, "http"), api.ErrWrongServer, "this port does not use HTTPS; use http://"},
		{secure.URL, api.ErrWrongServer, "its certificate is not trusted: x509: certificate signed by unknown authority; to trust it"},
		{"http" + strings.TrimPrefix(secure.URL, "https"), api.ErrWrongServer, "this port requires HTTPS; use https://"},
		{raw("\x15\x03\x01\x00\x02\x02\x46"), api.ErrWrongServer, "is not a symkeep server"},
		{"https" + strings.TrimPrefix(raw("\x15\x03\x03\x00\x02\x02\x70"), "http"), api.ErrWrongServer, "this port does not use HTTPS; use http://127.0.0.1:"},
		{raw("SSH-2.0-OpenSSH_9.9\r\n"), api.ErrWrongServer, "is not a symkeep server"},
		{raw(page), api.ErrWrongServer, "is not a symkeep server"},
		{raw("HTTP/1.1 200 OK\r\nContent-Length: 15\r\n\r\n{\"status\":\"ok\"}"), api.ErrWrongServer, "is not a symkeep server"},
		{raw("HTTP/1.1 204 No Content\r\n\r\n"), api.ErrWrongServer, "is not a symkeep server"},
		{raw("HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\n{"), catalog.ErrUnavailable, "response is truncated"},
		{raw(""), catalog.ErrUnavailable, "no response"},
		{raw("wrong cluster key\n"), catalog.ErrUnavailable, "this is not an HTTP port; use the node's HTTP port"},
		{"https" + strings.TrimPrefix(raw("\x15\x03\x03\x00\x02\x02\x78"), "http"), catalog.ErrUnavailable, "use the node's HTTP port"},
		{raw("HT"), catalog.ErrUnavailable, ""},
		{raw("HTTP/1.1 20"), catalog.ErrUnavailable, ""},
		{raw("HTTP/1.1 401 Unauthorized\r\nContent-Length: 0\r\n\r\n"), api.ErrRefused, "add the username and password to --server"},
		{raw("HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n"), nil, "returned 413 Too Large: a reverse proxy limits the upload size"},
		{raw("HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n"), catalog.ErrUnavailable, "/api/v1/cluster: returned 502 Bad Gateway"},
	} {
		c, err := api.NewClient(tt.url)
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.Cluster(t.Context())
		if err == nil || tt.err != nil && !errors.Is(err, tt.err) || errors.Is(err, api.ErrWrongServer) && errors.Is(err, catalog.ErrUnavailable) || !strings.Contains(errmsg.Line(err), tt.text) {
			t.Errorf("Cluster at %s = %v, want %v with %q", tt.url, err, tt.err, tt.text)
		}
		c.Close()
	}
}

// TestProxyLimit: nginx takes 1 MiB unless it is told to take more.
func TestProxyLimit(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusRequestEntityTooLarge) }))
	defer s.Close()
	c, err := api.NewClient(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Cluster(t.Context()); err == nil || !strings.Contains(errmsg.Line(err), "client_max_body_size") {
		t.Errorf("an answer 413 without a node = %v, want what to do", err)
	}
}

// TestSameFailure: a failure that may pass is told at once, and in the same words each time.
func TestSameFailure(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := w.(http.Hijacker).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		conn.(*net.TCPConn).SetLinger(0) // a reset
		conn.Close()
	}))
	defer s.Close()
	c, err := api.NewClient(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	begun := time.Now()
	_, first := c.Cluster(t.Context())
	_, second := c.Cluster(t.Context())
	if took := time.Since(begun); fulltest.TooSlow(took, time.Second) {
		t.Errorf("two resets were told after %s, want no wait to see what the server is", took)
	}
	if first == nil || second == nil || errmsg.Line(first) != errmsg.Line(second) || !strings.Contains(errmsg.Line(first), ": read tcp "+s.Listener.Addr().String()+": read: connection reset by peer;") {
		t.Errorf("a reset is told as %v, then as %v, want both times the server's end alone", first, second)
	}
}

// TestPassword: that of a server goes with requests and into no text.
func TestPassword(t *testing.T) {
	const password = "s3cret"
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, got, _ := r.BasicAuth(); user != "bot" || got != password {
			t.Errorf("%s %s came from %q with the password %q", r.Method, r.URL, user, got)
		}
		io.WriteString(w, "no JSON")
	}))
	c, err := api.NewClient(strings.Replace(s.URL, "//", "//bot:"+password+"@", 1))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ask := func() []error {
		_, cluster := c.Cluster(t.Context())
		_, _, state := c.UploadOffset(t.Context(), "", catalog.Digest{})
		_, sent := c.Upload(t.Context(), "", catalog.Digest{}, 0, 1, strings.NewReader("x"))
		_, _, blob := c.Blob(t.Context(), catalog.Digest{})
		return []error{cluster, state, sent, blob, c.Live(t.Context())}
	}
	told := ask()
	s.Close()
	told = append(told, ask()...)
	for _, bad := range []string{"ftp://bot:s3cret@a", "http://bot:s3cret#@a"} {
		_, err := api.NewClient(bad)
		told = append(told, err)
	}
	if text := fmt.Sprint(c.Base(), told); strings.Contains(text, password) || !strings.Contains(text, "//bot:xxxxx@127.0.0.1") {
		t.Errorf("texts = %s, want them with the server and without its password", text)
	}
}

// TestLive: whatever the server says over a connection of its own is a sign of life.
func TestLive(t *testing.T) {
	var made atomic.Int32
	stopped := make(chan struct{})
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path != "/symbols/livez":
			t.Errorf("asked for %s, want /symbols/livez", r.URL.Path)
		case made.Load() > 2:
			<-stopped
		default:
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	s.Config.ConnState = func(_ net.Conn, st http.ConnState) {
		if st == http.StateNew {
			made.Add(1)
		}
	}
	s.Start()
	defer s.Close()
	defer close(stopped)
	c, err := api.NewClient(s.URL + "/symbols/")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for i := range 2 {
		if err := c.Live(t.Context()); err != nil || made.Load() != int32(i+1) {
			t.Errorf("Live of a server that is not well = %v over connection %d, want nil over %d", err, made.Load(), i+1)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := c.Live(ctx); !errors.Is(err, catalog.ErrUnavailable) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Live of a server that does not answer = %v, want ErrUnavailable for the deadline", err)
	}
}
