package api

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
)

// This file detects servers that are no symkeep nodes. A push does not retry with such a
// server, but does with one that is unreachable.

// wrongServer is the error for a server that does not answer as a node does.
func (c *caller) wrongServer() error {
	u, err := url.Parse(c.base)
	if err != nil {
		return err
	}
	return errmsg.Errorf(ErrWrongServer, "%s is not a symkeep server", u.Host)
}

// isStrange reports whether a successful answer that cannot be decoded comes from another kind of
// server: no node has signed it, and it was not cut off.
func isStrange(resp *http.Response, err error) bool {
	var syntax *json.SyntaxError
	var value *json.UnmarshalTypeError
	return resp.Header.Get(HeaderNode) == "" && (errors.Is(err, io.EOF) || errors.As(err, &syntax) || errors.As(err, &value))
}

// belongs refuses an answer that names no cluster and that no node has signed: some servers say
// {"status":"ok"} to everything.
func (c *Client) belongs(h http.Header, cluster catalog.ClusterID) error {
	if cluster == "" && h.Get(HeaderNode) == "" {
		return c.wrongServer()
	}
	return nil
}

// refusedTLS returns an ErrWrongServer that says why a node and this machine cannot use https, or nil for other errors.
func (c *caller) refusedTLS(err error) error {
	if certificate, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return errmsg.New(ErrWrongServer, certificateRemedy(certificate.Err), "its certificate is not trusted: %v", certificate.Err)
	}
	hasNoCertificate := strings.Contains(err.Error(), "tls: unrecognized name") // net/http has no type for an alert
	if hasNoCertificate || errors.Is(err, http.ErrSchemeMismatch) {
		return errmsg.New(ErrWrongServer, remedy.Say("use http://%s", strings.TrimPrefix(c.base, "https://")), "this port does not use HTTPS")
	}
	return nil
}

func certificateRemedy(err error) remedy.Remedy {
	switch mismatch, isMismatch := errors.AsType[x509.HostnameError](err); {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return remedy.Say("to trust it, run `symkeep login URL` or pass the CA certificate with --ca (security/ca.crt in a node's data directory)")
	case isMismatch && net.ParseIP(mismatch.Host) != nil:
		return remedy.Say("use a hostname instead of the IP address, or, if the nodes use their built-in certificate, start them with --host-name %s", mismatch.Host)
	case isMismatch:
		return remedy.Say(adviceHostName)
	}
	return remedy.Remedy{}
}

// speaksOther reports whether a server answered in another protocol than its URL names. The
// beginning of "HTTP/1.1 200 OK" is an answer that was cut off.
func speaksOther(err error) bool {
	if errors.As(err, new(tls.RecordHeaderError)) {
		return true
	}
	_, line, found := strings.Cut(err.Error(), `malformed HTTP response "`) // net/http has no type for it
	line = strings.TrimSuffix(line, `"`)
	return found && !strings.HasPrefix(line, "HTTP"[:min(4, len(line))])
}

// isOtherPort recognizes the responses of a node's peer port to HTTPS, and of its gossip port to HTTP. net/http has no types for them.
func isOtherPort(err error) bool {
	return strings.Contains(err.Error(), "tls: no application protocol") || wordAsStatus().MatchString(err.Error())
}

// wordAsStatus does not match a status code that was cut off.
var wordAsStatus = lazyre.New(`malformed HTTP status code "[^"\d]`)

// wantsHTTPS recognizes the response of a TLS port to plain HTTP, as reverse proxies send it.
func wantsHTTPS(resp *http.Response, body []byte) bool {
	return resp.StatusCode == http.StatusBadRequest && resp.Request.URL.Scheme == "http" && bytes.Contains(body, []byte("HTTPS"))
}

// isHungUp reports whether the connection ended before an answer: the node stops, a balancer
// in front of it has no other node, or the port is not for HTTP.
func isHungUp(err error) bool {
	var op *net.OpError
	return errors.Is(err, io.EOF) || errors.As(err, &op) && op.Op == "read" && !op.Timeout()
}
