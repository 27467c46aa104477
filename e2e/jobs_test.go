//go:build linux

package e2e

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/oidc/oidctest"
	"symkeep/internal/catalog"
)

// TestJobs pushes as a CI job without a stored secret. The issuer and the endpoint where GitHub's jobs get their token
// are servers of the test.
func TestJobs(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, []string{"--new-cluster"})
	admin := closeAPI(t, c.nodes[0])
	operator := func(args ...string) run {
		return command(t, "env", append([]string{"SYMKEEP_TOKEN=" + admin, "SYMKEEP_SERVER=" + c.nodes[1].url(), bin}, args...)...)
	}
	issuer, stranger := oidctest.New(t), oidctest.New(t)
	if r := operator("cluster", "trust", "add", "--github", "42", "--issuer", issuer.URL, "--role", "pusher", "--product", "app", "acme/app"); r.code != 0 || !strings.Contains(r.stdout, "repository_id=42") {
		t.Fatalf("trust add = exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}

	dir := symFile(t, "a.sym", "0C0C0C0C0C0C0C0C0C0C0C0C0C0C0C0C0", "FILE 0 a.c\nFUNC 1000 10 0 main\n1000 10 1 0\n")
	pushAs := func(product string, vars ...string) run {
		args := append(vars, bin, "push", "--server", urls(c.nodes...), "--product", product, "--version", "1.0", dir)
		return command(t, "env", args...)
	}
	github := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "Bearer of-the-job" {
			w.Write([]byte(`{"value":"` + issuer.Token(map[string]any{"aud": r.URL.Query().Get("audience")}) + `"}`))
		}
	}))
	defer github.Close()
	job := []string{"GITHUB_ACTIONS=true", "ACTIONS_ID_TOKEN_REQUEST_URL=" + github.URL + "/?api-version=2.0", "ACTIONS_ID_TOKEN_REQUEST_TOKEN=of-the-job"}
	if r := pushAs("app", job...); r.code != 0 {
		t.Errorf("push of a GitHub job = exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}

	for _, tt := range []struct {
		name, product string
		vars          []string
		code          int
		text          string
	}{
		{"other product", "lib", job, 5, "limited to product app"},
		{"no permission", "app", []string{"GITHUB_ACTIONS=true"}, 5, "id-token: write"},
		{"no job", "app", nil, 5, "SYMKEEP_TOKEN"},
		{"variable", "app", []string{"SYMKEEP_ID_TOKEN=" + issuer.Token(nil)}, 0, ""},
		{"aud", "app", []string{"SYMKEEP_ID_TOKEN=" + issuer.Token(map[string]any{"aud": "other"})}, 5, `aud is "other"`},
		{"iss", "app", []string{"SYMKEEP_ID_TOKEN=" + stranger.Token(nil)}, 5, "symkeep cluster trust add"},
		{"exp", "app", []string{"SYMKEEP_ID_TOKEN=" + issuer.Token(map[string]any{"exp": time.Now().Add(-time.Hour).Unix()})}, 5, "expired"},
		{"repository_id", "app", []string{"SYMKEEP_ID_TOKEN=" + issuer.Token(map[string]any{"repository_id": "43"})}, 5, `repository_id is "43"`},
		{"no token", "app", []string{"SYMKEEP_ID_TOKEN=a.b.c"}, 5, "the issuer is missing"},
		{"alg none", "app", []string{"SYMKEEP_ID_TOKEN=" + issuer.Unsigned(nil)}, 5, "not valid"},
	} {
		r := pushAs(tt.product, tt.vars...)
		if r.code != tt.code || !strings.Contains(r.stderr, tt.text) {
			t.Errorf("%s: exit %d, want %d and %q\n%s%s", tt.name, r.code, tt.code, tt.text, r.stdout, r.stderr)
		}
	}

	if r := operator("cluster", "trust", "add", "--issuer", stranger.URL, "--claim", "repository=acme/app", "--role", "pusher"); r.code != 0 {
		t.Errorf("trust add = exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
	if r := operator("cluster", "trust", "list", "--json"); r.code != 0 || strings.Count(r.stdout, "\n") != 2 || !strings.Contains(r.stdout, `"acme/app"`) {
		t.Errorf("trust list = exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
	stranger.Close()
	r := command(t, "env", "SYMKEEP_ID_TOKEN="+stranger.Token(nil),
		bin, "push", "--server", urls(c.nodes...), "--timeout", "15s", "--product", "app", "--version", "1.0", dir)
	if r.code != 4 || !strings.Contains(r.stderr, "issuer "+stranger.URL) {
		t.Errorf("push while the issuer is down = exit %d, want 4\n%s%s", r.code, r.stdout, r.stderr)
	}
}

// closeAPI has a cluster ask for tokens, and returns that of an operator.
func closeAPI(t *testing.T, n *node) string {
	t.Helper()
	client, err := api.NewClient(n.url())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin, err := client.CreateToken(t.Context(), api.TokenRequest{Label: "admin", Role: catalog.RoleOperator})
	if err == nil {
		_, err = client.SetAccess(t.Context(), api.AccessRequest{API: api.AccessToken})
	}
	if err != nil {
		t.Fatal(err)
	}
	return admin.Secret
}
