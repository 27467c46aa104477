package peernet

import (
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
)

// TestOtherAccount connects as root, and then accepts the connection as root or as another user.
func TestOtherAccount(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can change its account")
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	alone := func() catalog.ClusterID { return "" }
	keys, err := nodeauth.Load(t.TempDir(), "", alone)
	if err != nil {
		t.Fatal(err)
	}
	preamble := append([]byte{'S', 'Y', 'M', 'K', 1, byte(peerapi.KindHTTP)}, make([]byte, 26)...)
	for _, tt := range []struct {
		uid               int
		confined, refused bool
	}{{0, true, false}, {4321, false, false}, {4321, true, true}} {
		client, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		client.Write(append(preamble, "GET / HTTP/1.1\r\nHost: node\r\n\r\n"...))
		client.(*net.TCPConn).CloseWrite()
		server, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		l := NewListener(Config{Listener: ln, Cluster: alone, Keys: keys, Logger: slog.New(slog.DiscardHandler), OwnAccountOnly: func() bool { return tt.confined }})
		l.Join.conns = make(chan net.Conn, 1)
		if err := syscall.Seteuid(tt.uid); err != nil {
			t.Skip(err)
		}
		l.dispatch(t.Context(), server)
		syscall.Seteuid(0)
		server.Close()
		response, _ := io.ReadAll(client)
		if refused := len(l.Join.conns) == 0; refused != tt.refused || refused && !strings.Contains(string(response), "one account") {
			t.Errorf("%+v: refused = %t with %q", tt, refused, response)
		}
	}
}
