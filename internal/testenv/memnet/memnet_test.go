package memnet_test

import (
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/nettest"

	"symkeep/internal/testenv/memnet"
)

// tcpConn has the methods of net.TCPConn that memnet imitates.
type tcpConn interface {
	net.Conn
	SetLinger(sec int) error
	CloseWrite() error
}

// A host is the real network or a network in memory.
type host struct {
	listen func(network, addr string) (net.Listener, error)
	dial   func(network, addr string) (net.Conn, error)
}

func inMemory(t *testing.T) host {
	n := new(memnet.Network)
	return host{n.Listen, func(network, addr string) (net.Conn, error) { return n.DialContext(t.Context(), network, addr) }}
}

func (h host) connect(t *testing.T) (client, server tcpConn) {
	t.Helper()
	ln, err := h.listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	c, err := h.dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	s, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close(); s.Close() })
	return c.(tcpConn), s.(tcpConn)
}

// TestConn runs the tests that the Go project has for implementations of net.Conn.
func TestConn(t *testing.T) {
	nettest.TestConn(t, func() (c1, c2 net.Conn, stop func(), err error) {
		c1, c2 = inMemory(t).connect(t)
		return c1, c2, func() { c1.Close(); c2.Close() }, nil
	})
}

// TestEndsLikeTCP expects that a client sees the same end of a connection in memory as with the TCP of Linux.
func TestEndsLikeTCP(t *testing.T) {
	hosts := map[string]host{"memory": inMemory(t)}
	if runtime.GOOS == "linux" {
		hosts["kernel"] = host{net.Listen, net.Dial}
	}
	for _, tt := range []struct {
		name string
		end  func(client, server tcpConn)
		want error
	}{
		{"close", func(_, s tcpConn) { s.Close() }, nil},
		{"half close", func(_, s tcpConn) { s.CloseWrite() }, nil},
		{"linger 0", func(_, s tcpConn) { s.SetLinger(0); s.Close() }, syscall.ECONNRESET},
		{"linger cleared", func(_, s tcpConn) { s.SetLinger(0); s.SetLinger(-1); s.Close() }, nil},
		{"unread bytes", func(c, s tcpConn) { io.WriteString(c, "ab"); s.Read(make([]byte, 1)); s.Close() }, syscall.ECONNRESET},
	} {
		for name, h := range hosts {
			client, server := h.connect(t)
			io.WriteString(server, "answer")
			tt.end(client, server)
			if got, err := io.ReadAll(client); string(got) != "answer" || !errors.Is(err, tt.want) {
				t.Errorf("%s, %s: ReadAll = %q, %v, want the answer and %v", name, tt.name, got, err, tt.want)
			}
		}
	}
}

func TestFullBuffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := inMemory(t).connect(t)
		begun := time.Now()
		client.SetDeadline(begun.Add(time.Hour))
		n, err := client.Write(make([]byte, memnet.BufferSize+1))
		if n != memnet.BufferSize || !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(begun) != time.Hour {
			t.Errorf("Write = %d, %v after %s, want a full buffer and a timeout after 1h", n, err, time.Since(begun))
		}
		client.SetDeadline(time.Time{})
		time.AfterFunc(time.Minute, func() { server.Close() })
		if _, err := client.Write([]byte{1}); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("Write while the server closes = %v, want a reset", err)
		}
	})
}

func TestAddresses(t *testing.T) {
	h := inMemory(t)
	ln, err := h.listen("tcp", ":80")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := h.listen("tcp", "127.0.0.2:80"); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("Listen at a port in use = %v, want EADDRINUSE", err)
	}
	waiting, err := h.dial("tcp", "localhost:80")
	if err != nil {
		t.Fatal(err)
	}
	ln.Close()
	if _, err := waiting.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("Read of a connection that was never accepted = %v, want a reset", err)
	}
	if _, err := h.dial("tcp", "127.0.0.1:80"); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("Dial after Close = %v, want ECONNREFUSED", err)
	}
}

func TestPackets(t *testing.T) {
	var n memnet.Network
	a, errA := n.ListenPacket("127.0.0.1:1")
	b, errB := n.ListenPacket("127.0.0.1:2")
	if err := errors.Join(errA, errB); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(a.Send([]byte("lost"), "127.0.0.1:3"), a.Send([]byte("ping"), "127.0.0.1:2")); err != nil {
		t.Fatal(err)
	}
	if p := <-b.Packets(); string(p.Bytes) != "ping" || p.From.String() != "127.0.0.1:1" {
		t.Errorf("got %q from %s, want ping from 127.0.0.1:1", p.Bytes, p.From)
	}
	b.Close()
	if _, open := <-b.Packets(); open || !errors.Is(b.Send(nil, "127.0.0.1:1"), net.ErrClosed) {
		t.Error("the socket still works after Close")
	}
}
