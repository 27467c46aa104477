package gate

import (
	"io"
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/valyala/fasthttp"

	"symkeep/internal/catalog"
)

// postOverLoopback is post for a real connection from this process. It also returns the client's end.
func postOverLoopback(t *testing.T, lines ...string) (*fasthttp.RequestCtx, net.Conn) {
	ln := newConns().Limit(listen(t))
	client, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	server, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	rc := post(local, lines...)
	rc.Init2(server, nil, false)
	return rc, client
}

// TestUnknownAccount expects that a client cannot hide its account by closing the connection after its request.
func TestUnknownAccount(t *testing.T) {
	w := newWorld(t, catalog.Access{})
	w.localOnly = true
	connected, _ := postOverLoopback(t)
	w.want("the node's own account", connected, catalog.RoleOperator, nil)

	closed, client := postOverLoopback(t)
	client.Close()
	io.Copy(io.Discard, closed.Conn())
	w.want("a client that has left", closed, catalog.RoleReader, errOtherAccount)
}

// TestOtherAccount connects as root, and then runs the gate as another user.
func TestOtherAccount(t *testing.T) {
	w := newWorld(t, catalog.Access{})
	anonymous, _ := postOverLoopback(t)
	debugger, _ := postOverLoopback(t)
	withToken, _ := postOverLoopback(t, bearer(w.grant(catalog.RoleReader)))
	if os.Geteuid() != 0 || syscall.Seteuid(4321) != nil {
		t.Skip("only root can change its account")
	}
	defer syscall.Seteuid(0)

	w.want("another account on a node that is open to everybody", anonymous, catalog.RoleOperator, nil)
	w.localOnly = true
	w.want("another account", anonymous, catalog.RoleReader, errOtherAccount)
	w.want("another account with a token", withToken, catalog.RoleReader, nil)
	if err := w.AuthorizeDebugger(debugger, ""); err != nil || MayReadSources(debugger) {
		t.Errorf("a debugger of another account: error = %v, gets sources: %t, want only symbols", err, MayReadSources(debugger))
	}
}
