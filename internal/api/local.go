package api

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	"symkeep/internal/catalog"
)

// This file has the server and the client of the socket in the data directory of a node. A user who can open the socket
// needs no token, because this user can also read and change the data.

const (
	securityDir = "security"
	localSocket = "local.sock"

	// maxSocketPath bounds the path of a socket. macOS allows 104 bytes, and Linux 108.
	maxSocketPath = 100
)

// ListenLocal opens the socket in the data directory of a node. The caller must hold the lock of the
// directory, because ListenLocal replaces an existing socket.
func ListenLocal(dataDir string) (net.Listener, error) {
	if runtime.GOOS == "windows" { // file modes do not protect a socket there
		return nil, fmt.Errorf("socket in %s: not on Windows: %w", dataDir, errors.ErrUnsupported)
	}
	dir := filepath.Join(dataDir, securityDir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := os.Chmod(dir, 0o700); err != nil {
		return nil, err
	}
	if err := os.Remove(filepath.Join(dir, localSocket)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var ln net.Listener
	err := atSocket(dir, func(path string) (err error) {
		if ln, err = net.Listen("unix", path); err == nil {
			ln.(*net.UnixListener).SetUnlinkOnClose(false) // path may be a temporary link
			err = os.Chmod(path, 0o600)
		}
		return err
	})
	if err != nil && ln != nil {
		ln.Close()
	}
	return ln, err
}

// atSocket calls f with a path of the socket in dir that is short enough. If the real path is too long, it
// uses a temporary symbolic link, which it deletes after f.
func atSocket(dir string, f func(path string) error) error {
	path := filepath.Join(dir, localSocket)
	if len(path) <= maxSocketPath {
		return f(path)
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	tmp, err := os.MkdirTemp("", "symkeep") // nobody else can write into it
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	link := filepath.Join(tmp, "d")
	if err := os.Symlink(dir, link); err != nil {
		return err
	}
	return f(filepath.Join(link, localSocket))
}

// NewLocalClient returns a client for the node that runs on a data directory of this machine. The node
// answers the requests of operators. The error explains why there is no such node, or why this user has no
// access.
func NewLocalClient(dataDir string) (*Client, error) {
	dial := func(ctx context.Context, _, _ string) (conn net.Conn, err error) {
		err = atSocket(filepath.Join(dataDir, securityDir), func(path string) (err error) {
			conn, err = new(net.Dialer).DialContext(ctx, "unix", path)
			return err
		})
		return conn, err
	}
	conn, err := dial(context.Background(), "", "")
	if err != nil {
		return nil, explainLocal(dataDir, err)
	}
	conn.Close()
	c, err := NewClient("http://localhost")
	if err != nil {
		return nil, err
	}
	c.UseDialer(dial)
	return c, nil
}

func explainLocal(dataDir string, err error) error {
	_, idErr := os.Stat(filepath.Join(dataDir, "node-id"))
	switch {
	case runtime.GOOS == "windows":
		return fmt.Errorf("data directory %s: on Windows a node is reached by its URL only: name it with --server: %w", dataDir, errors.ErrUnsupported)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("data directory %s: only its owner and root may do that: repeat the command with sudo: %w", dataDir, ErrRefused)
	case errors.Is(idErr, fs.ErrNotExist):
		return fmt.Errorf("data directory %s: there is no data of a node, wanted what `symkeep node` has as --data-dir: %w", dataDir, catalog.ErrNotFound)
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("data directory %s: no node runs on it: start the node first: %w", dataDir, catalog.ErrUnavailable)
	}
	return fmt.Errorf("data directory %s: %v: %w", dataDir, err, catalog.ErrUnavailable)
}
