package forwarder

import (
	"errors"
	"net"
	"net/netip"
	"testing"
)

// TestSocketTables compares the fallback with sock_diag.
func TestSocketTables(t *testing.T) {
	for _, addr := range []string{"127.0.0.1:0", "[::1]:0"} {
		t.Run(addr, func(t *testing.T) {
			ln, err := net.Listen("tcp", addr)
			if err != nil {
				t.Skip(err) // no IPv6
			}
			defer ln.Close()
			conn, err := net.Dial("tcp", ln.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			client, server := endpoint(conn.LocalAddr()), endpoint(conn.RemoteAddr())
			want, err := findSocket(client, server)
			if err != nil {
				t.Skip(err)
			}
			got, err := searchSocketTables(client, server)
			for i := 0; err != nil && i < 10; i++ { // the kernel may skip a row while other programs close sockets
				got, err = searchSocketTables(client, server)
			}
			if err != nil || got.UID != want.UID || got.Inode != want.Inode {
				t.Errorf("searchSocketTables = %+v, %v, want %+v", got, err, want)
			}
			if _, err := searchSocketTables(netip.AddrPortFrom(client.Addr(), 1), server); !errors.Is(err, errNoSocket) {
				t.Errorf("searchSocketTables for another port = %v, want errNoSocket", err)
			}
		})
	}
}
