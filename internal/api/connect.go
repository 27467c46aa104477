package api

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/upstream"
)

// ClientSettings answers GET /api/v1/connect, which needs no token. It says what a client needs in order to connect.
type ClientSettings struct {
	URL    string        `json:"url,omitempty"` // of the cluster; missing if no operator has set it
	Access ClusterAccess `json:"access"`

	Certificate string   `json:"certificate,omitempty"` // kind of this node's certificate, missing if it has no HTTPS; one of the Certificate constants
	Authority   string   `json:"authority,omitempty"`   // content of ca.crt, for CertificateOwn
	Nodes       []string `json:"nodes,omitempty"`       // host:port of the running members; missing if debuggers need a token

	SingleSignOn bool `json:"single_sign_on,omitempty"` // people can log in to the web interface with OpenID Connect
}

// Kinds of certificates.
const (
	CertificateOwn   = "own"   // made by the cluster, so debuggers do not trust it
	CertificateGiven = "given" // by an operator
)

// DebuggerURL returns the address that debuggers should use if a client reaches a node at the URL reached. The URL of the cluster
// takes precedence. Its scheme changes only if it certainly leads to a node, because a proxy may accept only one scheme.
func (s ClientSettings) DebuggerURL(reached string) string {
	if s.URL != "" {
		configured := strings.TrimRight(s.URL, "/")
		sameAddress := func(other string) bool { return strings.EqualFold(withoutScheme(other), withoutScheme(configured)) }
		if !sameAddress(reached) && !slices.ContainsFunc(s.Nodes, sameAddress) {
			return configured
		}
		reached = configured
	}
	u, err := url.Parse(reached)
	switch {
	case err != nil, s.Certificate == "":
	case s.Certificate == CertificateGiven && catalog.IsLoopback(u.Hostname()): // the certificate is for other names
	case s.Certificate == CertificateOwn && s.Access.Debuggers != AccessToken: // symbols have to work without trusting the certificate
		return WithScheme(reached, "http")
	case s.Access.ClosesSources():
		return WithScheme(reached, "https")
	}
	return reached
}

// withoutScheme returns the host, port and path of a URL. It returns host:port unchanged.
func withoutScheme(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" {
		return address
	}
	return net.JoinHostPort(u.Hostname(), portOf(u)) + strings.TrimRight(u.Path, "/")
}

func portOf(u *url.URL) string {
	return cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
}

// LoginURL returns the URL of the cluster for commands and browsers, or "" if none is set. They send a token, so they get https if
// the URL seems to lead to the nodes, which accept both schemes on one port.
func (s ClientSettings) LoginURL() string {
	needsTLS := s.Access.API == AccessToken && s.Certificate != ""
	if needsTLS && s.URLHasNodePort() {
		return WithScheme(s.URL, "https")
	}
	return s.URL
}

// URLHasNodePort reports whether the URL of the cluster has the port of a node and no path. It is then probably a node or a DNS alias,
// and not a proxy.
func (s ClientSettings) URLHasNodePort() bool {
	u, err := url.Parse(s.URL)
	if err != nil || strings.Trim(u.Path, "/") != "" {
		return false
	}
	return slices.ContainsFunc(s.Nodes, func(node string) bool { return strings.HasSuffix(node, ":"+portOf(u)) })
}

// WithScheme returns the URL of a node with http or https. The port stays, because a node accepts both on one port.
func WithScheme(address, scheme string) string {
	u, err := url.Parse(address)
	if err != nil || u.Scheme == scheme {
		return address
	}
	if u.Port() == "" {
		u.Host += map[string]string{"http": ":80", "https": ":443"}[u.Scheme]
	}
	u.Scheme = scheme
	return u.String()
}

// ClientSettings returns the settings as the node knows them. It needs no leader.
func (c *Client) ClientSettings(ctx context.Context) (ClientSettings, error) {
	return get[ClientSettings](ctx, c, "/api/v1/connect")
}

// DebuggerTestTime is how long nodes record a debugger's requests. Browsers suspend hidden tabs, so it covers a whole test.
const DebuggerTestTime = 10 * time.Minute

// HeaderScript marks a request from a script of the web interface. It never gets a
// password prompt or a redirect to the login.
const HeaderScript = "X-Symkeep-Script"

// DebuggerRequests answers GET /api/v1/debugger-requests. It has the latest requests that debuggers sent from
// the address of the client to any node. Nodes store requests for 10 minutes (DebuggerTestTime) after this request.
type DebuggerRequests struct {
	From     string            `json:"from"` // the address
	Requests []DebuggerRequest `json:"requests"`
	Silent   []string          `json:"silent,omitempty"` // names of the nodes that did not respond
}

// A DebuggerRequest is one request of a debugger.
type DebuggerRequest struct {
	Time   time.Time `json:"time"` // when it arrived
	Node   string    `json:"node"`
	Client string    `json:"client,omitempty"` // User-Agent header
	Method string    `json:"method"`           // the HTTP method
	Path   string    `json:"path"`             // without a token
	Status int       `json:"status,omitempty"` // HTTP status; 0 if the connection was reset

	// AgeMillis is how long before the response it arrived. Unlike Time, this is right even if the clocks of the nodes differ.
	AgeMillis int64 `json:"age_ms"`

	// Withheld says which part of the files was closed to the request, if that is why it got nothing. One of the Withheld constants.
	Withheld string `json:"withheld,omitempty"`

	// TokenError says what is wrong with the token of the request. The request may have been served without it.
	TokenError string `json:"token_error,omitempty"`

	// RefusedCertificate means that the client closed an HTTPS connection before a request. Only Time and Node are set then.
	RefusedCertificate bool `json:"refused_certificate,omitempty"`
}

// Values of DebuggerRequest.Withheld and HeaderWithheld.
const (
	WithheldSource   = "source"          // a source file, or the list of build IDs
	WithheldEmbedded = "embedded-source" // a symbol file that embeds source code
	WithheldUpstream = "upstream"        // a miss, for which an upstream with a secret was not asked
	WithheldScope    = "scope"           // a file outside the scope of the token; never sent as a header, which would reveal that it exists
)

// HeaderWithheld tells a client why a debugger's request was refused, if symbols are otherwise open to it.
const HeaderWithheld = upstream.HeaderWithheld

// MaxDebuggerRequests is how many requests from one address a node keeps for DebuggerRequests.
const MaxDebuggerRequests = 50

// DebuggerRequests returns the latest requests of debuggers on this machine, latest first. Unless test is empty, it omits
// those from before the first call with this ID.
func (c *Client) DebuggerRequests(ctx context.Context, test string) (DebuggerRequests, error) {
	return get[DebuggerRequests](ctx, c, "/api/v1/debugger-requests?test="+url.QueryEscape(test))
}

// ClosesSources reports whether debuggers need a token, at least for source files.
func (a ClusterAccess) ClosesSources() bool {
	return a.Debuggers == AccessToken || a.Sources == AccessToken
}

// Gap returns a problem and its remedy if the API gives everybody the files for which debuggers need a token. Otherwise both are empty.
func (a ClusterAccess) Gap() (found, do string) {
	closed := "debuggers"
	if a.Debuggers != AccessToken {
		closed = "sources"
	}
	if a.API != AccessOpen || a.LocalOnly || !a.ClosesSources() {
		return "", ""
	}
	return closed + " need a token, but the API is open, so anyone can still read symbols and source code",
		"once an operator and all build jobs have tokens, require them with `symkeep cluster access --api token`"
}
