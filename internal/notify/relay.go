package notify

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/textfile"
)

// ErrBadURL is wrapped by every error about the text of a relay's URL, and where
// a password file does not go with it.
var ErrBadURL = errors.New("bad mail relay URL")

// URLForm is what a relay's URL looks like, for usage texts.
const URLForm = "smtp[s]://[user@]host[:port][?OPTION&OPTION]"

// URLOptions lists the options of URLForm.
const URLOptions = "ca=FILE, insecure-tls=1, ehlo=NAME, and for OAuth token-url=URL, client-id=ID, scope=SCOPE"

// A Relay is the SMTP server that takes our mail. Printing it shows no secret.
type Relay struct {
	host     string
	port     int
	user     string
	implicit bool   // TLS from the first byte (smtps) instead of STARTTLS
	insecure bool   // accept any certificate
	caFile   string // PEM; empty means the system's authorities
	ehlo     string // empty: see ehloName

	tokenURL, clientID, scope string // for OAuth with client credentials

	roots       *x509.CertPool
	credentials credentials // nil without a user

	// Dial replaces TCP in tests. With it, smtps does not add TLS.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

// ParseURL parses URLForm. smtp uses port 25 by default, 587 with a user; STARTTLS
// is used when the relay offers it and required with a user. smtps uses port 465
// and TLS from the first byte. Certificates are verified against the system's
// authorities, with ?ca=FILE against those in FILE, with ?insecure-tls=1 not at
// all. With ?token-url= and ?client-id=, the password is the client secret for OAuth.
// A password in the URL is refused: it would end in process lists and logs.
// Errors wrap ErrBadURL and do not quote the URL, which may hold a password.
// Nothing is read: see Load.
func ParseURL(raw string) (*Relay, error) {
	u, err := url.Parse(raw)
	if err != nil {
		var ue *url.Error
		if errors.As(err, &ue) {
			err = errors.New("not a URL") // the cause quotes the input
		}
		return nil, fmt.Errorf("%w: %v, expected %s", ErrBadURL, err, URLForm)
	}
	r := &Relay{host: u.Hostname(), user: u.User.Username()}
	if _, given := u.User.Password(); given {
		return nil, errmsg.New(nil, remedy.Say("write the password to a file, and set --smtp-password-file to that file"),
			"%w: it contains a password", ErrBadURL)
	}
	switch {
	case u.Scheme != "smtp" && u.Scheme != "smtps":
		return nil, fmt.Errorf("%w: scheme %q, expected %s", ErrBadURL, u.Scheme, URLForm)
	case r.host == "":
		return nil, fmt.Errorf("%w: no host, expected %s", ErrBadURL, URLForm)
	case strings.Contains(r.host, ":") && !isAddress(r.host):
		return nil, fmt.Errorf("%w: the host is neither a name nor an IPv6 address in brackets, expected %s", ErrBadURL, URLForm)
	case u.Path != "" && u.Path != "/" || u.Fragment != "":
		return nil, fmt.Errorf("%w: unexpected path or fragment after the host, expected %s", ErrBadURL, URLForm)
	case strings.ContainsFunc(r.host+r.user, func(c rune) bool { return c <= ' ' || c == 0x7f }):
		return nil, fmt.Errorf("%w: space or control character in host or user", ErrBadURL)
	}
	r.implicit = u.Scheme == "smtps"
	if err := r.parsePort(u.Port()); err != nil {
		return nil, err
	}
	return r, r.parseQuery(u.RawQuery)
}

func isAddress(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

func (r *Relay) parsePort(text string) error {
	switch {
	case text != "":
		n, err := strconv.ParseUint(text, 10, 16)
		if err != nil || n == 0 {
			return fmt.Errorf("%w: port %q, expected 1 to 65535", ErrBadURL, text)
		}
		r.port = int(n)
	case r.implicit:
		r.port = 465
	case r.user != "":
		r.port = 587
	default:
		r.port = 25
	}
	return nil
}

func (r *Relay) parseQuery(raw string) error {
	q, err := url.ParseQuery(raw)
	if err != nil {
		return fmt.Errorf("%w: the query string must consist of key=value pairs", ErrBadURL)
	}
	for k, vs := range q {
		v := vs[len(vs)-1]
		switch {
		case k == "insecure-tls" && (v == "1" || v == "0"):
			r.insecure = v == "1"
		case k == "ca" && v != "":
			r.caFile = v
		case k == "ehlo":
			var ok bool
			if r.ehlo, ok = parseEHLO(v); !ok {
				return fmt.Errorf("%w: ehlo=%q, expected a name such as sym1.example.org, or an IP address", ErrBadURL, v)
			}
		case k == "token-url":
			if r.tokenURL = v; !isTokenURL(v) {
				return fmt.Errorf("%w: token-url: expected an https URL without a password, such as %s", ErrBadURL, microsoftTokenURL)
			}
		case k == "client-id" && v != "":
			r.clientID = v
		case k == "scope" && v != "":
			r.scope = v
		default: // the value may be a secret
			return errmsg.New(nil, remedy.Say("secrets belong in --smtp-password-file"),
				"%w: option %q is unknown or has an invalid value, expected %s", ErrBadURL, k, URLOptions)
		}
	}
	switch {
	case r.insecure && r.caFile != "":
		return fmt.Errorf("%w: ca and insecure-tls cannot be combined", ErrBadURL)
	case r.tokenURL+r.clientID+r.scope != "" && (r.tokenURL == "" || r.clientID == "" || r.user == ""):
		return errmsg.New(nil, remedy.Say("use smtp://MAILBOX@%s?client-id=ID&token-url=URL", r.host), "%w: OAuth needs a user, token-url and client-id", ErrBadURL)
	}
	return nil
}

// isTokenURL reports whether a secret may be sent to a URL, and the URL may be logged.
func isTokenURL(raw string) bool {
	u, err := url.Parse(raw)
	return err == nil && u.Hostname() != "" && u.User == nil && (u.Scheme == "https" || u.Scheme == "http" && catalog.IsLoopback(u.Hostname()))
}

// Load reads the password file and the file of certificate authorities, whichever
// are named. The password file has a password, a client secret, or the key of a
// Google service account. A user without a password file, or the reverse, is an
// error that wraps ErrBadURL.
func (r *Relay) Load(passwordFile string) error {
	switch {
	case r.clientID != "" && passwordFile == "":
		return errmsg.New(nil, remedy.Say("write it to a file, and set --smtp-password-file to that file"), "%w %s: no client secret", ErrBadURL, r.address())
	case r.user != "" && passwordFile == "":
		return errmsg.New(nil, remedy.Say("write it to a file, and set --smtp-password-file to that file"),
			"%w %s: no password for user %q", ErrBadURL, r, r.user)
	case r.user == "" && passwordFile != "":
		return errmsg.New(nil, remedy.Say("use smtp://user@%s", r.host), "%w %s: the password file %q requires a user", ErrBadURL, r, passwordFile)
	}
	if passwordFile != "" {
		lines, err := textfile.ReadLines(passwordFile)
		if err != nil {
			return fmt.Errorf("mail relay %s: --smtp-password-file: %w", r.address(), err)
		}
		if r.credentials, err = r.parseCredentials(lines); err != nil {
			return fmt.Errorf("mail relay %s: --smtp-password-file %q: %w", r.address(), passwordFile, err)
		}
	}
	if r.caFile == "" {
		return nil
	}
	pem, err := textfile.ReadCertificates(r.caFile)
	if err != nil {
		return fmt.Errorf("mail relay %s: CA certificates: %w", r, err)
	}
	r.roots = x509.NewCertPool()
	if !r.roots.AppendCertsFromPEM(pem) {
		return fmt.Errorf("mail relay %s: no CA certificate in PEM or DER format found in %q", r, r.caFile)
	}
	return nil
}

// address returns the URL without options.
func (r *Relay) address() *url.URL {
	u := &url.URL{Scheme: "smtp", Host: net.JoinHostPort(r.host, strconv.Itoa(r.port))}
	if r.implicit {
		u.Scheme = "smtps"
	}
	if r.user != "" {
		u.User = url.User(r.user)
	}
	return u
}

// String returns the URL, which never holds the password.
func (r *Relay) String() string {
	u, q := r.address(), url.Values{}
	if r.insecure {
		q.Set("insecure-tls", "1")
	}
	for k, v := range map[string]string{"ca": r.caFile, "ehlo": r.ehlo, "token-url": r.tokenURL, "client-id": r.clientID, "scope": r.scope} {
		if v != "" {
			q.Set(k, v)
		}
	}
	u.RawQuery = q.Encode()
	return u.String()
}

// GoString is String, so that %#v shows no more.
func (r *Relay) GoString() string { return r.String() }

func (r *Relay) tlsConfig() *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		ServerName:         r.host,
		RootCAs:            r.roots,
		InsecureSkipVerify: r.insecure, // asked for by ?insecure-tls=1
	}
}
