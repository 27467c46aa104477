//go:build slow

package peerapi_test

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
)

// After a host's address has changed, its pooled connections lead nowhere, although gossip reports all members as alive. A request
// without a deadline, such as a bucket task, must not wait for the kernel's default of 15 minutes.
func TestRequestOnDeadConnectionFails(t *testing.T) {
	t.Parallel()
	keys, err := nodeauth.Load(t.TempDir(), "node", func() catalog.ClusterID { return ours })
	if err == nil {
		err = keys.Change(nodeauth.Single(nodeauth.NewKey()))
	}
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	client := peerapi.NewClient(peerapi.Dialer{Cluster: func() catalog.ClusterID { return ours }, Keys: keys})
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	runTask := func() error {
		_, err := client.RunObjectTask(ctx, ln.Addr().String(), peerapi.ObjectTask{})
		return err
	}

	first := make(chan error, 1)
	go func() { first <- runTask() }()
	server, err := ln.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	if err := errors.Join(respondOnce(ctx, keys, server), <-first, dropPackets(server)); err != nil {
		t.Fatal(err)
	}
	if err := runTask(); !errors.Is(err, syscall.ETIMEDOUT) {
		t.Errorf("RunObjectTask = %v, want %v", err, syscall.ETIMEDOUT)
	}
}

func respondOnce(ctx context.Context, keys *nodeauth.Keys, raw net.Conn) error {
	conn, _, done, err := keys.Accept(ctx, raw)
	done()
	if err != nil {
		return err
	}
	if _, _, err := peerapi.ReadPreamble(conn, ours); err != nil {
		return err
	}
	request, err := http.ReadRequest(bufio.NewReader(conn))
	if err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, request.Body); err != nil {
		return err
	}
	_, err = io.WriteString(conn, "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}")
	return err
}

// dropPackets makes the kernel discard all packets for a connection, without acknowledging them.
func dropPackets(conn *net.TCPConn) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	dropAll := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: 0}}
	var filterErr error
	err = raw.Control(func(fd uintptr) {
		filterErr = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll)
	})
	return errors.Join(err, filterErr)
}
