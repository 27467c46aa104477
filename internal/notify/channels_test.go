package notify_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/notify"
)

// A web is a server that stores the requests it accepts. answer may refuse a request.
type web struct {
	*httptest.Server
	answer func(r *http.Request, n int) (status int, text string) // nil accepts; n counts from 1

	mu       sync.Mutex
	asked    int
	requests []asked
}

type asked struct {
	path   string // escaped
	header http.Header
	body   string
}

func startWeb(t *testing.T, answer func(*http.Request, int) (int, string)) *web {
	s := &web{answer: answer}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.asked++
		if s.answer != nil {
			if status, text := s.answer(r, s.asked); status != 0 {
				w.WriteHeader(status)
				_, _ = io.WriteString(w, text)
				return
			}
		}
		s.requests = append(s.requests, asked{r.URL.EscapedPath(), r.Header.Clone(), string(body)})
		w.WriteHeader(http.StatusCreated)
	}))
	t.Cleanup(s.Close)
	return s
}

func (s *web) got() []asked {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.requests)
}

func secrets(t *testing.T, lines string) notify.SecretFile {
	t.Helper()
	path := filepath.Join(t.TempDir(), "secrets")
	if err := os.WriteFile(path, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	return notify.SecretFile(path)
}

const commit = "4b825dc642cb6eb9a060e54bf8d69288fbee4904"

var everything = []catalog.Outcome{catalog.OutcomeGood, catalog.OutcomeFailed, catalog.OutcomeStuck}

func hook(name, url string) catalog.NotifyRule {
	return catalog.NotifyRule{Name: name, On: everything, To: []string{catalog.TargetWebhook + url}, Secret: name}
}

// ruled returns an outbox with rules and n failed packages of a commit.
func ruled(n int, rules ...catalog.NotifyRule) *outbox {
	o := newOutbox(n)
	o.settings.NotifyRules = rules
	for id, p := range o.packages {
		p.Labels = map[string]string{"branch": "main", "commit": commit, "repo": "example/app"}
		o.packages[id] = p
	}
	return o
}

// TestWebhook checks a signed request as docs/reference/notifications.md tells receivers to do it.
func TestWebhook(t *testing.T) {
	t.Parallel()
	mails, s := startServer(t, &server{}), startWeb(t, nil)
	o := ruled(1, hook("chat", s.URL+"/hook"))
	startWith(t, o, relay(t, mails, "smtp://%s", ""), secrets(t, "# comment\nother x\nchat s3cret\n"), nil)
	o.settle(t)
	<-mails.got
	r := s.got()[0]
	mac := hmac.New(sha256.New, []byte("s3cret"))
	fmt.Fprintf(mac, "%s.%s", r.header.Get("X-Symkeep-Timestamp"), r.body)
	if want := "sha256=" + hex.EncodeToString(mac.Sum(nil)); r.header.Get("X-Symkeep-Signature-256") != want {
		t.Errorf("signature %q, want %q", r.header.Get("X-Symkeep-Signature-256"), want)
	}
	var e notify.Event
	if err := json.Unmarshal([]byte(r.body), &e); err != nil {
		t.Fatal(err)
	}
	if e.Outcome != catalog.OutcomeFailed || e.Verdict != catalog.Failed || e.Product != "Frob" || e.Errors != 3 || len(e.Findings) != 4 ||
		e.Findings[0].Severity != catalog.Error || e.ID != "100.01JD3Z00000000000000000000@"+string(cluster) || !e.Time.Equal(at) {
		t.Errorf("event = %+v", e)
	}
}

// TestWebhookSecretInURL checks that errors do not contain a secret that is part of the URL, as for chat
// programs.
func TestWebhookSecretInURL(t *testing.T) {
	t.Parallel()
	s := startWeb(t, func(_ *http.Request, n int) (int, string) {
		if n == 1 {
			return http.StatusServiceUnavailable, "later"
		}
		return 0, ""
	})
	o := ruled(1, hook("chat", s.URL+"/services/{secret}"))
	o.settings.MailTo = nil
	_, log := startWith(t, o, nil, secrets(t, "chat T0/B0/x%3D\n"), nil)
	o.settle(t)
	if r := s.got()[0]; r.path != "/services/T0/B0/x%3D" || r.header.Get("X-Symkeep-Signature-256") != "" {
		t.Errorf("request to %s with %v, want the secret in the path and no signature", r.path, r.header)
	}
	if strings.Contains(log.String()+o.marks[0].Error, "B0") || !strings.Contains(o.marks[0].Error, "503 Service Unavailable: later") {
		t.Errorf("log %s, error %q: want the answer, and not the secret", log, o.marks[0].Error)
	}
}

// TestCommitStatus sends what the APIs of GitHub and GitLab document.
func TestCommitStatus(t *testing.T) {
	t.Parallel()
	s := startWeb(t, nil)
	status := func(name, target string) catalog.NotifyRule {
		return catalog.NotifyRule{Name: name, On: everything, To: []string{target}, Secret: name, API: s.URL + "/" + name + "/", Repos: []string{"Example/*"}}
	}
	o := ruled(1, status("github", catalog.TargetGitHub), status("gitlab", catalog.TargetGitLab))
	o.settings.MailTo, o.settings.URL = nil, "https://symbols.example.org"
	for id, p := range o.packages {
		p.Labels["os"], p.Labels["head"], p.Labels["commit"] = "linux", commit, strings.Repeat("0", 40)
		o.packages[id] = p
	}
	startWith(t, o, nil, secrets(t, "github gh-token\ngitlab gl-token\n"), nil)
	o.settle(t)
	seen := map[string]map[string]string{}
	for _, r := range s.got() {
		body := map[string]string{}
		if err := json.Unmarshal([]byte(r.body), &body); err != nil {
			t.Fatal(err)
		}
		seen[r.path] = body
		if token := r.header.Get("Authorization") + r.header.Get("Private-Token"); token != "Bearer gh-token" && token != "gl-token" {
			t.Errorf("%s: token %q", r.path, token)
		}
	}
	for path, state := range map[string]string{"/github/repos/example/app/statuses/" + commit: "failure", "/gitlab/projects/example%2Fapp/statuses/" + commit: "failed"} {
		got := seen[path]
		if got["state"] != state || got["context"] != "symkeep: Frob (os=linux)" || got["description"] != "3 errors: X-EMPTY, X-TRUNC, X-PDB-MISMATCH" ||
			got["target_url"] != "https://symbols.example.org/ui/packages/01JD3Z00000000000000000000" {
			t.Errorf("%s: %v of %v", path, got, seen)
		}
	}
}

// TestCommitStatusLabels checks that labels, which everybody who pushes can write, cannot send a token to
// another address.
func TestCommitStatusLabels(t *testing.T) {
	t.Parallel()
	s := startWeb(t, nil)
	o := ruled(0, catalog.NotifyRule{Name: "github", On: everything, To: []string{catalog.TargetGitHub}, Secret: "github", API: s.URL, Repos: []string{"*"}})
	o.settings.MailTo = nil
	for i, labels := range []map[string]string{
		{"repo": "../../admin", "commit": commit}, {"repo": "a/..", "commit": commit}, {"repo": "a", "commit": commit}, {"repo": "a/b/c", "commit": commit}, {"commit": commit},
		{"repo": "a/b", "commit": "main"}, {"repo": "a/b", "commit": commit + "/../x"}, {"repo": "a/b"},
		{"repo": "a/b?c#d", "commit": commit},
	} {
		p, n := catalog.Package{ID: catalog.PackageID(fmt.Sprintf("01JD3Z%020d", i)), Product: "P", State: catalog.StateGood, Labels: labels}, notice()
		n.Seq, n.Package = uint64(i+1), p.ID
		o.packages[p.ID], o.notices = p, append(o.notices, n)
	}
	startWith(t, o, nil, secrets(t, "github x\n"), nil)
	o.settle(t)
	if got := s.got(); len(got) != 1 || got[0].path != "/repos/a/b%3Fc%23d/statuses/"+commit {
		t.Errorf("requests %+v, want one, with its name escaped", got)
	}
}

// TestChannelsAreApart checks that a webhook that fails or hangs does not delay mails, and the reverse. No
// recipient gets a notification twice.
func TestChannelsAreApart(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	free := sync.OnceFunc(func() { close(release) })
	defer free()
	down := startWeb(t, func(*http.Request, int) (int, string) {
		select {
		case <-release:
			return 0, ""
		default:
			return http.StatusBadGateway, ""
		}
	})
	hangs := startWeb(t, func(r *http.Request, _ int) (int, string) {
		<-release
		if r.Context().Err() != nil { // on a busy machine, the request may have timed out, and is then repeated
			return http.StatusGatewayTimeout, ""
		}
		return 0, ""
	})
	works, mails := startWeb(t, nil), startServer(t, &server{})
	const n = 40
	o := ruled(n, hook("down", down.URL), hook("hangs", hangs.URL), hook("works", works.URL))
	startWith(t, o, relay(t, mails, "smtp://%s", ""), secrets(t, "down x\nhangs x\nworks x\n"), func(c *notify.Config) { c.Patience = 10 * time.Millisecond })
	eventually(t, func() bool { return len(works.got()) == n })
	for range n {
		<-mails.got
	}
	free()
	o.settle(t)
	for _, s := range []*web{down, hangs, works} {
		if got := len(s.got()); got != n {
			t.Errorf("%d requests, want %d, each once", got, n)
		}
	}
	if len(mails.messages) != n {
		t.Errorf("%d mails, want %d", len(mails.messages), n)
	}
}

// TestMailDownWebhookWorks checks that webhooks work while the mail relay is down.
func TestMailDownWebhookWorks(t *testing.T) {
	t.Parallel()
	s := startWeb(t, nil)
	const n = 100
	o := ruled(n, hook("chat", s.URL))
	startWith(t, o, nil, secrets(t, "chat x\n"), func(c *notify.Config) { c.MaxPause, c.FirstDelay = time.Hour, time.Hour })
	eventually(t, func() bool { return len(s.got()) == n })
	if got := len(o.pending()); got != n {
		t.Errorf("%d notices wait, want all %d for their mail", got, n)
	}
}

// TestMissingSecret checks that a notice waits for its secret, and that the error says what to do.
func TestMissingSecret(t *testing.T) {
	t.Parallel()
	s, file := startWeb(t, nil), secrets(t, "")
	o := ruled(1, hook("chat", s.URL))
	o.settings.MailTo = nil
	startWith(t, o, nil, file, nil)
	<-o.changed
	o.mu.Lock()
	text := o.marks[0].Error
	o.mu.Unlock()
	if !strings.Contains(text, `secret "chat"`) || !strings.Contains(text, string(file)) {
		t.Errorf("error = %q, want the secret and the file", text)
	}
	if err := os.WriteFile(string(file), []byte("chat x\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	o.settle(t)
	if len(s.got()) != 1 {
		t.Errorf("%d requests, want 1", len(s.got()))
	}
}

// TestRefusedForGood checks that a permanent error raises an alarm, and that a retry sends nothing to the
// other targets.
func TestRefusedForGood(t *testing.T) {
	t.Parallel()
	s := startWeb(t, func(_ *http.Request, n int) (int, string) {
		if n == 1 {
			return http.StatusNotFound, "no such\nchannel"
		}
		return 0, ""
	})
	other := startWeb(t, nil)
	o := ruled(1, hook("chat", s.URL), hook("other", other.URL))
	o.settings.MailTo = nil
	startWith(t, o, nil, secrets(t, "chat x\nother x\n"), nil)
	o.settle(t)
	o.mu.Lock()
	if n := o.notices[0]; n.State != catalog.NoticeDropped || !slices.Equal(n.Told, []string{"rule other", "!rule chat"}) && !slices.Equal(n.Told, []string{"!rule chat", "rule other"}) {
		t.Errorf("notice = %+v, want it dropped, with the one that was told", n)
	}
	if len(o.alarms) != 1 || !strings.HasPrefix(o.alarms[0], "notify-refused rule chat: ") || !strings.Contains(o.alarms[0], "404 Not Found: no such channel") {
		t.Errorf("alarms = %q", o.alarms)
	}
	o.notices[0].State, o.notices[0].Told = catalog.NoticePending, []string{"rule other"} // as RetryNotices does
	o.retries++
	o.mu.Unlock()
	o.settle(t)
	if len(s.got()) != 1 || len(other.got()) != 1 {
		t.Errorf("%d and %d requests, want one each", len(s.got()), len(other.got()))
	}
}

// TestAnswers checks that some errors of GitHub and GitLab mean that the commit already has its status, or
// can never get one.
func TestAnswers(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		target string
		status int
		text   string
	}{
		{catalog.TargetGitLab, 400, `{"message":"Cannot transition status via :succeed from :success (Reason(s): Status cannot transition via \"succeed\")"}`},
		{catalog.TargetGitLab, 404, `{"message":"404 Commit Not Found"}`},
		{catalog.TargetGitHub, 422, `{"message":"No commit found for SHA: 4b825dc642cb6eb9a060e54bf8d69288fbee4904"}`},
	} {
		s := startWeb(t, func(*http.Request, int) (int, string) { return tt.status, tt.text })
		o := ruled(1, catalog.NotifyRule{Name: "s", On: everything, To: []string{tt.target}, Secret: "s", API: s.URL, Repos: []string{"*"}})
		o.settings.MailTo = nil
		startWith(t, o, nil, secrets(t, "s x\n"), nil)
		o.settle(t)
		if n := o.notices[0]; n.State != catalog.NoticeSent || len(o.alarms) > 0 || s.asked != 1 {
			t.Errorf("%s: notice %+v, alarms %q, %d requests, want it done after one", tt.text, n, o.alarms, s.asked)
		}
	}
}

func eventually(t *testing.T, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !ok(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("not within 30 s")
		}
	}
}
