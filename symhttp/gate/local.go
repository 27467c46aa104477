package gate

import (
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/symhttp/conns"
)

// errNotLocal refuses a request without a token that the settings of the cluster would allow.
func (g *Gate) errNotLocal() error {
	return errmsg.New(api.ErrRefused, g.hosts.AdmitOthers(), "this node accepts requests without a token only from its own machine, and not through a proxy")
}

// errOtherAccount is errNotLocal for a user of this machine. A token needs no restart, and may be sent to localhost without HTTPS.
var errOtherAccount = errmsg.New(api.ErrRefused,
	remedy.Say("run `sudo symkeep token create --data-dir DIR --role operator NAME` with its data directory, then log in with that token or put it in SYMKEEP_TOKEN"),
	"this node trusts only the account that runs it")

// checkOutsider returns an error if the node trusts only its own account, and a request may come from someone else.
func (g *Gate) checkOutsider(rc *fasthttp.RequestCtx) error {
	if v := visitOf(rc); v != nil {
		return v.outsider
	}
	if g.hosts.LocalOnly == nil || !g.hosts.LocalOnly() {
		return nil
	}
	if !g.looksLocal(rc) {
		return g.errNotLocal()
	}
	switch conns.OwnerOf(rc.Conn()) {
	case conns.OtherAccount:
		return errOtherAccount
	case conns.Forwarder:
		return g.errNotLocal()
	}
	return nil
}

func (g *Gate) isOutsider(rc *fasthttp.RequestCtx) bool { return g.checkOutsider(rc) != nil }

// looksLocal reports whether the address and headers of a request are those of a program on this machine that acts on its own behalf.
// A proxy acts for other machines, and a browser may act for a site whose name resolves to this machine.
func (g *Gate) looksLocal(rc *fasthttp.RequestCtx) bool {
	from := conns.ClientAddr(rc.Conn())
	to, _ := rc.LocalAddr().(*net.TCPAddr)
	own := to.AddrPort().Addr().Unmap().WithZone("")
	if !from.IsValid() || !from.IsLoopback() && from != own {
		return false
	}
	return !isForwarded(&rc.Request.Header) && g.namesListener(string(rc.Host()), own, to.Port)
}

// namesListener reports whether a Host header is one that a local client would send to an address and port of this node.
func (g *Gate) namesListener(header string, own netip.Addr, port int) bool {
	u := url.URL{Host: header}
	host := canonical(u.Hostname())
	ip, _ := netip.ParseAddr(host)
	if ip.IsLoopback() || ip.IsUnspecified() || host == "localhost" || strings.HasSuffix(host, ".localhost") {
		return true // with any port, for SSH tunnels
	}
	// Other machines can use the remaining names too. If they name another port, they have connected to a proxy.
	namesOtherPort := u.Port() != "" && u.Port() != strconv.Itoa(port)
	return !namesOtherPort && (ip == own || matchesAny(g.hosts.Names, host))
}

// isForwarded reports whether a request has the marks of a proxy. Before version 1.29.7, nginx uses HTTP/1.0 by default.
func isForwarded(h *fasthttp.RequestHeader) bool {
	return !h.IsHTTP11() || api.Proxied(func(name string) bool { return len(h.Peek(name)) > 0 })
}
