package gate

import (
	"bytes"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/symhttp/conns"
)

// Hosts are the host names of a node. The owner of any other name can make it resolve to the node (DNS rebinding). A browser then
// treats the pages of that site and the node as one origin, so that only the header Host shows the difference.
type Hosts struct {
	// Names may begin with "*.", which matches all subdomains.
	Names []string
	// InCertificate reports whether the certificate that the operator gave to the node has a name. It may be nil.
	InCertificate func(name string) bool
	// LocalOnly reports whether requests from other machines need a token, even if the API of the cluster is open. It may be nil.
	LocalOnly func() bool
	// AdmitOthers returns the next step towards a cluster that other machines can use. LocalOnly requires it.
	AdmitOthers func() remedy.Remedy
}

// CheckHostName returns an error unless name can be an element of Hosts.Names.
func CheckHostName(name string) error {
	if domain := strings.TrimPrefix(name, "*."); domain == "" || strings.ContainsAny(domain, ":/*@ \t") {
		return fmt.Errorf("%q is invalid: expected a host name without a scheme or port, such as symbols.example.org or *.example.org", name)
	}
	return nil
}

// privateDomains do not exist in the public DNS: RFC 6761, 6762 and 8375, and ICANN's resolution 2024.07.29.06.
var privateDomains = []string{"*.localhost", "*.local", "*.home.arpa", "*.internal"}

// include reports whether host is a name of the node, or no other site can own it.
func (h Hosts) include(host string) bool {
	host = canonical(host)
	if _, err := netip.ParseAddr(host); err == nil || !strings.Contains(host, ".") {
		return true
	}
	return matchesAny(privateDomains, host) || matchesAny(h.Names, host) || h.InCertificate != nil && h.InCertificate(host)
}

// matchesAny reports whether a canonical host is among names, which have the form of Hosts.Names.
func matchesAny(names []string, host string) bool {
	return host != "" && slices.ContainsFunc(names, func(name string) bool {
		suffix, wildcard := strings.CutPrefix(canonical(name), "*")
		return host == suffix || wildcard && strings.HasSuffix(host, suffix)
	})
}

func canonical(host string) string { return strings.ToLower(strings.TrimSuffix(host, ".")) }

// checkHost returns an error if a browser sent a POST or PUT under a name that may belong to another site.
func (g *Gate) checkHost(rc *fasthttp.RequestCtx) error {
	if v := visitOf(rc); v != nil {
		return v.foreignHost
	}
	origin, host := rc.Request.Header.Peek("Origin"), (&url.URL{Host: string(rc.Host())}).Hostname()
	switch {
	case rc.IsGet() || rc.IsHead(),
		len(origin) == 0 && len(rc.Request.Header.Peek("Sec-Fetch-Site")) == 0, // not a browser
		g.hosts.include(host),
		g.proxies.trust(conns.ClientAddr(rc.Conn())),                  // the proxy decides which names it serves
		bytes.HasPrefix(origin, []byte("https://")) && !encrypted(rc): // the browser has checked the certificate of a proxy
		return nil
	}
	return errmsg.New(api.ErrRefused, remedy.Say("use a token or the node's IP address, or start the nodes with --host-name %.255s if that name is yours", host),
		"this node does not accept changes without a token from a browser through the unknown host name %.255q", host)
}
