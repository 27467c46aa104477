package members

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/errmsg"
)

func TestParseAdvertisement(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		text string
		want Advertisement
		says string // part of the error
	}{
		{"", Advertisement{}, ""},
		{"sym1.example.org", Advertisement{Host: "sym1.example.org"}, ""},
		{" 10.9.1.1\n", Advertisement{Host: "10.9.1.1"}, ""},
		{"fd00:9::1", Advertisement{Host: "fd00:9::1"}, ""},
		{"[fd00:9::1]", Advertisement{Host: "fd00:9::1"}, ""},
		{"[::1]", Advertisement{Host: "::1"}, ""},
		{"sym1:30480,30481,30482", Advertisement{"sym1", "30480", "30481", "30482"}, ""},
		{"[fd00:9::1]:30480,30481,30482", Advertisement{"fd00:9::1", "30480", "30481", "30482"}, ""},
		{"sym1:8480", Advertisement{}, "only the host, sym1, "},
		{"sym1:", Advertisement{}, "only the host, sym1, "},
		{"[::1]:8480", Advertisement{}, "[::1]:8480,8481,8482"},
		{"sym1:1,2,70000", Advertisement{}, "list all three"},
		{"sym1:0,1,2", Advertisement{}, "list all three"},
		{"http://sym1:8480", Advertisement{}, "a URL; specify only the host: sym1"},
		{"https://[::1]/x", Advertisement{}, "a URL; specify only the host: ::1"},
		{"fe80::1%eth0", Advertisement{}, "link-local"},
		{"169.254.1.1", Advertisement{}, "link-local"},
		{"0.0.0.0", Advertisement{}, "does not identify a single host"},
		{"[::]", Advertisement{}, "does not identify a single host"},
		{"224.0.0.1", Advertisement{}, "does not identify a single host"},
		{"10.9.1", Advertisement{}, "neither a hostname nor an IP address"},
		{"sym1 sym2", Advertisement{}, "neither a hostname nor an IP address"},
		{"sym1/", Advertisement{}, "neither a hostname nor an IP address"},
		{"[::1", Advertisement{}, "neither a hostname nor an IP address"},
		{":8480", Advertisement{}, "advertise"},
		{"]", Advertisement{}, "advertise"},
	} {
		a, err := ParseAdvertisement(tt.text)
		if tt.says == "" && (err != nil || a != tt.want) || tt.says != "" && (err == nil || !strings.Contains(errmsg.Line(err), tt.says)) {
			t.Errorf("ParseAdvertisement(%q) = %+v, %v, want %+v, %q", tt.text, a, err, tt.want, tt.says)
		}
	}
}

// TestOwnAddress expects the right address after each change of a host's names and addresses.
func TestOwnAddress(t *testing.T) {
	t.Parallel()
	addrs := func(text string) (ips []netip.Addr) {
		for _, s := range strings.Fields(text) {
			ips = append(ips, netip.MustParseAddr(s))
		}
		return ips
	}
	type step struct {
		found, local, routes string
		want                 string // empty: no address
		named                bool
	}
	for name, steps := range map[string][]step{
		"Debian":                          {{"127.0.1.1", "10.9.1.1", "", "10.9.1.1", false}, {"10.9.1.1", "10.9.1.1", "", "10.9.1.1", true}},
		"Kubernetes":                      {{"", "10.9.1.1", "", "10.9.1.1", false}, {"10.9.1.1", "10.9.1.1", "", "10.9.1.1", true}, {"", "10.9.1.1", "", "10.9.1.1", false}},
		"another address, DNS follows":    {{"10.9.1.3", "10.9.1.3", "", "10.9.1.3", true}, {"10.9.5.3", "10.9.5.3", "", "10.9.5.3", true}},
		"another address, DNS lags":       {{"10.9.1.3", "10.9.1.3", "", "10.9.1.3", true}, {"10.9.1.3", "10.9.5.3", "", "10.9.5.3", false}, {"10.9.1.3", "10.9.5.3", "", "10.9.5.3", false}, {"10.9.5.3", "10.9.5.3", "", "10.9.5.3", true}},
		"another address, and back":       {{"10.9.1.3", "10.9.1.3", "", "10.9.1.3", true}, {"10.9.1.3", "10.9.5.3", "", "10.9.5.3", false}, {"10.9.1.3", "10.9.1.3", "", "10.9.1.3", true}},
		"port mapping":                    {{"10.9.1.1", "172.17.0.2", "", "10.9.1.1", true}, {"", "172.17.0.2", "", "10.9.1.1", true}, {"10.9.1.2", "172.17.0.2", "", "10.9.1.2", true}},
		"two addresses, one loopback":     {{"127.0.1.1 10.9.1.1", "10.9.1.1 172.17.0.1", "", "10.9.1.1", true}},
		"two networks":                    {{"192.168.1.1 10.9.1.1", "192.168.1.1 10.9.1.1", "", "192.168.1.1", true}, {"192.168.1.1 10.9.1.1", "192.168.1.1 10.9.1.1", "10.9.1.1", "10.9.1.1", true}},
		"two networks, both in use":       {{"10.9.1.1 10.8.1.1", "10.9.1.1 10.8.1.1", "10.8.1.1 10.9.1.1", "10.9.1.1", true}, {"10.8.1.1 10.9.1.1", "10.8.1.1 10.9.1.1", "10.8.1.1 10.9.1.1", "10.9.1.1", true}},
		"IPv6 to the others":              {{"10.9.1.1 fd00:9::1", "10.9.1.1 fd00:9::1", "fd00:9::1", "fd00:9::1", true}},
		"an address of the name is gone":  {{"10.9.1.7 10.9.1.1", "10.9.1.1", "", "10.9.1.1", true}},
		"no network":                      {{"127.0.1.1", "", "", "", false}},
		"the network is away for a while": {{"10.9.1.1", "10.9.1.1", "", "10.9.1.1", true}, {"", "", "", "", false}, {"10.9.1.1", "10.9.1.1", "", "10.9.1.1", true}},
	} {
		var a chosenAddress
		for i, s := range steps {
			next, err := a.next(addressSources{addrs(s.found), addrs(s.local), addrs(s.routes)})
			if s.want == "" {
				if err == nil {
					t.Errorf("%s, step %d: %v, want an error", name, i, next)
				}
				continue
			}
			if a = next; err != nil || a.ip.String() != s.want || a.named != s.named {
				t.Errorf("%s, step %d: %+v, %v, want %s, named %t", name, i, a, err, s.want, s.named)
			}
		}
	}
}

// TestLocalAddresses expects only addresses that other hosts can reach.
func TestLocalAddresses(t *testing.T) {
	t.Parallel()
	if got := localAddresses("127.0.0.1:0"); !slices.Equal(got, []netip.Addr{netip.MustParseAddr("127.0.0.1")}) {
		t.Errorf("addresses of a listener on 127.0.0.1: %v", got)
	}
	for _, ip := range localAddresses(":0") {
		if !ip.IsGlobalUnicast() {
			t.Errorf("addresses of a wildcard have %s", ip)
		}
	}
}
