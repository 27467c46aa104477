package gate

import (
	"bytes"
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"symkeep/symhttp/conns"
)

// Proxies lists the addresses of proxies. The server trusts their headers X-Forwarded-For,
// X-Forwarded-Proto and X-Forwarded-Host.
type Proxies []netip.Prefix

// ParseProxies parses networks such as 10.1.0.0/16, and single addresses.
func ParseProxies(texts []string) (Proxies, error) {
	var ps Proxies
	for _, text := range texts {
		p, err := netip.ParsePrefix(strings.TrimSpace(text))
		if err != nil {
			var a netip.Addr
			if a, err = netip.ParseAddr(strings.TrimSpace(text)); err == nil {
				p = netip.PrefixFrom(a, a.BitLen())
			}
		}
		if err != nil {
			return nil, fmt.Errorf("invalid proxy %q: expected an IP address or a network such as 10.1.0.0/16", text)
		}
		ps = append(ps, p.Masked())
	}
	return ps, nil
}

func (ps Proxies) trust(a netip.Addr) bool {
	return slices.ContainsFunc(ps, func(p netip.Prefix) bool { return p.Contains(a) })
}

// Client returns the address of the client. private reports whether nobody else could read the request on its
// way, because it came over TLS or from this machine.
func (ps Proxies) Client(rc *fasthttp.RequestCtx) (from netip.Addr, private bool) {
	if v := visitOf(rc); v != nil {
		return v.from, v.private
	}
	from = conns.ClientAddr(rc.Conn())
	private = encrypted(rc)
	if ps.trust(from) {
		if proto := forwardedProto(rc); proto != "" {
			private = strings.EqualFold(proto, "https")
		}
		from = ps.forwardedFor(rc, from)
	}
	private = private || from.IsLoopback()
	return from, private && !reachedProxyInClear(&rc.Request.Header)
}

// forwardedFor returns the last address in X-Forwarded-For that is not a trusted proxy. Each proxy appends the address from which
// it got the request. The search begins at the proxy from, and ends early at a text that is no address.
func (ps Proxies) forwardedFor(rc *fasthttp.RequestCtx, from netip.Addr) netip.Addr {
	for _, line := range slices.Backward(rc.Request.Header.PeekAll("X-Forwarded-For")) {
		for _, hop := range slices.Backward(strings.Split(string(line), ",")) {
			a, ok := parseHop(hop)
			if !ok {
				return from
			}
			if from = a; !ps.trust(a) {
				return from
			}
		}
	}
	return from
}

// UsesHTTPS reports whether the client sent the request over HTTPS. It believes trusted proxies, and those on this machine.
func (ps Proxies) UsesHTTPS(rc *fasthttp.RequestCtx) bool {
	from := conns.ClientAddr(rc.Conn())
	if proto := forwardedProto(rc); proto != "" && (ps.trust(from) || from.IsLoopback()) {
		return strings.EqualFold(proto, "https")
	}
	return encrypted(rc)
}

// Address returns the scheme, host and port that the client has used. Any proxy may say that the scheme is https, because a wrong
// claim cannot expose a token.
func (ps Proxies) Address(rc *fasthttp.RequestCtx) string {
	u := url.URL{Scheme: "http", Host: cmp.Or(string(rc.Host()), rc.LocalAddr().String())}
	if ps.UsesHTTPS(rc) || strings.EqualFold(forwardedProto(rc), "https") {
		u.Scheme = "https"
	}
	if ps.trust(conns.ClientAddr(rc.Conn())) {
		first, _, _ := strings.Cut(string(rc.Request.Header.Peek("X-Forwarded-Host")), ",") // later proxies append their own names
		u.Host = cmp.Or(strings.TrimSpace(first), u.Host)
	}
	return u.String()
}

// encrypted reports whether a request came over TLS.
func encrypted(rc *fasthttp.RequestCtx) bool {
	c, ok := rc.Conn().(*conns.Conn)
	return ok && c.Encrypted()
}

// forwardedProto returns the last element of X-Forwarded-Proto, or an empty text.
func forwardedProto(rc *fasthttp.RequestCtx) string {
	lines := rc.Request.Header.PeekAll("X-Forwarded-Proto")
	if len(lines) == 0 {
		return ""
	}
	last := lines[len(lines)-1]
	return string(bytes.TrimSpace(last[bytes.LastIndexByte(last, ',')+1:]))
}

// parseHop parses an address. Some proxies add a port.
func parseHop(s string) (netip.Addr, bool) {
	s = strings.TrimSpace(s)
	if ap, err := netip.ParseAddrPort(s); err == nil {
		return ap.Addr().Unmap(), true
	}
	a, err := netip.ParseAddr(strings.Trim(s, "[]"))
	return a.Unmap(), err == nil
}
