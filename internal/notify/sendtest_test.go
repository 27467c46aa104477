package notify_test

import (
	"log/slog"
	"net/mail"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/notify"
)

// TestSendTest expects that a test mail names and links a package only if the package exists.
func TestSendTest(t *testing.T) {
	s, o := startServer(t, &server{}), newOutbox(1)
	cfg := notify.DefaultConfig()
	cfg.Cluster = cluster
	w, err := notify.NewWorker(cfg, notify.Deps{
		Outbox: o, Packages: o, Relay: relay(t, s, "smtp://%s", ""), Jitter: func() float64 { return 1 },
		Node: func(catalog.NodeID) string { return "n1" }, Alarm: o.alarm, Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	stored := o.packages[o.notices[0].Package]
	for _, tt := range []struct {
		url           string
		about         *catalog.Package
		subject, last string // last is the last line before the findings
	}{
		{"https://sym", nil, "good: test from n1", "https://sym/ui/"},
		{"", nil, "good: test from n1", "This is a test email. It does not refer to a real package."},
		{"https://sym", &stored, "failed: Frob 1.2.3 (3 errors)", "https://sym/ui/packages/" + string(stored.ID)},
	} {
		o.settings.URL = tt.url
		if results, err := w.SendTest(t.Context(), "n1", "", tt.about); err != nil || len(results) != 2 || results[0].Err != nil {
			t.Fatalf("SendTest = %v, %v, want two sent mails", results, err)
		}
		m, err := mail.ReadMessage(strings.NewReader((<-s.got).data))
		if err != nil {
			t.Fatal(err)
		}
		if got := m.Header.Get("Subject"); got != "[symkeep] [test] "+tt.subject {
			t.Errorf("subject = %q, want %q at its end", got, tt.subject)
		}
		text, html := mailParts(t, m)
		if head, _, _ := strings.Cut(text, "\nerror"); !strings.HasSuffix(strings.TrimSpace(head), tt.last) {
			t.Errorf("text =\n%s\nwant %q last", text, tt.last)
		}
		if tt.about == nil && (strings.Contains(html, "/ui/packages") || strings.Contains(html, "package show")) {
			t.Errorf("the mail leads to a package that does not exist:\n%s", html)
		}
	}
}
