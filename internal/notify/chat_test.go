package notify_test

import (
	"encoding/json"
	"net/url"
	"strings"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/notify"
)

// TestFormats compares with learn.microsoft.com/connectors/teams, "When a Teams webhook request is received", and with the
// resource Message of Google Chat, which refuses unknown fields.
func TestFormats(t *testing.T) {
	t.Parallel()
	const link = "https://sym/ui/packages/01JD3Z00000000000000000001"
	for format, want := range map[catalog.WebhookFormat]string{
		catalog.FormatText: `{"text":"good: app 1\n` + link + `"}`,
		catalog.FormatTeams: `{"type":"message","attachments":[{"contentType":"application/vnd.microsoft.card.adaptive","content":{` +
			`"$schema":"http://adaptivecards.io/schemas/adaptive-card.json","type":"AdaptiveCard","version":"1.2",` +
			`"body":[{"type":"TextBlock","text":"good: app 1","weight":"bolder","wrap":true}],` +
			`"actions":[{"type":"Action.OpenUrl","title":"View package","url":"` + link + `"}]}}]}`,
	} {
		rule := hook("chat", "https://chat.example/?sig={secret}")
		rule.Format = format
		simulate(t, rule, always(reply{status: 202}), func(w *world) {
			w.good("example/app")
			if calls := w.pass(time.Second); len(calls) != 1 || calls[0].body != want || calls[0].url != "https://chat.example/?sig="+token {
				t.Errorf("format %s: requests %+v, want %s", format, calls, want)
			}
		})
	}
}

// TestLongText checks the limit in docs/resources/Webhook.md of github.com/discord/discord-api-docs.
func TestLongText(t *testing.T) {
	t.Parallel()
	rule := hook("chat", "https://chat.example/{secret}/slack")
	rule.Format = catalog.FormatText
	simulate(t, rule, accept, func(w *world) {
		w.verdict(catalog.StateStuck, nil, func(p *catalog.Package) { p.Reason = strings.Repeat("<", 4000) })
		var m struct{ Text string }
		if err := json.Unmarshal([]byte(w.pass(time.Second)[0].body), &m); err != nil || len(m.Text) != 2000 {
			t.Errorf("text of %d bytes, %v, want 2000", len(m.Text), err)
		}
	})
}

func TestURLText(t *testing.T) {
	for secret, want := range map[string]string{
		"abc%3D":                        "abc%3D",
		"T0/B0/x-_.~":                   "T0/B0/x-_.~",
		"AA/messages?key=k&token=t+%2f": "AA/messages?key=k&token=t+%2f",
		"a b#ü%z%":                      "a%20b%23%C3%BC%25z%25",
	} {
		if got := notify.URLText(secret); got != want {
			t.Errorf("URLText(%q) = %q, want %q", secret, got, want)
		}
	}
}

func FuzzURLText(f *testing.F) {
	f.Add("a%2Fb/c?d=%3D#\xff{")
	f.Fuzz(func(t *testing.T, secret string) {
		want := "/hook/" + notify.URLText(secret)
		if u, err := url.Parse("https://chat.example" + want); err != nil || u.RequestURI() != want {
			t.Errorf("the request for %q goes to %v, %v, want %q", secret, u, err, want)
		}
	})
}

func TestChatNamesFiles(t *testing.T) {
	p, files := failedPackage()
	files[0].Path = "bin/`@channel.pdb"
	p.State = catalog.StateTrashed
	const want = "failed: Frob 1.2.3 (3 errors)\nX-EMPTY, X-TRUNC in `bin/'@channel.pdb`, X-PDB-MISMATCH in `bin/frob.exe`\nThe package has since been deleted."
	if e := storyOf(t, p, files, home, catalog.OutcomeFailed).Event(); e.Text != want || e.Since != "deleted" {
		t.Errorf("event = %+v, want a deleted package and the text %q", e, want)
	}
}
