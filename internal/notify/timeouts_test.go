package notify_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/textproto"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/notify"
)

// limits is how long a client waits for each step (RFC 5321 section 4.5.3.2).
var limits = map[string]time.Duration{
	"greeting": 5 * time.Minute, "MAIL": 5 * time.Minute, "RCPT": 5 * time.Minute,
	"DATA": 2 * time.Minute, "block": 3 * time.Minute, "answer": 10 * time.Minute,
}

// TestSendTimeLimits checks that a relay may be as slow at every step as the RFC allows, but not slower.
func TestSendTimeLimits(t *testing.T) {
	t.Parallel()
	slow := map[string]time.Duration{}
	for step, limit := range limits {
		slow[step] = limit - time.Second
		if err := sendSlowly(t, map[string]time.Duration{step: limit + time.Second}); err == nil {
			t.Errorf("Send waits for more than %s for %s", limit, step)
		}
	}
	slow["answer"] -= slow["block"] // the last block is sent with the end of the message
	if err := sendSlowly(t, slow); err != nil {
		t.Errorf("Send to a relay that uses its time = %v, want success", err)
	}
}

// sendSlowly sends a message of several blocks to a relay that waits before each step, in a time of its own.
func sendSlowly(t *testing.T, waits map[string]time.Duration) (err error) {
	synctest.Test(t, func(t *testing.T) {
		r, perr := notify.ParseURL("smtp://relay.example")
		if perr != nil {
			t.Fatal(perr)
		}
		ours, theirs := net.Pipe()
		r.Over(ours)
		var relay sync.WaitGroup
		relay.Go(func() { serveSlowly(theirs, waits) })
		defer relay.Wait() // it may sleep
		m := message()
		m.Text = strings.Repeat("a line of text\n", 1000)
		_, err = r.Send(t.Context(), m)
	})
	return err
}

func serveSlowly(c net.Conn, waits map[string]time.Duration) {
	defer c.Close()
	in := &slowReader{Reader: c}
	r := textproto.NewReader(bufio.NewReader(in))
	say := func(step, answer string) {
		time.Sleep(waits[step])
		fmt.Fprintf(c, "%s\r\n", answer)
	}
	say("greeting", "220 slow ESMTP")
	for {
		line, err := r.ReadLine()
		if err != nil {
			return
		}
		if verb := strings.Fields(line)[0]; verb != "DATA" {
			say(verb, "250 ok")
			continue
		}
		say("DATA", "354 go")
		in.wait = waits["block"]
		if _, err := io.Copy(io.Discard, r.DotReader()); err != nil {
			return
		}
		in.wait = 0
		say("answer", "250 queued")
	}
}

// A slowReader waits before each read.
type slowReader struct {
	io.Reader
	wait time.Duration
}

func (r *slowReader) Read(p []byte) (int, error) {
	time.Sleep(r.wait)
	return r.Reader.Read(p)
}
