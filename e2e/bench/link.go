//go:build linux

package main

import (
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// A link is a loopback proxy that simulates limited bandwidth and latency. A new connection takes an extra round trip, as with
// TCP.
type link struct {
	roundTrip time.Duration
	rate      int // bytes per second to the server, of all connections together; 0 is unlimited

	limitsResponses bool // rate and sent apply to the bytes from the server instead

	sent atomic.Int64 // bytes to the server
	near atomic.Bool  // suspends the latency

	mu   sync.Mutex
	free time.Time // when the bytes so far have left
}

// during runs the proxy in front of addr, and calls work with the proxy's URL.
func (l *link) during(addr string, work func(url string) error) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer listener.Close()
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go l.relay(client, addr)
		}
	}()
	return work("http://" + listener.Addr().String())
}

// relay proxies client to addr with the link's latency. Only one direction is rate-limited.
func (l *link) relay(client net.Conn, addr string) {
	defer client.Close()
	time.Sleep(l.latency())
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	requests, responses := l.pace, func(int) {}
	if l.limitsResponses {
		requests, responses = responses, requests
	}
	go l.carry(server, client, requests)
	l.carry(client, server, responses)
}

func (l *link) latency() time.Duration {
	if l.near.Load() {
		return 0
	}
	return l.roundTrip
}

// carry copies one direction, and then closes its receiver.
func (l *link) carry(to, from net.Conn, pace func(bytes int)) {
	type piece struct {
		due  time.Time
		data []byte
	}
	queue := make(chan piece, 256)
	go func() {
		defer close(queue)
		for {
			data := make([]byte, 64<<10)
			n, err := from.Read(data)
			if err != nil {
				return
			}
			pace(n)
			queue <- piece{time.Now().Add(l.latency() / 2), data[:n]}
		}
	}()
	for p := range queue {
		time.Sleep(time.Until(p.due))
		_, _ = to.Write(p.data) // the other direction sees the error, and closes from
	}
	to.Close()
}

// pace sleeps for the time it takes to send the given number of bytes. Idle time earns no credit, except for a small margin for
// late timers.
func (l *link) pace(bytes int) {
	l.sent.Add(int64(bytes))
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rate == 0 {
		return
	}
	if earliest := time.Now().Add(-20 * time.Millisecond); l.free.Before(earliest) {
		l.free = earliest
	}
	l.free = l.free.Add(time.Duration(bytes) * time.Second / time.Duration(l.rate))
	time.Sleep(time.Until(l.free))
}
