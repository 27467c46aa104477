package gate

import (
	"fmt"
	"net/netip"
	"testing"
	"time"
)

func TestFailedLogins(t *testing.T) {
	var f failures
	login := func(from string, now time.Time) (waits bool, addresses int) {
		waits = f.add(netip.MustParseAddr(from), now)
		return waits, len(f.counts)
	}
	now := time.Now()
	for i := range 12 {
		if waits, _ := login("192.0.2.1", now); waits != (i >= 10) {
			t.Errorf("failure %d waits: %t", i+1, waits)
		}
	}
	if waits, _ := login("192.0.2.2", now); waits {
		t.Error("another address waits")
	}
	if waits, _ := login("192.0.2.1", now.Add(time.Minute)); waits {
		t.Error("a minute later it still waits")
	}
	for i := range 100_000 {
		if _, n := login(fmt.Sprintf("10.%d.%d.%d", i>>16, i>>8&255, i&255), now.Add(time.Minute)); n > 5000 {
			t.Fatalf("%d addresses are remembered", n)
		}
	}
	for i := range 12 {
		if waits, _ := login(fmt.Sprintf("2001:db8::%x", i+1), now.Add(3*time.Minute)); waits != (i >= 10) {
			t.Errorf("failure %d of one IPv6 network waits: %t", i+1, waits)
		}
	}
}
