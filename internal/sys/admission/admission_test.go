package admission

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

var errBusy = errors.New("busy")

// TestBounds counts the requests that each step admits.
func TestBounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(errBusy)
		var tickets []*Ticket
		admit := func(what string, bytes, want int, step func(*Ticket) error) {
			t.Helper()
			for i := range want + 1 {
				_, ticket := l.Begin(t.Context())
				ticket.Bytes, tickets = bytes, append(tickets, ticket)
				if err := step(ticket); errors.Is(err, errBusy) != (i == want) {
					t.Fatalf("%s, request %d: %v, want room for %d", what, i, err, want)
				}
			}
		}
		admit("large ones that wait", Budget/8, 7+LargeSlots, func(t *Ticket) error { return errors.Join(t.Compute(true), t.Pause()) })
		admit("smaller ones that wait", Budget/1024, 127, (*Ticket).Pause)
		admit("small ones that compute", 1, SmallSlots, func(t *Ticket) error { return t.Compute(false) })
		for _, ticket := range tickets {
			ticket.Release()
			ticket.Release()
		}
		if l.free != Budget || len(l.small)+len(l.large) > 0 {
			t.Errorf("%d bytes and %d slots are still in use", Budget-l.free, len(l.small)+len(l.large))
		}
	})
}

func TestWait(t *testing.T) { synctest.Test(t, testWait) }

func testWait(t *testing.T) {
	l := New(errBusy)
	ctx, ticket := l.Begin(t.Context())
	ticket.Compute(false)
	ticket.Compute(true)
	Grow(ctx, 100)
	err := Wait(ctx, func() error {
		time.Sleep(pauseAfter)
		synctest.Wait()
		if l.free != Budget-100 || len(l.small)+len(l.large) > 0 {
			t.Errorf("a waiting request has %d bytes and %d slots, want 100 and 0", Budget-l.free, len(l.small)+len(l.large))
		}
		return io.EOF
	})
	if !errors.Is(err, io.EOF) || l.free != Budget || len(l.large) != 1 {
		t.Errorf("Wait = %v, with %d bytes and %d large slots, want EOF, 0 and 1", err, Budget-l.free, len(l.large))
	}
}

func TestReceive(t *testing.T) {
	text := strings.Repeat("0123456789", 5000)
	for r, want := range map[io.Reader]error{
		iotest.HalfReader(strings.NewReader(text)):    nil,
		iotest.DataErrReader(strings.NewReader(text)): nil,
		strings.NewReader(text + "0"):                 ErrTooLong,
		iotest.ErrReader(io.ErrUnexpectedEOF):         io.ErrUnexpectedEOF,
	} {
		_, ticket := New(errBusy).Begin(t.Context())
		if got, err := ticket.Receive(r, len(text)); !errors.Is(err, want) || err == nil && string(got) != text {
			t.Errorf("Receive of a %T = %d bytes, %v, want the error %v", r, len(got), err, want)
		}
	}
}
