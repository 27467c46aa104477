//go:build linux && slow

package e2e

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// An openIDClient has the metadata of RFC 7591, section 2.
type openIDClient struct {
	ID        string   `json:"client_id"`
	Secret    string   `json:"client_secret"`
	Callbacks []string `json:"redirect_uris"`
	Scope     string   `json:"scope"`
}

// TestOpenIDProvider logs in to the web interface through oidc-provider, a certified implementation of OpenID Connect.
func TestOpenIDProvider(t *testing.T) {
	t.Parallel()
	library := needNPM(t, "oidc-provider/lib/index.js")
	issuer := "http://" + freeAddr(t)
	secret := filepath.Join(t.TempDir(), "secret")
	write(t, secret, "s3:cr+t~\n")

	var clients []openIDClient
	claims := map[*node][]string{}
	// start starts a node that is a client of the provider, and will get a rule for one claim.
	start := func(id, allowedScopes, claim string, flags ...string) *node {
		n := newCluster(t, 1, nil, append(flags, "--login-issuer", issuer, "--login-client", id, "--login-secret-file", secret)...).nodes[0]
		clients = append(clients, openIDClient{id, "s3:cr+t~", []string{n.url() + "/ui/login/callback"}, "openid " + allowedScopes})
		claims[n] = []string{"--audience", id, "--claim", claim}
		return n
	}
	byGroup := start("groups", "email profile groups", "groups=developers")
	byEmail := start("no-groups", "email profile", "email=ann@example.org")
	byTeam := start("teams", "teams", "teams=tools", "--login-scopes", "teams")
	byRole := start("roles", "teams", "realm_access.roles=reader", "--login-scopes", "teams")
	forbidden := start("forbidden", "email", "teams=tools", "--login-scopes", "email,teams")
	startOpenIDProvider(t, library, issuer, clients)
	for n, flags := range claims {
		if r := command(t, bin, append([]string{"cluster", "trust", "add", "--server", n.url(), "--issuer", issuer, "--role", "reader"}, flags...)...); r.code != 0 {
			t.Fatalf("trust add = exit %d\n%s%s", r.code, r.stdout, r.stderr)
		}
		closeAPI(t, n)
	}

	for _, tt := range []struct {
		name     string
		node     *node
		person   string
		admitted bool
		want     string
	}{
		{"member of 601 groups", byGroup, "ann", true, ">ann@example.org</span>"},
		{"no member", byGroup, "bob", false, "guests"},
		{"verified address, and the scope groups is refused", byEmail, "ann", true, ">ann@example.org</span>"},
		{"unverified address", byEmail, "bob", false, "Your email address is not verified"},
		{"own scope", byTeam, "ann", true, ">ann</span>"},
		{"nested claim", byRole, "ann", true, ">ann</span>"},
		{"own scope is refused", forbidden, "ann", false, "--login-scopes"},
	} {
		path, page := logInAtProvider(t, tt.node, tt.person)
		if (path == "/ui/packages") != tt.admitted || !strings.Contains(page, tt.want) {
			t.Errorf("%s: the login leads to %s, want admitted %t and %q:\n%s", tt.name, path, tt.admitted, tt.want, page)
		}
	}
}

// startOpenIDProvider returns when the provider listens. It stops with the test.
func startOpenIDProvider(t *testing.T, library, issuer string, clients []openIDClient) {
	t.Helper()
	config, err := json.Marshal(clients)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), need(t, "node"), "testdata/openid.mjs", library, issuer, string(config))
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if cmd.Wait(); t.Failed() {
			t.Logf("errors of the provider:\n%s", &stderr)
		}
	})
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		if lines.Text() == "listening" {
			return
		}
	}
	t.Fatal("the provider has ended")
}

// logInAtProvider follows the redirects of a login, and submits the provider's forms for the password and the consent. It returns the
// last page.
func logInAtProvider(t *testing.T, n *node, person string) (path, page string) {
	t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	browser := http.Client{Jar: jar, Timeout: hangLimit}
	var at *url.URL
	open := func(method, address string, form url.Values) {
		t.Helper()
		req, err := http.NewRequestWithContext(t.Context(), method, address, strings.NewReader(form.Encode()))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		resp, err := browser.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		at, page = resp.Request.URL, string(body)
	}
	open(http.MethodGet, n.url()+"/ui/login/provider?next=/ui/packages", nil)
	for _, prompt := range []string{"login", "consent"} {
		if strings.HasPrefix(at.Path, "/interaction/") {
			open(http.MethodPost, at.String(), url.Values{"prompt": {prompt}, "login": {person}, "password": {"any"}})
		}
	}
	return at.Path, page
}
