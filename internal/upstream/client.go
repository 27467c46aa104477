package upstream

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// ErrMiss says that the upstream does not have the file.
var ErrMiss = errors.New("the upstream does not have the file")

// HeaderWithheld is in the answer of a node that refuses a request only because it may not read source code.
const HeaderWithheld = "X-Symkeep-Withheld"

// HeaderInvalidToken is in a node's answer without a file, if the node has ignored the request's token.
const HeaderInvalidToken = "X-Symkeep-Invalid-Token"

// ErrUncertainMiss is the cause of an OutageError if another site does not have the file, but could not ask all of its upstreams.
var ErrUncertainMiss = errors.New("it is a symkeep cluster, and one of its own upstreams has failed")

// An OutageError says that the upstream may not work now for any key. Other errors concern one key only.
type OutageError struct {
	Err        error
	RetryAfter time.Duration // 0 unless the upstream has asked for a pause
	Status     int           // 0 if there was no answer
}

// Error implements error.
func (e *OutageError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *OutageError) Unwrap() error { return e.Err }

// IsTransient reports whether the upstream is overloaded or restarting, or has broken a connection. The same request may then work a
// moment later. Status 500 doesn't count, because some servers send it for every miss.
func (e *OutageError) IsTransient() bool {
	switch e.Status {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable:
		return true
	}
	return errors.Is(e.Err, io.ErrUnexpectedEOF) || errors.Is(e.Err, io.EOF) || isBrokenRead(e.Err)
}

func isBrokenRead(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "read" && !op.Timeout()
}

const (
	// MaxRequests is the number of files that a node should request from one upstream at the same time.
	MaxRequests = 128

	maxRedirects  = 10
	maxRetryAfter = time.Hour
	maxIgnored    = 64 << 10 // bytes of an unwanted body that are read, so that the connection can be used again
)

// An Environment has what the clients of a node share. The zero value uses the network of the system, and has no secrets.
type Environment struct {
	UserAgent string
	// Secret returns the secret with a name. A Client calls it for each request, so a new secret needs no restart.
	Secret  func(name string) (string, error)
	Dial    func(ctx context.Context, network, addr string) (net.Conn, error)
	Resolve func(ctx context.Context, network, host string) ([]netip.Addr, error)
	// Answered is called with the time of each answer without a file that shows that the server runs.
	Answered func(took time.Duration)
}

// A Client sends requests to one upstream. It limits only the time for connecting.
type Client struct {
	upstream  catalog.Upstream
	env       Environment
	transport *http.Transport
	layout    layout
}

// NewClient returns the client for a valid upstream. The caller closes it.
func NewClient(u catalog.Upstream, env Environment) *Client {
	if env.Dial == nil {
		env.Dial = (&net.Dialer{Timeout: connectTimeout}).DialContext
	}
	if env.Resolve == nil {
		env.Resolve = net.DefaultResolver.LookupNetIP
	}
	if env.Secret == nil {
		env.Secret = func(name string) (string, error) { return "", fmt.Errorf("secret %q: this node has no secrets", name) }
	}
	c := &Client{upstream: u, env: env, layout: layout{lastHit: map[catalog.SymbolKind]form{}}}
	// IIS renegotiates TLS 1.2 after the request if a site accepts client certificates.
	tlsConfig := &tls.Config{RootCAs: authorities(u.Authority), Renegotiation: tls.RenegotiateFreelyAsClient}
	c.transport = &http.Transport{
		Proxy: c.proxy, DialContext: c.dial, TLSClientConfig: tlsConfig, TLSHandshakeTimeout: time.Minute,
		MaxIdleConns: 2 * MaxRequests, MaxIdleConnsPerHost: MaxRequests, IdleConnTimeout: time.Minute, MaxResponseHeaderBytes: 64 << 10,
		DisableCompression: true, // the child process unpacks files, and recognizes compression by content
	}
	return c
}

// authorities returns the authorities of the system together with additional ones. nil stands for those of the system.
func authorities(pem string) *x509.CertPool {
	if pem == "" {
		return nil
	}
	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool()
	}
	pool.AppendCertsFromPEM([]byte(pem))
	return pool
}

// Close closes idle connections.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// A Download is the body of an answer with status 200. It may be compressed, and it may be a wrong file. The caller closes it.
type Download struct {
	io.ReadCloser
	Size    int64  // bytes; -1 if the upstream does not say
	URL     string // at the upstream, before any redirect
	Cabinet bool   // URL has the name of a cabinet

	Digest catalog.Digest // of the unpacked file; zero if the upstream does not say
}

