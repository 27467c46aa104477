//go:build linux && slow

package e2e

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
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"unicode/utf8"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// TestNotifications pushes a package that fails, and two good ones. The leader dies in between, while GitHub is down.
// Mail, a webhook, GitHub and GitLab are told once each.
func TestNotifications(t *testing.T) {
	t.Parallel()
	f := newFixture(t, "notify")
	box := newMailbox(t)
	box.start(t)
	hook, github, gitlab := newReceiver(t, acceptHook), newReceiver(t, acceptGitHub), newReceiver(t, acceptGitLab)
	github.stop(true)
	secrets := filepath.Join(t.TempDir(), "secrets")
	if err := os.WriteFile(secrets, []byte("hook hook-secret\ngithub github-token\ngitlab gitlab-token\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := newCluster(t, 3, box.founder(), append(box.flags(), "--notify-secrets", secrets)...)
	all := urls(c.nodes...)
	for _, args := range [][]string{
		{"hook", "--webhook", hook.URL + "/hook", "--secret", "hook"},
		{"github", "--github", "example/*", "--api", github.URL, "--secret", "github"},
		{"gitlab", "--gitlab", "example/*", "--api", gitlab.URL + "/api/v4", "--secret", "gitlab"},
	} {
		mustRun(t, 0, "", append([]string{"notify", "set", "--server", all}, args...)...)
	}
	pushed := func(want int, dir string, n int) catalog.PackageID {
		t.Helper()
		r := symkeep(t, "push", "--json", "--server", all, "--product", "app", "--version", fmt.Sprint("1.", n), "--label", "branch=main", "--label", "repo=example/app",
			"--label", "author=ann@corp.example", "--label", "commit="+commitNo(n), f.path(dir))
		if r.code != want {
			t.Fatalf("push of %s = exit %d, want %d\n%s%s", dir, r.code, want, r.stdout, r.stderr)
		}
		return lastResult(t, r).Package
	}

	failed := pushed(3, "mismatch", 1)
	eventually(t, "all but GitHub are told", func() error {
		q, err := c.nodes[0].notifyQueue(t)
		if err != nil {
			return err
		}
		if len(q.Notices) != 1 || len(q.Notices[0].Told) != 5 || !strings.Contains(q.Notices[0].Error, "503") {
			return fmt.Errorf("%+v", q.Notices)
		}
		return nil
	})
	leader := c.leader()
	leader.kill()
	next := c.leader()
	github.stop(false)
	// Statuses of different commits may arrive in any order, so GitHub gets each status before the next push.
	awaitGitHub := func(want int) {
		t.Helper()
		eventually(t, fmt.Sprint("status ", want, " on GitHub"), func() error {
			if got := github.accepted(); len(got) < want {
				return fmt.Errorf("requests %q", got)
			}
			return nil
		})
	}
	awaitGitHub(1)
	fixed := pushed(0, "good", 2)
	leader.start()
	awaitGitHub(2)
	good := pushed(0, "good/linux", 3)
	eventually(t, "nobody waits", func() error {
		q, err := next.notifyQueue(t)
		if err == nil && len(q.Notices) > 0 {
			err = fmt.Errorf("%+v", q.Notices)
		}
		if err == nil && len(github.accepted()) < 3 {
			err = fmt.Errorf("%d statuses on GitHub", len(github.accepted()))
		}
		return err
	})

	for name, want := range map[*receiver][]string{
		hook:   {string("failed " + failed), string("fixed " + fixed)},
		github: {"failure " + commitNo(1), "success " + commitNo(2), "success " + commitNo(3)},
		gitlab: {"failed " + commitNo(1), "success " + commitNo(2), "success " + commitNo(3)},
	} {
		if got := name.accepted(); !slices.Equal(got, want) {
			t.Errorf("requests %q, want %q", got, want)
		}
	}
	about := map[catalog.PackageID]int{}
	for _, m := range box.messages(t) {
		for _, id := range []catalog.PackageID{failed, fixed, good} {
			if strings.Contains(m.Header.Get("Message-ID"), string(id)) && strings.Contains(m.text, string(id)) && strings.Contains(m.html, string(id)) {
				about[id]++
			}
		}
		isFix := strings.Contains(m.Header.Get("Subject"), "fixed")
		if isFix && (!strings.Contains(m.Header.Get("In-Reply-To"), string(failed)) || !strings.Contains(m.text, string(failed))) {
			t.Errorf("mail %v\n%s\nwant it to name %s and to reply to its mail", m.Header, m.text, failed)
		}
		if to := m.Header.Get("To"); !strings.Contains(to, "ann@corp.example") || !strings.Contains(to, "dev@corp.example") {
			t.Errorf("mail to %s, want the author and the list", to)
		}
	}
	if about[failed] != 3 || about[fixed] != 3 || about[good] != 0 {
		t.Errorf("mails by package: %v, want one about %s and %s for each of three addresses", about, failed, fixed)
	}
}

// TestStatusOfMergedResults pushes twice from a merged results pipeline of GitLab. The first status waits for an outage
// and a restart, and must not arrive after the second.
func TestStatusOfMergedResults(t *testing.T) {
	t.Parallel()
	f, secrets := newFixture(t, "merged"), filepath.Join(t.TempDir(), "secrets")
	// The outage depends on the token, because the server may read a request of the killed node after the restart.
	gitlab := newReceiver(t, func(r *http.Request, body []byte) (string, int, string) {
		if r.Header.Get("PRIVATE-TOKEN") == "during-outage" {
			return "", http.StatusServiceUnavailable, "down"
		}
		return acceptGitLab(r, body)
	})
	setToken := func(token string) {
		t.Helper()
		if err := os.WriteFile(secrets, []byte("gitlab "+token+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	setToken("during-outage")
	n := newCluster(t, 1, nil, "--notify-secrets", secrets).nodes[0]
	mustRun(t, 0, "", "notify", "set", "gitlab", "--gitlab", "example/*", "--api", gitlab.URL+"/api/v4", "--secret", "gitlab", "--server", n.url())
	attempt := 0
	push := func(dir string, want int) {
		t.Helper()
		attempt++
		if r := command(t, "env", "GITHUB_ACTIONS=", "GITLAB_CI=true", "CI_PROJECT_PATH=example/app", "CI_PIPELINE_ID=77", "CI_COMMIT_SHA="+commitNo(1),
			"CI_JOB_NAME=build", fmt.Sprint("CI_JOB_URL=https://gitlab.example.org/example/app/-/jobs/", attempt),
			"CI_MERGE_REQUEST_IID=5", "CI_MERGE_REQUEST_SOURCE_BRANCH_NAME=fix", "CI_MERGE_REQUEST_SOURCE_BRANCH_SHA="+commitNo(2),
			bin, "push", "--server", n.url(), "--product", "app", "--version", dir, f.path(dir)); r.code != want {
			t.Fatalf("push of %s = exit %d, want %d\n%s%s", dir, r.code, want, r.stdout, r.stderr)
		}
	}
	awaitQueue := func(what string, ok func([]api.QueuedNotice) bool) {
		t.Helper()
		eventually(t, what, func() error {
			q, err := n.notifyQueue(t)
			if err == nil && !ok(q.Notices) {
				err = fmt.Errorf("%+v", q.Notices)
			}
			return err
		})
	}
	push("mismatch", 3)
	awaitQueue("the first attempt", func(q []api.QueuedNotice) bool { return len(q) == 1 && q[0].Error != "" })
	push("good", 0)
	n.kill()
	setToken("gitlab-token")
	n.start()
	awaitQueue("nobody waits", func(q []api.QueuedNotice) bool { return len(q) == 0 && len(gitlab.accepted()) > 0 })
	if got, want := gitlab.accepted(), []string{"success " + commitNo(1) + " in 77"}; !slices.Equal(got, want) {
		t.Errorf("requests %q, want %q", got, want)
	}
}

// TestStatusOfCutPDB adds a build with a truncated PDB through symstore. The sound files make a good package, which must not set
// the status to success, and neither must a later call for other files of the build.
func TestStatusOfCutPDB(t *testing.T) {
	t.Parallel()
	f, dir, secrets := newFixture(t, "cut"), t.TempDir(), filepath.Join(t.TempDir(), "secrets")
	write := func(path string, content []byte) {
		t.Helper()
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(secrets, []byte("github github-token\n"))
	write(filepath.Join(dir, "app.exe"), f.read(t, "good", "windows", "app.exe"))
	github := newReceiver(t, func(r *http.Request, body []byte) (string, int, string) {
		what, status, text := acceptGitHub(r, body)
		var s statusRequest
		_ = json.Unmarshal(body, &s) // acceptGitHub has refused other bodies
		return fmt.Sprintf("%s [%s] %s", what, s.Context, s.Description), status, text
	})
	n := newCluster(t, 1, nil, "--notify-secrets", secrets).nodes[0]
	mustRun(t, 0, "", "notify", "set", "github", "--github", "example/*", "--api", github.URL, "--secret", "github", "--server", n.url())

	pdb := f.read(t, "good", "windows", "app.pdb")
	cut := pdb[:len(pdb)/2]
	failure, success := "failure "+commitNo(1)+" [symkeep: app] 1 error: PDB-TRUNC", "success "+commitNo(1)+" [symkeep: app] 2 files, no warnings"
	var want []string
	for _, tt := range []struct {
		pdb      []byte
		files    string
		code     int
		statuses []string
	}{
		{cut, "*.*", 1, []string{failure}},
		{pdb, "*.*", 0, []string{success}},
		{cut, "*.pdb", 1, []string{failure}},
		{cut, "*.exe", 0, nil},
		{pdb, "*.*", 0, []string{success}},
	} {
		write(filepath.Join(dir, "app.pdb"), tt.pdb)
		r := command(t, "env", "GITHUB_ACTIONS=true", "GITHUB_REPOSITORY=example/app", "GITHUB_REF=refs/heads/main", "GITHUB_SHA="+commitNo(1), "GITHUB_EVENT_PATH=",
			bin, "symstore", "--server", n.url(), "add", "/s", "store", "/t", "app", "/v", "1", "/f", filepath.Join(dir, tt.files))
		if r.code != tt.code {
			t.Fatalf("symstore add %s = exit %d, want %d\n%s%s", tt.files, r.code, tt.code, r.stdout, r.stderr)
		}
		want = append(want, tt.statuses...)
		eventually(t, "all statuses are sent", func() error {
			q, err := n.notifyQueue(t)
			if got := github.accepted(); err == nil && (len(q.Notices) > 0 || len(got) < len(want)) {
				err = fmt.Errorf("statuses %q, queue %+v", got, q.Notices)
			}
			return err
		})
		if got := github.accepted(); !slices.Equal(got, want) {
			t.Fatalf("statuses after symstore add %s = %q, want %q", tt.files, got, want)
		}
	}
}

func commitNo(n int) string { return fmt.Sprintf("%040x", n) }

func (n *node) notifyQueue(t *testing.T) (api.NotifyQueue, error) {
	client, err := api.NewClient(n.url())
	if err != nil {
		return api.NotifyQueue{}, err
	}
	defer client.Close()
	return client.NotifyQueue(t.Context(), api.DefaultQueued)
}

// A receiver is a server that notifications are sent to.
type receiver struct {
	*httptest.Server
	mu   sync.Mutex
	down bool
	got  []string
}

// newReceiver starts one. Accept returns what a request says, or the status and text with which the documented server
// would refuse it.
func newReceiver(t *testing.T, accept func(r *http.Request, body []byte) (what string, status int, text string)) *receiver {
	s := &receiver{}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		s.mu.Lock()
		defer s.mu.Unlock()
		what, status, text := accept(r, body)
		if s.down || status == http.StatusServiceUnavailable {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		if status != 0 {
			t.Errorf("%s %s: %d %s: %s", r.Method, r.URL, status, text, body)
			http.Error(w, text, status)
			return
		}
		s.got = append(s.got, what)
		w.WriteHeader(http.StatusCreated)
	}))
	t.Cleanup(s.Close)
	return s
}

func (s *receiver) stop(down bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.down = down
}

func (s *receiver) accepted() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.got)
}

// acceptHook checks the signature as docs/reference/notifications.md shows it.
func acceptHook(r *http.Request, body []byte) (string, int, string) {
	mac := hmac.New(sha256.New, []byte("hook-secret"))
	fmt.Fprintf(mac, "%s.%s", r.Header.Get("X-Symkeep-Timestamp"), body)
	if r.Header.Get("X-Symkeep-Signature-256") != "sha256="+hex.EncodeToString(mac.Sum(nil)) {
		return "", http.StatusForbidden, "bad signature"
	}
	var e struct{ Outcome, Package string }
	if err := json.Unmarshal(body, &e); err != nil {
		return "", http.StatusBadRequest, err.Error()
	}
	return e.Outcome + " " + e.Package, 0, ""
}

type statusRequest struct {
	State       string `json:"state"`
	TargetURL   string `json:"target_url"`
	Description string `json:"description"`
	Context     string `json:"context"`
	Ref         string `json:"ref"`
	Pipeline    int64  `json:"pipeline_id"`
}

// acceptGitHub follows docs.github.com, "Create a commit status".
func acceptGitHub(r *http.Request, body []byte) (string, int, string) {
	path := regexp.MustCompile(`^/repos/example/app/statuses/([0-9a-f]{40})$`).FindStringSubmatch(r.URL.Path)
	var s statusRequest
	switch {
	case r.Header.Get("Authorization") != "Bearer github-token" || r.Header.Get("User-Agent") == "":
		return "", http.StatusUnauthorized, "Bad credentials"
	case r.Method != "POST" || path == nil:
		return "", http.StatusNotFound, "Not Found"
	case json.Unmarshal(body, &s) != nil:
		return "", http.StatusBadRequest, "Problems parsing JSON"
	case !slices.Contains([]string{"error", "failure", "pending", "success"}, s.State):
		return "", http.StatusUnprocessableEntity, "state is not included in the list"
	case strings.ContainsFunc(s.Description, func(r rune) bool { return utf8.RuneLen(r) == 4 }): // ouzi-dev/commit-status-updater, issue 526
		return "", http.StatusUnprocessableEntity, "description doesn't accept 4-byte Unicode"
	case utf8.RuneCountInString(s.Description) > 140:
		return "", http.StatusUnprocessableEntity, "description is too long (maximum is 140 characters)"
	}
	return s.State + " " + path[1], 0, ""
}

// acceptGitLab follows docs.gitlab.com, "Set commit pipeline status", and app/services/ci/create_commit_status_service.rb in
// the source of GitLab. No branch contains the commits, and the only pipeline is 77.
func acceptGitLab(r *http.Request, body []byte) (string, int, string) {
	path := regexp.MustCompile(`^/api/v4/projects/example%2Fapp/statuses/([0-9a-f]{40})$`).FindStringSubmatch(r.URL.EscapedPath())
	var s statusRequest
	switch {
	case r.Header.Get("PRIVATE-TOKEN") != "gitlab-token":
		return "", http.StatusUnauthorized, "401 Unauthorized"
	case r.Method != "POST" || path == nil:
		return "", http.StatusNotFound, "404 Project Not Found"
	case json.Unmarshal(body, &s) != nil || !slices.Contains([]string{"pending", "running", "success", "failed", "canceled", "skipped"}, s.State):
		return "", http.StatusBadRequest, "state does not have a valid value"
	case s.Pipeline == 77 && s.Ref == "":
		return s.State + " " + path[1] + " in 77", 0, ""
	case s.Ref == "":
		return "", http.StatusNotFound, "404 References for commit Not Found"
	case s.Pipeline != 0:
		return "", http.StatusNotFound, "404 Pipeline for pipeline_id, sha and ref Not Found"
	}
	return s.State + " " + path[1], 0, ""
}
