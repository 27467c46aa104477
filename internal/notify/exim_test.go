package notify_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/notify"
	"symkeep/internal/testenv/freeport"
	"symkeep/internal/testenv/tooltest"
)

// An exim is Debian's mail server on a loopback port, with its state in dir.
type exim struct{ dir, port string }

// newExim prepares one and starts it until the test's end.
func newExim(t *testing.T) exim {
	tooltest.Need(t, "exim4")
	tooltest.Need(t, "openssl")
	x := exim{t.TempDir(), freeport.Port(t)}
	x.start(t)
	t.Cleanup(func() { x.stop(t) })
	return x
}

func (x exim) start(t *testing.T) { x.script(t, x.port) }
func (x exim) stop(t *testing.T)  { x.script(t, "stop") }

func (x exim) script(t *testing.T, arg string) {
	t.Helper()
	if out, err := exec.Command("../../scripts/mailserver.sh", x.dir, arg).CombinedOutput(); err != nil {
		t.Fatalf("mailserver.sh %s: %v\n%s", arg, err, out)
	}
}

// relay is how to send through it, over STARTTLS and with a login.
func (x exim) relay(t *testing.T) *notify.Relay {
	t.Helper()
	r, err := notify.ParseURL("smtp://symkeep@127.0.0.1:" + x.port + "?ca=" + x.dir + "/cert.pem")
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Load(filepath.Join(x.dir, "password")); err != nil {
		t.Fatal(err)
	}
	return r
}

// TestEximOutage owes mails while the relay is down. Once it is back all go at once, each a
// single time.
func TestEximOutage(t *testing.T) {
	x := newExim(t)
	x.stop(t)
	const owed = 20
	o := newOutbox(owed)
	start(t, o, x.relay(t), func(c *notify.Config) { c.MaxPause, c.MaxDelay = 50*time.Millisecond, time.Hour })
	for range 10 {
		<-o.changed
	}
	o.mu.Lock()
	for _, m := range o.marks {
		if m.Attempts != 0 || m.Delay != 0 {
			t.Errorf("mark %+v, want the notice to be due, because only the relay is to blame", m)
		}
	}
	o.mu.Unlock()
	x.start(t)
	o.settle(t)
	log, err := os.ReadFile(filepath.Join(x.dir, "log/mainlog"))
	if err != nil {
		t.Fatal(err)
	}
	taken := regexp.MustCompile(`(?m) <= .* id=(\d+)\.`).FindAllSubmatch(log, -1)
	times := map[string]int{}
	for _, m := range taken {
		times[string(m[1])]++
	}
	if len(taken) != owed || len(times) != owed {
		t.Errorf("exim took %d mails about %d notices, want one for each of %d", len(taken), len(times), owed)
	}
}

// TestExim hands a message to exim, over STARTTLS and with a login, and reads it
// back from the mailbox.
func TestExim(t *testing.T) {
	x := newExim(t)
	r := x.relay(t)
	p, files := failedPackage()
	p.Product = "Frób\r\nBcc: evil@example.org"
	m := mailOf(t, p, files, home, catalog.OutcomeFailed)
	m.From, m.To = "symkeep@corp.example", []string{"dev@corp.example", "refused@corp.example", "later@corp.example"}
	refused, err := r.Send(t.Context(), m)
	if err != nil || len(refused) != 2 || refused[0].To != "refused@corp.example" || refused[1].To != "later@corp.example" {
		t.Fatalf("Send = %v, %v, want two refusals", refused, err)
	}
	raw := mailbox(t, filepath.Join(x.dir, "Maildir/new"))
	for _, h := range []string{"Return-path", "Envelope-to", "Delivery-date", "Received"} { // exim's own
		raw = regexp.MustCompile(`(?m)^`+h+`: .*\n([ \t].*\n)*`).ReplaceAllString(raw, "")
	}
	checkMail(t, raw, m)
	if !strings.Contains(raw, "Message-ID: <"+m.ID+">") {
		t.Errorf("mail has another Message-ID, want %s:\n%s", m.ID, raw)
	}
}

// mailbox waits for the first message in a maildir and returns it.
func mailbox(t *testing.T, dir string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for tick := time.NewTicker(20 * time.Millisecond); ; {
		if es, _ := os.ReadDir(dir); len(es) > 0 {
			b, err := os.ReadFile(filepath.Join(dir, es[0].Name()))
			if err != nil {
				t.Fatal(err)
			}
			return string(b)
		}
		select {
		case <-ctx.Done():
			t.Fatal("no mail arrives")
		case <-tick.C:
		}
	}
}
