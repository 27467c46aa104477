//go:build !windows

package api

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
)

const (
	localSocket = "local.sock"

	// maxSocketPath bounds the path of a socket. macOS allows 104 bytes, and Linux 108.
	maxSocketPath = 100

	localAdmins, becomeAdmin = "root", "run the command with sudo"
)

func listenLocal(dir string) (net.Listener, error) {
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

func dialLocal(ctx context.Context, dir string) (conn net.Conn, err error) {
	err = atSocket(dir, func(path string) (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, "unix", path)
		return err
	})
	return conn, err
}
