package members

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// An Advertisement is the host at which others reach a node, as the operator has configured it.
type Advertisement struct {
	Host               string // name or address; empty: the addresses that the node listens on
	HTTP, Peer, Gossip string // ports that a port mapping exposes; empty: the ports on which the node listens
}

// ParseAdvertisement reads HOST, or HOST:HTTP,PEER,GOSSIP if others reach the node through a port mapping. HOST is a name or
// an address, which may be in brackets.
func ParseAdvertisement(text string) (a Advertisement, err error) {
	given := strings.TrimSpace(text)
	if given == "" {
		return a, nil
	}
	if u, err := url.Parse(given); err == nil && strings.Contains(given, "://") {
		return a, errmsg.New(nil, remedy.Say("specify only the host: %s", u.Hostname()), "advertise %q is a URL", text)
	}
	host, ports, mapped := cutPorts(given)
	if mapped {
		p := strings.Split(ports, ",")
		if len(p) != 3 || !isPort(p[0]) || !isPort(p[1]) || !isPort(p[2]) {
			return a, errmsg.New(nil, remedy.Say("specify only the host, %s, or list all three ports of a port mapping in that order, as in %s:8480,8481,8482", host, bracketed(host)),
				"advertise %q includes a port, but the ports are taken from --http-addr, --peer-addr and --gossip-addr", text)
		}
		a.HTTP, a.Peer, a.Gossip = p[0], p[1], p[2]
	}
	a.Host = host
	return a, checkHost(text, host)
}

// cutPorts splits the text at the colon before the ports, if there is one. An IPv6 address with ports is in brackets.
func cutPorts(s string) (host, ports string, found bool) {
	if inner, rest, ok := strings.Cut(strings.TrimPrefix(s, "["), "]"); ok && s[0] == '[' {
		ports, found = strings.CutPrefix(rest, ":")
		if !found && rest != "" {
			return s, "", false
		}
		return inner, ports, found
	}
	if strings.Count(s, ":") > 1 {
		return s, "", false
	}
	return strings.Cut(s, ":")
}

func bracketed(host string) string {
	if strings.Contains(host, ":") {
		return "[" + host + "]"
	}
	return host
}

func isPort(s string) bool {
	n, err := strconv.ParseUint(s, 10, 16)
	return err == nil && n > 0
}

// checkHost returns an error if other hosts cannot use the host.
func checkHost(text, host string) error {
	ip, err := netip.ParseAddr(host)
	switch {
	case err == nil && (ip.Zone() != "" || ip.IsLinkLocalUnicast()):
		return errmsg.New(nil, remedy.Say("use a hostname or a different address"),
			"advertise %q is a link-local address, which other hosts can only use with an interface name", text)
	case err == nil && !ip.IsGlobalUnicast() && !ip.IsLoopback():
		return errmsg.New(nil, remedy.Say("use the hostname or IP address that other hosts use to reach this node"),
			"advertise %q does not identify a single host", text)
	case err == nil:
		return nil
	}
	allowed := func(r rune) bool {
		return r == '.' || r == '-' || r == '_' || '0' <= r && r <= '9' || 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z'
	}
	if host == "" || strings.ContainsFunc(host, func(r rune) bool { return !allowed(r) }) || strings.Trim(host, "0123456789.") == "" {
		return fmt.Errorf("advertise %q is neither a hostname nor an IP address", text)
	}
	return nil
}

// IsLoopback reports whether the host is a loopback address, or a name that leads every machine to itself, such as
// ip6-localhost or localhost.localdomain.
func (a Advertisement) IsLoopback() bool {
	label, _, _ := strings.Cut(strings.ToLower(a.Host), ".")
	return catalog.IsLoopback(a.Host) || strings.TrimPrefix(label, "ip6-") == "localhost"
}

// Addr returns the address at which others reach a listener on bound. port is the field of a for this listener.
func (a Advertisement) Addr(bound, port string) string {
	host, own, err := net.SplitHostPort(bound)
	if err != nil || a.Host == "" && !IsWildcard(host) {
		return bound
	}
	if port == "" {
		port = own
	}
	return net.JoinHostPort(a.Host, port)
}

// IsWildcard reports whether a listener on the host accepts connections to all addresses of the machine.
func IsWildcard(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || (ip != nil && ip.IsUnspecified())
}