// open requests one place. It returns an error unless the status is 200.
func (c *Client) open(ctx context.Context, p place, r Request) (*Download, error) {
	address := c.upstream.URL + "/" + p.path
	resp, err := c.follow(ctx, address, r)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		defer discard(resp)
		if c.upstream.Own && isUnsupportedProtocol(resp, p) {
			return nil, ErrMiss
		}
		return nil, c.statusError(resp, r.Checksum)
	}
	d := &Download{ReadCloser: resp.Body, Size: resp.ContentLength, URL: address, Cabinet: p.content == packedFile}
	if !d.Cabinet {
		d.Digest = catalog.DigestOfETag(resp.Header.Get("ETag"))
	}
	return d, nil
}

// Probe asks for a file that no server has. It returns nil if the upstream answers with a miss.
func (c *Client) Probe(ctx context.Context) error {
	c.layout.expireTiers() // an operator may test a store that was just converted
	r := probeRequest(c.upstream)
	err := c.probe(ctx, r)
	if status := refusedWith(err); (status == http.StatusBadRequest || status == http.StatusForbidden) && c.mayNeedChecksum(r.Checksum) {
		return c.probe(ctx, checksumProbe())
	}
	return err
}

// mayNeedChecksum reports whether the upstream may have refused a request because its checksum was empty, as GitLab and NuGet do.
func (c *Client) mayNeedChecksum(checksum string) bool {
	return checksum == "" && c.upstream.HasKind(catalog.SymbolPortablePDB)
}

func (c *Client) probe(ctx context.Context, r Request) error {
	if c.upstream.Own {
		r.Relay.Hops = MaxHops - 1 // another site works even if its upstreams do not
	}
	d, err := c.open(ctx, place{path: Paths(c.upstream.Protocol, r.Key)[0]}, r)
	if errors.Is(err, ErrMiss) {
		return nil
	}
	if err != nil {
		return err
	}
	defer d.Close()
	if _, err := io.Copy(io.Discard, io.LimitReader(d, maxIgnored)); err != nil {
		return &OutageError{Err: fmt.Errorf("the response is truncated: %w", err)}
	}
	return errmsg.New(nil, remedy.Say("check the URL, and whether the response comes from a proxy or a login page"),
		"status 200 for a file that does not exist, expected 404")
}

// send sends one request.
func (c *Client) send(ctx context.Context, to *url.URL, r Request) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, to.String(), nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("User-Agent", c.env.UserAgent)
	req.Header.Set("Accept-Encoding", "gzip")
	if c.upstream.Own || strings.Contains(to.Path, "/buildid/") { // another site sends large ELF files as zstd
		req.Header.Set("Accept-Encoding", "gzip, zstd")
	}
	req.Header.Set("X-TFS-FedAuthRedirect", "Suppress") // Azure DevOps then answers a bad login with 401, and not with a page
	c.setRelay(req.Header, r.Relay)
	if r.Checksum != "" {
		req.Header["SymbolChecksum"] = []string{r.Checksum}
	}
	if c.upstream.Secret != "" && c.isConfigured(to) {
		secret, err := c.env.Secret(c.upstream.Secret)
		if err != nil {
			return nil, err
		}
		if user, password, ok := strings.Cut(secret, ":"); ok {
			req.SetBasicAuth(user, password)
		} else {
			req.Header.Set("Authorization", "Bearer "+secret)
		}
	}
	began := time.Now()
	resp, err := c.transport.RoundTrip(req)
	if err != nil {
		return nil, &OutageError{Err: fmt.Errorf("no response from %s: %w", to.Host, err)}
	}
	if took := time.Since(began); c.env.Answered != nil && showsLife(resp.StatusCode, took) {
		c.env.Answered(took)
	}
	return resp, nil
}

// showsLife reports whether an answer is complete, and neither comes from a gateway nor follows a timeout in the server.
func showsLife(status int, took time.Duration) bool {
	if status == http.StatusInternalServerError || status == http.StatusRequestTimeout {
		return took < slowFailure
	}
	return status >= http.StatusBadRequest && status < http.StatusBadGateway
}

// proxy returns the proxy for a request, or nil if there is none.
func (c *Client) proxy(req *http.Request) (*url.URL, error) {
	if c.upstream.Proxy == "" {
		return http.ProxyFromEnvironment(req)
	}
	u, err := url.Parse(c.upstream.Proxy)
	if err != nil || c.upstream.ProxySecret == "" {
		return u, err
	}
	secret, err := c.env.Secret(c.upstream.ProxySecret)
	user, password, _ := strings.Cut(secret, ":")
	u.User = url.UserPassword(user, password)
	return u, err
}

