package api

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// This file has the server and the client of the socket in the data directory of a node. A user who can open the socket
// needs no token, because this user can also read and change the data.

const securityDir = "security"

// ListenLocal opens the socket in the data directory of a node. The caller must hold the lock of the
// directory, because ListenLocal replaces an existing socket.
func ListenLocal(dataDir string) (net.Listener, error) {
	return listenLocal(filepath.Join(dataDir, securityDir))
}

// NewLocalClient returns a client for the node that runs on a data directory of this machine. The node
// answers the requests of operators. The error explains why there is no such node, or why this user has no
// access.
func NewLocalClient(dataDir string) (*Client, error) {
	dial := func(ctx context.Context, _, _ string) (conn net.Conn, err error) {
		return dialLocal(ctx, filepath.Join(dataDir, securityDir))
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
	c.reachedNode.Store(true) // the socket has accepted a connection
	return c, nil
}

func explainLocal(dataDir string, err error) error {
	_, idErr := os.Stat(filepath.Join(dataDir, "node-id"))
	switch {
	case errors.Is(err, fs.ErrPermission):
		return errmsg.New(ErrRefused, remedy.Say(becomeAdmin), "data directory %s: only its owner and %s have access", dataDir, localAdmins)
	case errors.Is(idErr, fs.ErrNotExist):
		return errmsg.New(catalog.ErrNotFound, remedy.Say("use the same --data-dir as for `symkeep node`"), "data directory %s: no node data found", dataDir)
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ECONNREFUSED):
		return errmsg.New(catalog.ErrUnavailable, remedy.Say("start the node first"), "data directory %s: its node is not running", dataDir)
	}
	return errmsg.Errorf(catalog.ErrUnavailable, "data directory %s: %v", dataDir, err)
}
