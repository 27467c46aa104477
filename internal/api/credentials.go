package api

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// HeaderToken is the header for the token if the URL of the server has a password, which needs the header
// Authorization.
const HeaderToken = "X-Symkeep-Token"

// UseToken sends an API token with all following requests. The error wraps catalog.ErrInvalid if the text is
// not the secret of such a token, or if others could read it, because the URL is not https.
func (c *Client) UseToken(secret string) error {
	secret = strings.TrimSpace(secret)
	switch kind, err := access.ParseSecret(secret); {
	case err != nil:
		return err
	case kind != access.API:
		return errmsg.New(catalog.ErrInvalid, remedy.Say("use a token with the reader role or higher, which starts with %s", access.API),
			"this command needs an API token, but got a debugger token (%s), which can only download files", kind)
	}
	if err := c.CheckPrivate(); err != nil {
		return err
	}
	c.token.Store(&clientToken{secret: secret})
	return nil
}

// CheckPrivate returns an error that wraps catalog.ErrInvalid if others could read a token on its way to the server.
func (c *Client) CheckPrivate() error {
	u, err := url.Parse(c.base)
	if err != nil {
		return err
	}
	if u.Scheme != "https" && !catalog.IsLoopback(u.Hostname()) {
		return errmsg.New(catalog.ErrInvalid, remedy.Say("use https://%s", u.Host), "%s: tokens are only sent over HTTPS, so that they cannot be intercepted", c.base)
	}
	return nil
}

// addCredentials adds the password and the token to a request. It returns the token, or nil if there is none.
func (c *caller) addCredentials(req *http.Request) *clientToken {
	req.URL.User = c.user
	token := c.token.Load()
	switch {
	case token == nil:
	case c.user != nil:
		req.Header.Set(HeaderToken, token.secret)
	default:
		req.Header.Set("Authorization", "Bearer "+token.secret)
	}
	return token
}

// TrustCA adds certificate authorities to those that the system trusts. Call it before the first request.
func (c *Client) TrustCA(pem []byte) error {
	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool()
	}
	if !pool.AppendCertsFromPEM(pem) {
		return errmsg.Errorf(catalog.ErrInvalid, "no certificate found; expected PEM (-----BEGIN CERTIFICATE-----) or DER format")
	}
	for _, h := range []*http.Client{c.http, c.fresh} {
		t := h.Transport.(*http.Transport)
		if t.TLSClientConfig == nil {
			t.TLSClientConfig = &tls.Config{}
		}
		t.TLSClientConfig.RootCAs = pool
	}
	return nil
}

// An Authority is the last certificate in the chain that a server shows.
type Authority struct {
	Certificate *x509.Certificate // nil for plain HTTP
	Trusted     bool              // the client has verified the chain
}

// Authority returns the authority of the server. If the client does not trust it, the server gets no request.
func (c *Client) Authority(ctx context.Context) (Authority, error) {
	var a Authority
	last := func(chain []*x509.Certificate) {
		if len(chain) > 0 {
			a.Certificate = chain[len(chain)-1]
		}
	}
	req, err := c.request(ctx, "GET", "/livez", nil)
	if err != nil {
		return a, err
	}
	resp, err := c.fresh.Do(req)
	var untrusted *tls.CertificateVerificationError
	switch {
	case errors.As(err, &untrusted):
		last(untrusted.UnverifiedCertificates)
		return a, nil
	case err != nil:
		return a, c.sendError(req, err)
	case resp.TLS != nil:
		last(resp.TLS.PeerCertificates)
		a.Trusted = true
	}
	return a, resp.Body.Close()
}

// explainRefusal chooses the remedy for a request that a node has refused, because only the client knows where its token came from.
func (c *caller) explainRefusal(e *Error) {
	const getToken = "get a token from `symkeep token create`, then run `symkeep login` or set SYMKEEP_TOKEN"
	token := c.token.Load()
	anonymous := token == nil && c.user == nil && !strings.Contains(c.base, "/t/")
	switch {
	case e.Remedy.ID == remedy.SendToken: // that is worded for other clients
		e.Reword(e.Text, remedy.Say(getToken))
	case !e.Remedy.IsZero():
	case anonymous:
		e.Reword(e.Text, remedy.Say(getToken))
	case token != nil && token.until != nil:
		e.Reword(e.Text, remedy.Say("check the trust rule for this CI job with `symkeep cluster trust list`"))
	default:
		e.Reword(e.Text, remedy.Say("set SYMKEEP_TOKEN or --token-file to a token with the required permission"))
	}
}
