// Package freeport reserves loopback ports for servers that tests start in other processes.
package freeport

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"testing"
)

// The ports and their claims are below 32768. Above that, an outgoing connection could take a port while its server does not listen.
const first, count = 10_000, 11_000

// claims keeps a UDP socket at port+count open for each reserved port. So the tests of other packages see the reservation, too.
var claims struct {
	sync.Mutex
	sockets []net.PacketConn
}

// Reserve returns a port that is free for TCP and UDP. No other call returns it until this process ends.
func Reserve() (port int, err error) {
	for range 200 {
		port = first + rand.IntN(count)
		if err = claim(port); err != nil {
			continue
		}
		if err = probe(port); err == nil {
			return port, nil
		}
	}
	return 0, fmt.Errorf("no port is free for TCP and UDP: %w", err)
}

// Port is Reserve for a test.
func Port(t testing.TB) string {
	t.Helper()
	port, err := Reserve()
	if err != nil {
		t.Fatal(err)
	}
	return strconv.Itoa(port)
}

func claim(port int) error {
	socket, err := net.ListenPacket("udp", loopback(port+count))
	if err != nil {
		return err
	}
	claims.Lock()
	defer claims.Unlock()
	claims.sockets = append(claims.sockets, socket)
	return nil
}

func probe(port int) error {
	tcp, err := net.Listen("tcp", loopback(port))
	if err != nil {
		return err
	}
	defer tcp.Close()
	udp, err := net.ListenPacket("udp", loopback(port))
	if err != nil {
		return err
	}
	return udp.Close()
}

func loopback(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }
