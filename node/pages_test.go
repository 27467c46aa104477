package node

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
)

// A visitor uses the web interface of a node without scripts.
type visitor struct {
	t       *testing.T
	browser *http.Client
	root    string
}

func newVisitor(t *testing.T, n *testNode) visitor {
	t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	return visitor{t, &http.Client{Jar: jar}, "http://" + n.httpAdvertised}
}

var markup = regexp.MustCompile(`(?:<[^>]*>|\s)+`)

// open returns the text of a page. If form is not nil, it posts the form.
func (v visitor) open(path string, form url.Values) string {
	v.t.Helper()
	send := func() (*http.Response, error) { return v.browser.PostForm(v.root+path, form) }
	if form == nil {
		send = func() (*http.Response, error) { return v.browser.Get(v.root + path) }
	}
	resp, err := send()
	if err != nil {
		v.t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		v.t.Fatal(err)
	}
	return html.UnescapeString(markup.ReplaceAllString(string(b), " "))
}

// want waits until a page has all texts, and returns its text. It sends a form only once.
func (v visitor) want(path string, form url.Values, texts ...string) (page string) {
	v.t.Helper()
	limit := time.Minute
	if form != nil {
		limit = -1
	}
	eventually(v.t, limit, func() bool {
		page = v.open(path, form)
		for _, text := range texts {
			if !strings.Contains(page, text) {
				time.Sleep(2 * time.Second)
				return false
			}
		}
		return true
	}, func() string { return fmt.Sprintf("%s = %s\nwant %q", path, page, texts) })
	return page
}

// TestOperatorPages creates and revokes a token in the web interface, and reads about it in the audit log.
func TestOperatorPages(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := newTestNode(t, "n1")
		n.cfg.Secure = true
		n.start()
		awaitHealthy(t, n)
		token, err := n.tokenRegistry.CreateToken(t.Context(), api.TokenRequest{Label: "admin", Role: catalog.RoleOperator})
		if err != nil {
			t.Fatal(err)
		}
		admin, developer := newVisitor(t, n), newVisitor(t, n)
		developer.want("/ui/connect", nil, "WinDbg", "GitLab CI")
		developer.want("/ui/login", url.Values{"token": {"wrong"}}, "The token is mistyped or incomplete. ")
		admin.want("/ui/login", url.Values{"token": {token.Secret}}, "Push your first package")

		admin.want("/ui/tokens", url.Values{"label": {"dev"}, "role": {"reader"}, "days": {"-1"}}, "Enter a number", "Create token")
		page := admin.want("/ui/tokens", url.Values{"label": {"dev"}, "role": {"reader"}, "days": {"30"}}, "Created the token dev.", "in 30 days")
		secret := regexp.MustCompile(`skt_\w+`).FindString(page)
		if page := admin.open("/ui/tokens", nil); secret == "" || strings.Contains(page, secret) {
			t.Errorf("the secret %q is shown again: %s", secret, page)
		}
		developer.want("/ui/login", url.Values{"token": {secret}, "next": {"/ui/tokens"}}, "requires the operator role")
		admin.want("/ui/tokens?revoke="+token.ID, nil, "Revoke the token admin?", "the last operator token")
		admin.want("/ui/tokens/revoke", url.Values{"token": {"dev"}}, "Revoked the token dev (")
		admin.want("/ui/tokens", url.Values{"label": {"team"}, "role": {"reader"}, "products": {"typo"}}, `Product "typo" has no packages yet`, "add system to the token's products")
		developer.want("/ui/", nil, "Your login is no longer valid.")

		retentionForm := func(last string) url.Values {
			revision, err := n.fsm.Revision(catalog.SectionRetention)
			if err != nil {
				t.Fatal(err)
			}
			return url.Values{
				"product": {""}, "branch": {""}, "version": {""}, "labels": {""}, "imported": {""}, "last": {last}, "days": {""}, "used": {""},
				"previewed": {"last=" + last}, "revision": {string(revision)},
			}
		}
		outdated := retentionForm("2")
		admin.want("/ui/retention", retentionForm("50"), "Saved the retention rules.")
		admin.want("/ui/retention", outdated, "Someone else has changed the retention settings", "the 50 most recently pushed builds")
		admin.want("/ui/retention", retentionForm("1"), "Saved the retention rules.")
		admin.want("/ui/audit", nil, `changed the retention rules from "last=50" to "last=1"`, "created the token dev", "revoked the token dev", "tried to log in")
	})
}

// TestOutagePages expects that pages do not count the copies on dead nodes, and name the next step.
func TestOutagePages(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		nodes[0].push("app", breakpad(1, 1000))
		v := newVisitor(t, nodes[0])
		v.want("/ui/cluster", nil, "Lowest replica count 3 of 3 Under-replicated files 0")
		nodes[2].halt()
		v.want("/ui/cluster", nil, "Lowest replica count 2 of 3 Under-replicated files 1", "– – – –", "last seen", "symkeep cluster remove n3", "node-dead")
		nodes[1].halt()
		v.want("/ui/cluster", nil, "Lowest replica count 1 of 3", "Start n2 or n3.")
		v.want("/ui/", nil, "There is no leader")
		v.want("/ui/connect", nil, "WinDbg")
	})
}
