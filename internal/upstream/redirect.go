package upstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// A zone is a class of addresses. A redirect may lead to a public address or an allowed host, or stay on its machine. Otherwise an
// upstream could make a node send requests into the network of the company.
type zone string

const (
	zonePublic   zone = "public"
	zonePrivate  zone = "private"
	zoneReserved zone = "reserved" // never allowed, because it includes the metadata services of clouds
)

var (
	// Source: IANA, special-purpose address registries. The single addresses are the metadata services outside of link-local networks.
	reservedNetworks = prefixes("0.0.0.0/8", "192.0.0.0/24", "240.0.0.0/4", "::/96", "2002::/16", "100.100.100.200/32", "168.63.129.16/32", "fd00:ec2::254/128")
	privateNetworks  = prefixes("100.64.0.0/10", "198.18.0.0/15", "fec0::/10", "64:ff9b:1::/48")
	nat64            = netip.MustParsePrefix("64:ff9b::/96")
)

func prefixes(texts ...string) (all []netip.Prefix) {
	for _, text := range texts {
		all = append(all, netip.MustParsePrefix(text))
	}
	return all
}

func zoneOf(a netip.Addr) zone {
	if a = a.Unmap().WithZone(""); nat64.Contains(a) {
		a = netip.AddrFrom4([4]byte(a.AsSlice()[12:]))
	}
	within := func(networks []netip.Prefix) bool {
		for _, n := range networks {
			if n.Contains(a) {
				return true
			}
		}
		return false
	}
	switch {
	case a.IsLoopback():
		return zonePrivate
	case !a.IsGlobalUnicast() || within(reservedNetworks):
		return zoneReserved
	case a.IsPrivate() || within(privateNetworks):
		return zonePrivate
	}
	return zonePublic
}

// follow sends a request, and follows redirects.
func (c *Client) follow(ctx context.Context, address string, r Request) (*http.Response, error) {
	to, err := url.Parse(address)
	if err != nil {
		return nil, err
	}
	var allowed []netip.Addr
	for range maxRedirects + 1 {
		var remote net.Addr
		traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(i httptrace.GotConnInfo) { remote = i.Conn.RemoteAddr() }})
		resp, err := c.send(context.WithValue(traced, allowedKey{}, allowed), to, r)
		if err != nil || !isRedirect(resp.StatusCode) {
			return resp, err
		}
		discard(resp)
		next, err := resp.Location()
		if err != nil {
			return nil, fmt.Errorf("status %d without a valid Location header", resp.StatusCode)
		}
		if allowed, err = c.checkRedirect(ctx, to, remote, next); err != nil {
			return nil, fmt.Errorf("redirect to %.80q rejected: %w", next.Scheme+"://"+next.Host, err)
		}
		to = next
	}
	return nil, fmt.Errorf("more than %d redirects", maxRedirects)
}

func isRedirect(status int) bool {
	switch status {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		return true
	}
	return false
}

// checkRedirect returns the addresses to which the client may connect after a redirect. nil means that it connects to the configured
// host or a proxy. remote is the other end of the connection on which the redirect came.
func (c *Client) checkRedirect(ctx context.Context, from *url.URL, remote net.Addr, to *url.URL) ([]netip.Addr, error) {
	if to.Scheme != "https" && (to.Scheme != "http" || from.Scheme != "http") {
		return nil, fmt.Errorf("it switches from %s to an insecure or unsupported scheme", from.Scheme)
	}
	if c.isConfigured(from) && c.isConfigured(to) {
		return nil, nil
	}
	addrs, err := c.resolve(ctx, to.Hostname())
	switch {
	case err != nil && c.usesProxy(to) && (isPublicName(to.Hostname()) || c.isAllowed(to)): // in many networks only the proxy can resolve public names
		return nil, nil
	case err != nil:
		return nil, err
	}
	origin := c.addressOf(ctx, from, remote)
	for _, a := range addrs {
		sameMachine := origin == a.Unmap() || origin.IsLoopback() && a.IsLoopback()
		switch z := zoneOf(a); {
		case z == zoneReserved:
			return nil, fmt.Errorf("it points to the %s address %s, which nodes never contact", z, a.Unmap())
		case z == zonePrivate && !sameMachine && !c.isAllowed(to):
			return nil, errmsg.New(nil, remedy.Say("if you trust the host, add the upstream with --allow-host %.80q", to.Host),
				"it points to the %s address %s", z, a.Unmap())
		}
	}
	if c.usesProxy(to) {
		return nil, nil
	}
	return addrs, nil
}

// isPublicName reports whether a host looks like a name in the public DNS. A proxy may read other hosts, such as 0x7f.1, as addresses.
func isPublicName(host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	dot := strings.LastIndexByte(host, '.')
	top := host[dot+1:]
	return dot > 0 && top != "" && top[0] >= 'a' && top != "localhost" && top != "local" && top != "internal"
}

// addressOf returns the address of a host that has answered, or the zero value if it is unknown.
func (c *Client) addressOf(ctx context.Context, u *url.URL, remote net.Addr) netip.Addr {
	if c.usesProxy(u) {
		if addrs, err := c.resolve(ctx, u.Hostname()); err == nil {
			return addrs[0].Unmap()
		}
	} else if a, err := netip.ParseAddrPort(remote.String()); err == nil {
		return a.Addr().Unmap()
	}
	return netip.Addr{}
}

// resolve returns at least one address, or an error.
func (c *Client) resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	if a, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{a}, nil
	}
	addrs, err := c.env.Resolve(ctx, "ip", host)
	if err == nil && len(addrs) == 0 {
		err = errors.New("the hostname does not resolve to any address")
	}
	return addrs, err
}

func (c *Client) usesProxy(u *url.URL) bool {
	proxy, _ := c.proxy(&http.Request{URL: u}) // the request itself reports the error
	return proxy != nil
}

// isConfigured reports whether a URL has the scheme, host and port of the upstream.
func (c *Client) isConfigured(u *url.URL) bool {
	base, err := url.Parse(c.upstream.URL)
	return err == nil && u.Scheme == base.Scheme && strings.EqualFold(u.Hostname(), base.Hostname()) && portOf(u) == portOf(base)
}

// isAllowed reports whether the operator has allowed redirects to the host of a URL.
func (c *Client) isAllowed(u *url.URL) bool {
	return slices.ContainsFunc(c.upstream.AllowHosts, func(host string) bool {
		allowed := url.URL{Host: host}
		return strings.EqualFold(allowed.Hostname(), u.Hostname()) && (allowed.Port() == "" || allowed.Port() == portOf(u))
	})
}

func portOf(u *url.URL) string {
	return cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
}

// allowedKey is the key of the result of checkRedirect in the context of a request.
type allowedKey struct{}

// dial connects to addr. After a redirect it uses the addresses that were checked, because a second query of the DNS may return others.
func (c *Client) dial(ctx context.Context, network, addr string) (conn net.Conn, err error) {
	allowed, _ := ctx.Value(allowedKey{}).([]netip.Addr)
	if allowed == nil {
		return c.env.Dial(ctx, network, addr)
	}
	_, port, _ := net.SplitHostPort(addr)
	for _, a := range allowed {
		one, cancel := context.WithTimeout(ctx, Patience/3) // leaves time for the next address
		conn, err = c.env.Dial(one, network, net.JoinHostPort(a.Unmap().String(), port))
		cancel()
		if err == nil {
			break
		}
	}
	return conn, err
}
