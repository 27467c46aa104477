package conns

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

// TestSpeedUpLocal: a connection within the machine has no congestion control that waits, whatever the
// machine has for others.
func TestSpeedUpLocal(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	client, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	speedUpLocal(client)
	raw, err := client.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var got string
	if cerr := raw.Control(func(fd uintptr) { got, err = unix.GetsockoptString(int(fd), unix.IPPROTO_TCP, unix.TCP_CONGESTION) }); cerr != nil || err != nil {
		t.Fatal(cerr, err)
	}
	if got != "reno" {
		t.Errorf("congestion control %q, want reno", got)
	}
}

func TestLoopbackListenerStartsWithReno(t *testing.T) {
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	new(Conns).Limit(ln)
	var got string
	setOption(ln, func(fd int) error {
		got, err = unix.GetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION)
		return err
	})
	if got != "reno" {
		t.Errorf("congestion control = %q, %v, want reno", got, err)
	}
}

// TestFillPackets expects that a connection waits for full packets only until end is called.
func TestFillPackets(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	conn, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	waits := func() (on int) {
		setOption(conn.(*net.TCPConn), func(fd int) (err error) {
			on, err = unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_CORK)
			return err
		})
		return on
	}
	end := (&Conn{Conn: conn}).FillPackets()
	during := waits()
	end()
	if after := waits(); during != 1 || after != 0 {
		t.Errorf("TCP_CORK = %d, and %d after end, want 1 and 0", during, after)
	}
}

func TestWithinMachine(t *testing.T) {
	at := func(ip string) net.Addr { return &net.TCPAddr{IP: net.ParseIP(ip), Port: 1} }
	for _, tt := range []struct {
		local, remote string
		want          bool
	}{
		{"127.0.0.1", "127.0.0.1", true},
		{"::1", "::1", true},
		{"192.0.2.1", "192.0.2.1", true},
		{"::ffff:192.0.2.1", "192.0.2.1", true},
		{"192.0.2.1", "192.0.2.2", false},
		{"2001:db8::1", "2001:db8::2", false},
	} {
		if got := withinMachine(at(tt.local), at(tt.remote)); got != tt.want {
			t.Errorf("%s to %s: within the machine %t, want %t", tt.remote, tt.local, got, tt.want)
		}
	}
}
