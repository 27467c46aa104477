package forwarder

import (
	"net/netip"
	"os"
	"slices"
)

func accountOf(client, server netip.AddrPort) Account {
	s, open := findOpenSocket(client, server)
	switch {
	case !open:
		return UnknownAccount
	case int(s.UID) != os.Geteuid():
		return OtherAccount
	}
	return OwnAccount
}

func isClient(client, server netip.AddrPort) bool {
	// The order matters: a socket that is still open after the search was also open during it.
	forwarded := socketsOfForwarders()
	s, open := findOpenSocket(client, server)
	return !open || slices.Contains(forwarded, socketName(s.Inode))
}

// findOpenSocket returns the socket with these two addresses, unless it was closed and so has no owner.
func findOpenSocket(local, remote netip.AddrPort) (s socket, open bool) {
	s, err := findSocket(local, remote)
	if err != nil { // sandboxes, emulators and some kernels don't support sock_diag
		s, err = searchSocketTables(local, remote)
	}
	return s, err == nil && s.Inode != 0
}