// A refusal is an answer whose status means neither a miss nor an outage.
type refusal struct {
	status int
	text   string
}

// Error implements error.
func (r *refusal) Error() string { return r.text }

// refusedWith returns the status of a refusal, and 0 for other errors.
func refusedWith(err error) int {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r.status
	}
	return 0
}

// statusError returns the meaning of an answer without a file.
func (c *Client) statusError(resp *http.Response, checksum string) error {
	status := resp.StatusCode
	text := strings.TrimSpace(fmt.Sprintf("status %d %s", status, http.StatusText(status)))
	switch {
	case resp.Header.Get(HeaderInvalidToken) != "": // the other site may have the file for a valid token
		return errmsg.Advise(&refusal{http.StatusUnauthorized, "the server does not accept the token"}, remedy.Say("check the upstream's secret"))
	case status == http.StatusNotFound && resp.Header.Get(HeaderDown)+resp.Header.Get(HeaderReason) != "":
		return &OutageError{Err: ErrUncertainMiss, Status: status}
	case status == http.StatusNotFound, status == http.StatusGone, status == http.StatusForbidden && c.upstream.ForbiddenIsMiss:
		return ErrMiss
	case resp.Header.Get(HeaderWithheld) != "": // the other site works, but gives source code only to those with a token
		return ErrMiss
	case status >= 500, status == http.StatusTooManyRequests, status == http.StatusRequestTimeout:
		return &OutageError{Err: errors.New(text), Status: status, RetryAfter: retryAfter(resp.Header.Get("Retry-After"), time.Now())}
	}
	meaning, advice := c.explain(resp, checksum)
	return errmsg.Advise(&refusal{status, text + meaning}, remedy.Say("%s", advice))
}

// explain returns the end of the text of a refusal, and what to do about it. Either may be empty.
func (c *Client) explain(resp *http.Response, checksum string) (meaning, advice string) {
	const unexpected = ", expected 200 or 404"
	switch resp.StatusCode {
	case http.StatusBadRequest:
		if c.mayNeedChecksum(checksum) {
			advice = "if the server has only portable PDBs, add it with --needs-checksum"
		}
		return unexpected, advice
	case http.StatusUnauthorized:
		if wantsWindowsLogin(resp.Header) {
			return ": the server requires Windows authentication, which symkeep does not support",
				"enable Basic authentication on it, or mount its store and run symkeep import --follow"
		}
		return "", "check the upstream's secret"
	case http.StatusNonAuthoritativeInfo: // Source: dotnet/diagnostics#1320
		return ", which suggests a login page", "check the upstream's secret (for Azure DevOps, use the form :TOKEN)"
	case http.StatusForbidden:
		advice = fmt.Sprintf("check the upstream's secret, and whether the server accepts this node's address and its user agent %q", c.env.UserAgent)
		if isFromBucket(resp) {
			advice = "check the upstream's secret, or add it with --forbidden-is-miss if it is a public bucket"
		}
		if c.mayNeedChecksum(checksum) {
			advice += "; if the server has only portable PDBs, add it with --needs-checksum"
		}
		return "", advice
	case http.StatusProxyAuthRequired:
		return "", "check the proxy secret"
	}
	return unexpected, ""
}

// isFromBucket reports whether an error response looks like that of an object store. S3, Google Cloud Storage and Azure describe errors
// in XML, and a CDN passes that on. Web servers and firewalls send HTML or plain text.
func isFromBucket(resp *http.Response) bool {
	mediaType, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type"))
	return mediaType == "application/xml" || mediaType == "text/xml" || resp.Header.Get("X-Amz-Request-Id") != ""
}

// wantsWindowsLogin reports whether a server offers Kerberos or NTLM, and no scheme that works with a secret.
func wantsWindowsLogin(h http.Header) bool {
	schemes := strings.ToLower(strings.Join(h.Values("WWW-Authenticate"), " "))
	offers := func(scheme string) bool { return strings.Contains(schemes, scheme) }
	return (offers("negotiate") || offers("ntlm")) && !offers("basic") && !offers("bearer")
}

// retryAfter returns the pause that a header Retry-After asks for, or 0. Source: RFC 9110 section 10.2.3.
func retryAfter(header string, now time.Time) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	if at, err := http.ParseTime(header); err == nil {
		return min(max(at.Sub(now), 0), maxRetryAfter)
	}
	return 0
}

func discard(resp *http.Response) {
	_, _ = io.CopyN(io.Discard, resp.Body, maxIgnored)
	resp.Body.Close()
}
