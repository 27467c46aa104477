package symhttp_test

import (
	"errors"
	"io"
	"syscall"
	"testing"
	"time"
)

// TestSilentClients checks that one address cannot use up all connections without a complete request or
// handshake.
func TestSilentClients(t *testing.T) {
	t.Parallel()
	cfg := withCertificate(t, testConfig())
	cfg.MaxConns = 16
	for name, text := range map[string]string{"nothing": "", "part of a request": "GET / HT", "part of a handshake": "\x16\x03\x01\x02\x00"} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				addr := start(t, cfg, newWorld(t).public(t))
				early := dial(t, addr) // has sent a request, and stays
				early.send(t, request("GET", "/"))
				if _, err := early.receive("GET"); err != nil {
					t.Fatal(err)
				}
				var open []*conn
				for range 3 * cfg.MaxConns {
					c := dial(t, addr)
					io.WriteString(c, text) // the server may have cut it off
					open = append(open, c)
				}
				begun := time.Now()
				ask(t, addr, "GET", "/").want(t, 200, []byte("symkeep test\n"), nil)
				if took := time.Since(begun); took > 2*time.Second {
					t.Errorf("an answer beside silent clients took %v", took)
				}
				if _, err := open[0].r.ReadByte(); !errors.Is(err, syscall.ECONNRESET) {
					t.Errorf("the oldest one: %v, want a reset", err)
				}
				early.send(t, request("GET", "/"))
				if _, err := early.receive("GET"); err != nil {
					t.Errorf("one that had sent a request before: %v", err)
				}
			})
		})
	}
}
