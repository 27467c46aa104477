package api

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"

	"symkeep/internal/catalog"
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
	return fmt.Errorf("%s is not a symkeep server; %w", u.Host, ErrWrongServer)
}

// misaddressed is an ErrWrongServer whose text has more specific advice.
type misaddressed string

func (m misaddressed) Error() string { return string(m) }

func (m misaddressed) Unwrap() error { return ErrWrongServer }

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

// refusedTLS says why a node and this machine cannot use https. It is empty for other errors.
func refusedTLS(err error) string {
	var certificate *tls.CertificateVerificationError
	switch {
	case errors.As(err, &certificate):
		text := fmt.Sprintf("its certificate is not trusted: %v", certificate.Err)
		if errors.As(certificate.Err, new(x509.UnknownAuthorityError)) {
			text += "; to trust it, run `symkeep login URL` or pass the CA certificate with --ca (security/ca.crt in a node's data directory)"
		}
		var mismatch x509.HostnameError
		if !errors.As(certificate.Err, &mismatch) {
			return text
		}
		if net.ParseIP(mismatch.Host) != nil {
			return text + "; use a hostname instead of the IP address, or, if the nodes use their built-in certificate, start them with --host-name " + mismatch.Host
		}
		return text + "; " + adviceHostName
	case strings.Contains(err.Error(), "tls: unrecognized name"): // net/http has no type for an alert
		return "it has no certificate for HTTPS; use http://, or start the node with --tls-cert"
	}
	return ""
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
