package webui

import (
	"cmp"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

const authorityPath = connectPath + "/ca.crt"

// maxNodes bounds the nodes in a setting, because gdb sends each request to all of them.
const maxNodes = 5

// A server describes how debuggers and builds connect to this cluster.
type server struct {
	url       string   // without a slash at the end
	debuggers []string // addresses for debuggers; programs that take only one get the first
	own       bool     // HTTPS at these addresses has the cluster's own certificate
	token     bool     // debuggers need one, at least for source files
	open      bool     // symbols need none
	tokenURL  string   // address to which a debugger may send a token; empty if there is none with HTTPS
	withToken bool     // the settings for debuggers contain a token
	pushToken bool     // builds need one
}

// server returns the address of the cluster from the settings. If it is not set, server derives it from the address
// that the visitor uses.
func (u *UI) server(r *http.Request) (server, error) {
	c, err := u.api.ClientSettings(r.Context())
	return newServer(c, r), err
}

func newServer(c api.ClientSettings, r *http.Request) server {
	visited := scheme(r) + "://" + r.Host
	if strings.EqualFold(r.Header.Get("X-Forwarded-Proto"), "https") { // a wrong claim misleads only its sender
		visited = "https://" + r.Host
	}
	s := server{url: cmp.Or(strings.TrimRight(c.URL, "/"), visited), token: c.Access.ClosesSources(), pushToken: c.Access.API == api.AccessToken}
	s.open = c.Access.Debuggers != api.AccessToken
	_, host, _ := strings.Cut(s.url, "://")
	isNode := slices.Contains(c.Nodes, host)
	if !isNode && (host != r.Host || throughProxy(r)) {
		c.Certificate = "" // clients may not see the certificate of the node
	}
	s.own, s.debuggers = c.Certificate == api.CertificateOwn, []string{c.DebuggerURL(visited)}
	s.tokenURL = privateURL(s.debuggers[0], c.Certificate != "")
	wantsToken := !s.open || r.URL.Query().Get(withTokenParam) != "" || newDebuggerToken(r.Context()) != ""
	if s.withToken = s.token && wantsToken && s.tokenURL != ""; s.withToken {
		s.debuggers[0] = s.tokenURL
		return s
	}
	if isNode && c.URL == "" && !isHTTPS(s.debuggers[0]) { // a certificate may lack the names of the other nodes
		for _, other := range c.Nodes {
			if other != host && len(s.debuggers) < maxNodes {
				s.debuggers = append(s.debuggers, "http://"+other)
			}
		}
	}
	return s
}

// withTokenParam asks for settings with a token, where they also work without one.
const withTokenParam = "sources"

// privateURL returns the form of an address at which nobody else can read a token, or "". hasTLS says that it leads to a node that
// also accepts HTTPS.
func privateURL(address string, hasTLS bool) string {
	u, err := url.Parse(address)
	switch {
	case err != nil:
		return ""
	case isHTTPS(address), catalog.IsLoopback(u.Hostname()):
		return address
	case hasTLS:
		return api.WithScheme(address, "https")
	}
	return ""
}

func throughProxy(r *http.Request) bool {
	return api.Proxied(func(name string) bool { return r.Header.Get(name) != "" })
}

func isHTTPS(address string) bool { return strings.HasPrefix(address, "https:") }

// A preparation has what a visitor must know or do before the settings for debuggers work.
type preparation struct {
	Token     bool   // debuggers need one
	Open      bool   // symbols need none
	WithToken bool   // the settings contain a token, or its placeholder
	NoHTTPS   bool   // no setting may contain a token
	Plain     bool   // the settings use http
	Authority string // URL of ca.crt; empty unless the certificate is the cluster's own

	Test string // ID of the visitor's test, which links keep

	SelfService bool // the visitor may create a personal token
	NewToken    bool // the settings contain the token that the visitor has just created
	SignIn      bool // single sign-on is available, and the visitor has not used it
}

func (s server) preparation() preparation {
	p := preparation{Token: s.token, Open: s.open, WithToken: s.withToken, NoHTTPS: s.tokenURL == "", Plain: !isHTTPS(s.debuggers[0])}
	if s.own {
		p.Authority = api.WithScheme(s.url, "https") + authorityPath
	}
	return p
}

// Trust returns the steps after which the programs of a machine accept the cluster's own certificate.
func (preparation) Trust() guide {
	return guide{ID: "trust", Program: "Trust the certificate", Where: "In the directory that contains ca.crt, run the first command on Debian or Ubuntu, the second on Fedora, or the third on Windows.",
		Settings: []string{
			"sudo cp ca.crt /usr/local/share/ca-certificates/symkeep.crt && sudo update-ca-certificates",
			"sudo cp ca.crt /etc/pki/ca-trust/source/anchors/symkeep.crt && sudo update-ca-trust",
			"certutil -user -addstore Root ca.crt",
		},
		Note: "After this step, anyone with the cluster key can impersonate any website to your machine. It is safer to have an operator install " +
			"a certificate that your machine already trusts, using --tls-cert."}
}

// sendAuthority sends ca.crt. It needs no login, because every HTTPS client gets the authority with the certificate.
func (u *UI) sendAuthority(w http.ResponseWriter, r *http.Request) {
	switch c, err := u.api.ClientSettings(r.Context()); {
	case err != nil:
		u.fail(w, r, api.Identity{}, err)
	case c.Authority == "":
		http.Error(w, "This node does not use the cluster's self-signed certificate.", http.StatusNotFound)
	default:
		w.Header().Set("Content-Type", "application/x-pem-file")
		w.Header().Set("Content-Disposition", "attachment; filename=ca.crt")
		io.WriteString(w, c.Authority)
	}
}
