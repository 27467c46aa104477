//go:build linux && slow

package e2e

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A valve is a TCP relay that stops a response after some bytes until it is opened, so that a test can break the download at that
// point. It passes an orderly end on as an orderly end, and a reset as a reset.
type valve struct {
	addr        string
	reached     chan struct{} // closed when a response has been stopped
	open        func()
	connections atomic.Int32
}

func newValve(t testing.TB, server string, after int64) *valve {
	t.Helper()
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	opened := make(chan struct{})
	v := &valve{addr: ln.Addr().String(), reached: make(chan struct{}), open: sync.OnceFunc(func() { close(opened) })}
	t.Cleanup(func() {
		ln.Close()
		v.open()
	})
	reach := sync.OnceFunc(func() { close(v.reached) })
	go func() {
		for {
			client, err := ln.AcceptTCP()
			if err != nil {
				return
			}
			v.connections.Add(1)
			go relayWithPause(client, server, after, func() {
				reach()
				<-opened
			})
		}
	}()
	return v
}

func relayWithPause(client *net.TCPConn, addr string, after int64, pause func()) {
	defer client.Close()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		client.SetLinger(0)
		return
	}
	server := conn.(*net.TCPConn)
	defer server.Close()
	server.SetReadBuffer(128 << 10)
	clientDone := make(chan struct{})
	go func() {
		defer close(clientDone)
		io.Copy(server, client)
		server.CloseWrite()
	}()
	if _, err = io.CopyN(client, server, after); err == nil {
		pause()
		_, err = io.Copy(client, server)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		awaitRead(client)
		client.SetLinger(0)
		return
	}
	client.CloseWrite()
	<-clientDone
}

// awaitRead waits until the other end of a connection has read all that was sent. If bytes are still unread when a reset arrives,
// the recv function of Wine 8.0 reports an orderly end.
func awaitRead(c *net.TCPConn) {
	own := fmt.Sprintf(":%04X ", c.LocalAddr().(*net.TCPAddr).Port)
	other := fmt.Sprintf(":%04X ", c.RemoteAddr().(*net.TCPAddr).Port)
	const established, emptyQueues = " 01 ", "00000000:00000000" // see proc_net(5)
	for busy := true; busy; time.Sleep(100 * time.Millisecond) {
		busy = false
		sockets, _ := os.ReadFile("/proc/net/tcp")
		for line := range strings.Lines(string(sockets)) {
			if strings.Contains(line, own) && strings.Contains(line, other) && strings.Contains(line, established) {
				busy = busy || !strings.Contains(line, established+emptyQueues)
			}
		}
	}
}
