package api

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/upstream"
)

// This file has the client of the routes for debuggers. Their answers have no JSON and do not name the node.

// HeaderUpstreamDown, in an answer with status 404, names an upstream that may have the file but is down.
const HeaderUpstreamDown = upstream.HeaderDown

// HeaderProbe marks a request for a file that probably isn't the cluster's, such as a system library. Nodes don't list its miss
// among the missing symbols.
const HeaderProbe = "X-Symkeep-Probe"

// ErrUpstreamDown comes together with catalog.ErrNotFound if an answer has HeaderUpstreamDown.
var ErrUpstreamDown = errors.New("an upstream is down")

// ErrEmbedsSource refuses the download of one file. It wraps ErrRefused.
var ErrEmbedsSource = errmsg.Errorf(ErrRefused, "the file embeds source code, so it requires a token with access to source files")

// HeaderTokenError, in a refusal to a debugger, says why its token was not accepted.
const HeaderTokenError = "X-Symkeep-Token-Error"

// A TokenError is ErrRefused with the text of HeaderTokenError.
type TokenError string

// Error implements error.
func (e TokenError) Error() string { return string(e) }

// Unwrap returns ErrRefused.
func (TokenError) Unwrap() error { return ErrRefused }

// HeaderNoBinary, in the 404 of a probe for a dSYM, says that the binary with that UUID is missing too.
const HeaderNoBinary = "X-Symkeep-No-Binary"

// A MissError is catalog.ErrNotFound with the details that a node has sent.
type MissError struct {
	Uncertain bool // an upstream may have the file, but has failed or is still being asked
	NoBinary  bool // see HeaderNoBinary
}

// Error implements error.
func (*MissError) Error() string { return catalog.ErrNotFound.Error() }

// Unwrap returns catalog.ErrNotFound.
func (*MissError) Unwrap() error { return catalog.ErrNotFound }

type missHeaders struct {
	MissError
	upstreamDown string
	withheld     string
	token        TokenError
}

func readMissHeaders(h http.Header) missHeaders {
	miss := MissError{Uncertain: h.Get(upstream.HeaderReason) != "", NoBinary: h.Get(HeaderNoBinary) != ""}
	return missHeaders{miss, h.Get(HeaderUpstreamDown), h.Get(HeaderWithheld), TokenError(h.Get(HeaderTokenError))}
}

// HasToken reports whether requests carry a token.
func (c *Client) HasToken() bool { return c.token.Load() != nil }

// Fingerprint returns a hash of the server's address and the credentials.
func (c *Client) Fingerprint() string {
	var secret string
	if token := c.token.Load(); token != nil {
		secret = token.secret
	}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q %q %q", c.base, c.user, secret)))
}

// UseDebuggerToken is UseToken for a client that only requests symbols. It also accepts a token for debuggers, which may be sent
// without https.
func (c *Client) UseDebuggerToken(secret string) error {
	secret = access.Canonical(strings.TrimSpace(secret))
	if kind, err := access.ParseSecret(secret); err != nil || kind != access.Debugger {
		return c.UseToken(secret)
	}
	c.token.Store(&clientToken{secret: secret})
	return nil
}

// Ping returns an error unless the server is a node, and lets this client request symbols.
func (c *Client) Ping(ctx context.Context) error {
	const greeting = "symkeep "
	resp, err := c.Symbol(ctx, http.MethodGet, "pingme.txt", nil)
	if errors.Is(err, catalog.ErrNotFound) {
		return c.wrongServer()
	}
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 1<<10))
	switch {
	case err != nil:
		return c.sendError(resp.Request, err)
	case !strings.HasPrefix(string(text), greeting):
		return c.wrongServer()
	}
	return nil
}

// Symbol requests a lookup path as a debugger does, with GET or HEAD. The path is not escaped and has no leading slash. The caller
// closes the body. After a miss the error wraps catalog.ErrNotFound.
func (c *Client) Symbol(ctx context.Context, method, path string, header http.Header) (*http.Response, error) {
	req, err := c.request(ctx, method, (&url.URL{Path: "/" + path}).EscapedPath(), nil)
	if err != nil {
		return nil, err
	}
	maps.Copy(req.Header, header)
	used := c.addCredentials(req)
	resp, err := c.do(req)
	job, _ := ctx.Value(jobTokenKey{}).(JobToken)
	if hasStatus(err, http.StatusUnauthorized) && job != nil && !c.hasToken() && c.login(ctx, job, used) == nil {
		resp, err = c.repeat(req)
	}
	switch e, _ := errors.AsType[*Error](err); {
	case e != nil && e.miss.withheld == WithheldEmbedded && e.miss.token != "":
		return nil, fmt.Errorf("%s: %w, but %w", path, ErrEmbedsSource, e.miss.token)
	case e != nil && e.miss.withheld == WithheldEmbedded:
		return nil, fmt.Errorf("%s: %w", path, ErrEmbedsSource)
	case hasStatus(err, http.StatusNotFound) && e.miss.upstreamDown != "":
		return nil, fmt.Errorf("%s: %w: %w: %.80s", path, &MissError{Uncertain: true}, ErrUpstreamDown, e.miss.upstreamDown)
	case hasStatus(err, http.StatusNotFound):
		return nil, fmt.Errorf("%s: %w", path, &e.miss.MissError)
	case hasStatus(err, http.StatusUnauthorized):
		why := errors.New("the token is missing, invalid or expired")
		if e.miss.token != "" {
			why = e.miss.token
		}
		return nil, errmsg.New(ErrRefused, remedy.Say("run `symkeep login`, or set SYMKEEP_TOKEN or --token-file"), "%s: %w", c.base, why)
	}
	return resp, err
}

func hasStatus(err error, status int) bool {
	var e *Error
	return errors.As(err, &e) && e.Status == status
}

// A Download passes the errors of Body through BrokenDownload, so that callers of io.Copy can distinguish them from errors of the disk.
type Download struct{ Body io.Reader }

// Read implements io.Reader.
func (d Download) Read(p []byte) (int, error) {
	n, err := d.Body.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = BrokenDownload(err)
	}
	return n, err
}

// BrokenDownload returns the error for a body that cannot be read. It wraps catalog.ErrUnavailable, because a retry may succeed.
func BrokenDownload(cause error) error {
	return errmsg.Errorf(catalog.ErrUnavailable, "the download is truncated or corrupt: %v", cause)
}
