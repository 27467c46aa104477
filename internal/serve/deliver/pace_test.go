package deliver_test

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/serve/deliver"
)

// slowSource creates parts, and needs some time for each.
type slowSource struct {
	parts int
	each  time.Duration
}

const partBytes = 32 << 10 // io.Copy writes one part at a time

func (s *slowSource) Read(p []byte) (int, error) {
	if s.parts == 0 {
		return 0, io.EOF
	}
	s.parts--
	time.Sleep(s.each)
	return min(len(p), partBytes), nil
}

// TestPace checks that a client is disconnected only if it reads nothing for too long or is too slow.
func TestPace(t *testing.T) {
	const parts = 200
	pace := deliver.Pace{Stall: 30 * time.Second, MinRate: partBytes} // one part a second
	for _, tt := range []struct {
		name  string
		makes time.Duration             // how long the server needs for a part
		takes func(i int) time.Duration // how long the client needs for part i
		late  int                       // the first part that is too late; parts if there is none
	}{
		{"just as fast as it has to be", 0, func(int) time.Duration { return time.Second }, parts},
		{"in bursts", 0, func(i int) time.Duration { return time.Duration(i%20/19) * 20 * time.Second }, parts},
		{"half as fast", 0, func(int) time.Duration { return 2*time.Second + time.Millisecond }, 29},
		{"fast, then not at all", 0, func(i int) time.Duration { return time.Duration(i/100) * 32 * time.Second }, 100},
		{"slow server", time.Minute, func(int) time.Duration { return 0 }, parts},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, client := net.Pipe()
				defer client.Close()
				go func() {
					defer server.Close()
					pace.NewBody(&slowSource{parts, tt.makes}, parts*partBytes, server, func() {}).WriteTo(server)
				}()
				part, got := make([]byte, partBytes), 0
				for ; got < parts; got++ {
					if _, err := io.ReadFull(client, part[:1]); err != nil {
						break
					}
					time.Sleep(tt.takes(got))
					if _, err := io.ReadFull(client, part[1:]); err != nil {
						break
					}
				}
				if got != tt.late {
					t.Errorf("late with part %d, want %d", got, tt.late)
				}
			})
		})
	}
}
