package bucket

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"symkeep/internal/sys/watchdog"
)

// maxXML bounds an answer that is not an object. A page of a listing has less than 2 MiB.
const maxXML = 8 << 20

// A transport ends requests that make no progress.
type transport struct {
	next  http.RoundTripper
	stall time.Duration
}

func newTransport(a Access) (*transport, error) {
	t := &transport{a.Transport, a.stallLimit()}
	if t.next != nil {
		return t, nil
	}
	roots, err := trustedRoots(a.CAFile)
	if err != nil {
		return nil, err
	}
	t.next = &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: t.stall}).DialContext,
		TLSClientConfig:     &tls.Config{RootCAs: roots},
		TLSHandshakeTimeout: t.stall,
		MaxIdleConnsPerHost: 64,
		IdleConnTimeout:     15 * time.Second,
		DisableCompression:  true,
		WriteBufferSize:     32 << 10,
	}
	return t, nil
}

// roleTimeout limits one attempt to get the credentials of a role.
const roleTimeout = 5 * time.Second

// roleClient returns the client for the server that issues the credentials of a role.
func roleClient(a Access) *http.Client {
	client := &http.Client{Transport: a.Transport, Timeout: roleTimeout}
	if a.Transport == nil {
		client.Transport = &http.Transport{Proxy: proxyForHTTPS, DisableKeepAlives: true}
	}
	return client
}

// proxyForHTTPS lets requests to STS and Entra use a proxy. The other sources of a role are local to the machine, and use HTTP.
func proxyForHTTPS(req *http.Request) (*url.URL, error) {
	if req.URL.Scheme != "https" {
		return nil, nil
	}
	return http.ProxyFromEnvironment(req)
}

func trustedRoots(file string) (*x509.CertPool, error) {
	if file == "" {
		return nil, nil
	}
	text, err := readText(file, 4<<20)
	if err != nil {
		return nil, err
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if !roots.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s: no certificate found, expected PEM format (BEGIN CERTIFICATE)", file)
	}
	return roots, nil
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	limit := t.stall
	if req.Method == http.MethodPost && req.URL.Query().Has("uploadId") {
		limit *= 10 // some servers copy all parts before they answer
	}
	ctx, dog := watchdog.Start(req.Context(), limit)
	req = req.WithContext(ctx)
	body := &sentBody{ReadCloser: req.Body, ctx: ctx, limit: limit, dog: dog}
	if req.Body != nil && req.Body != http.NoBody {
		body.pace, _ = ctx.Value(paceKey{}).(paceFunc)
		req.Body = body
	}
	resp, err := t.next.RoundTrip(req)
	body.answered()
	if err != nil {
		defer dog.Stop()
		return nil, dog.Explain(err)
	}
	resp.Body = receivedBody{dog.Reader(resp.Body, limit, nil), resp.Body, dog}
	return resp, nil
}

// paceKey is the context key of the paceFunc of an upload.
type paceKey struct{}

type paceFunc func(ctx context.Context, bytes int) error

// PacedPiece is the most bytes that PutPaced sends at a time. It is small, because servers close connections that are idle for
// about 20 s.
const PacedPiece = 16 << 10

// A sentBody reports the progress of a request to its watchdog, and limits its rate.
type sentBody struct {
	io.ReadCloser
	ctx   context.Context
	pace  paceFunc // may be nil
	limit time.Duration

	mu  sync.Mutex
	dog *watchdog.Watchdog // nil after the answer, which can arrive before the end of the body
}

// Read implements io.Reader.
func (b *sentBody) Read(p []byte) (int, error) {
	b.allow(b.limit)
	if b.pace == nil {
		return b.ReadCloser.Read(p)
	}
	n, err := b.ReadCloser.Read(p[:min(len(p), PacedPiece)])
	if n > 0 {
		b.allow(math.MaxInt64)
		defer b.allow(b.limit)
		if err := b.pace(b.ctx, n); err != nil {
			return 0, err
		}
	}
	return n, err
}

func (b *sentBody) allow(limit time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.dog != nil {
		b.dog.Reset(limit)
	}
}

func (b *sentBody) answered() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.dog = nil
}

type receivedBody struct {
	io.Reader
	body io.Closer
	dog  *watchdog.Watchdog
}

// Close implements io.Closer.
func (b receivedBody) Close() error {
	defer b.dog.Stop()
	return b.body.Close()
}

// readAnswer reads and closes the body of an answer that is not an object.
func readAnswer(resp *http.Response) ([]byte, error) {
	defer resp.Body.Close()
	return io.ReadAll(io.LimitReader(resp.Body, maxXML))
}
