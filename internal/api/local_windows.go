package api

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/windows"

	"symkeep/internal/sys/acl"
	"symkeep/internal/sys/durable"
)

// Modes do not protect a socket on Windows. So the node listens on a port of loopback, and writes the address and two new secrets
// to a private file. The client sends the first secret. The node answers with the second, because any user can listen on the
// port of a stopped node.
const localFile = "local.addr"

const localAdmins, becomeAdmin = "administrators", "run the command as administrator"

func listenLocal(dir string) (net.Listener, error) {
	private, err := acl.Private()
	if err != nil {
		return nil, err
	}
	if err := private.Protect(dir); err != nil {
		return nil, err
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	l := localListener{ln, rand.Text(), rand.Text()}
	if err := durable.WriteFile(dir, localFile, fmt.Appendln(nil, ln.Addr(), l.client, l.node)); err != nil {
		return nil, errors.Join(err, ln.Close())
	}
	return l, nil
}

type localListener struct {
	net.Listener
	client, node string // the secrets
}

// Accept leaves the handshake to the first read, so that a silent client delays no other.
func (l localListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &localConn{conn, sync.OnceValue(func() error {
		if !receiveSecret(conn, l.client) {
			return io.EOF
		}
		_, err := io.WriteString(conn, l.node)
		return err
	})}, nil
}

type localConn struct {
	net.Conn
	handshake func() error
}

func (c *localConn) Read(p []byte) (int, error) {
	if err := c.handshake(); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

func dialLocal(ctx context.Context, dir string) (net.Conn, error) {
	text, err := os.ReadFile(filepath.Join(dir, localFile))
	if err != nil {
		return nil, err
	}
	var addr, client, node string
	if _, err := fmt.Sscan(string(text), &addr, &client, &node); err != nil {
		return nil, fmt.Errorf("%s: %w", localFile, err)
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if errors.Is(err, windows.WSAECONNREFUSED) {
		return nil, fs.ErrNotExist
	}
	if err != nil {
		return nil, err
	}
	if _, err := io.WriteString(conn, client); err != nil || !receiveSecret(conn, node) {
		conn.Close()
		return nil, fmt.Errorf("its node is not responding at %s", addr)
	}
	return conn, nil
}

func receiveSecret(conn net.Conn, want string) bool {
	defer time.AfterFunc(10*time.Second, func() { conn.Close() }).Stop()
	got := make([]byte, len(want))
	_, err := io.ReadFull(conn, got)
	return err == nil && subtle.ConstantTimeCompare(got, []byte(want)) == 1
}
