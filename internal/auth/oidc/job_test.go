package oidc_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"symkeep/internal/auth/oidc"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

func getenv(vars map[string]string) func(string) string {
	return func(name string) string { return vars[name] }
}

// A job's token comes from where its CI system says. Without one, the error names what to change in the job.
func TestJobToken(t *testing.T) {
	github := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Query().Get("api-version") != "2.0":
			http.Error(w, "no version", http.StatusBadRequest)
		case r.Header.Get("Authorization") != "Bearer request-secret":
			http.Error(w, "who?", http.StatusUnauthorized)
		case r.URL.Path == "/busy":
			http.Error(w, "later", http.StatusServiceUnavailable)
		case r.URL.Path == "/away":
			http.Redirect(w, r, "/", http.StatusFound)
		default:
			w.Write([]byte(`{"value":"for ` + r.URL.Query().Get("audience") + `"}`))
		}
	}))
	defer github.Close()
	// It follows "Oidctoken - Create" in the REST API reference, and rfd/0211-azure-devops-joining.md in github.com/gravitational/teleport.
	azure := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method != http.MethodPost || r.URL.RawQuery != "api-version=7.1" || r.Header.Get("Content-Length") != "0":
			http.Error(w, "bad request", http.StatusBadRequest)
		case r.Header.Get("Authorization") != "Bearer request-secret":
			http.Error(w, "who?", http.StatusUnauthorized)
		default:
			w.Write([]byte(`{"oidcToken":"pipeline token"}`))
		}
	}))
	defer azure.Close()
	azureVars := func(secret string) map[string]string {
		return map[string]string{"TF_BUILD": "True", "SYSTEM_OIDCREQUESTURI": azure.URL + "/jobs/1/oidctoken", "SYSTEM_ACCESSTOKEN": secret}
	}
	vars := func(path, secret string, more ...string) map[string]string {
		m := map[string]string{"GITHUB_ACTIONS": "true", "ACTIONS_ID_TOKEN_REQUEST_URL": github.URL + path + "?api-version=2.0", "ACTIONS_ID_TOKEN_REQUEST_TOKEN": secret}
		for i := 0; i < len(more); i += 2 {
			m[more[i]] = more[i+1]
		}
		return m
	}
	for _, tt := range []struct {
		name      string
		vars      map[string]string
		want, err string
	}{
		{"GitHub", vars("/", "request-secret"), "for symkeep", ""},
		{"other audience", vars("/", "request-secret", oidc.VarAudience, "https://symbols/?a&b"), "for https://symbols/?a&b", ""},
		{"variable first", vars("/", "request-secret", oidc.VarToken, " a.b.c\n"), "a.b.c", ""},
		{"GitHub refuses", vars("/", "other"), "", "returned 401"},
		{"GitHub redirects", vars("/away", "request-secret"), "", "returned 302"},
		{"not over ftp", map[string]string{"ACTIONS_ID_TOKEN_REQUEST_URL": "ftp://127.0.0.1/"}, "", "expected an https URL"},
		{"GitHub without permission", map[string]string{"GITHUB_ACTIONS": "true"}, "", "id-token: write"},
		{"Gitea", map[string]string{"GITHUB_ACTIONS": "true", "GITEA_ACTIONS": "true"}, "", "pass it in SYMKEEP_TOKEN"},
		{"Azure", azureVars("request-secret"), "pipeline token", ""},
		{"Azure refuses", azureVars("other"), "", "returned 401"},
		{"Azure without the access token", azureVars(""), "", "SYSTEM_ACCESSTOKEN: $(System.AccessToken)"},
		{"GitLab without id_tokens", map[string]string{"GITLAB_CI": "true"}, "", "id_tokens: {SYMKEEP_ID_TOKEN: {aud: symkeep}}"},
		{"no job", nil, "", oidc.ErrNoJob.Error()},
	} {
		got, err := oidc.JobToken(t.Context(), getenv(tt.vars))
		if got != tt.want || (err == nil) != (tt.err == "") || err != nil && !strings.Contains(errmsg.Line(err), tt.err) {
			t.Errorf("%s: %q, %v, want %q, %q", tt.name, got, err, tt.want, tt.err)
		}
		if err != nil && strings.Contains(errmsg.Line(err), "request-secret") {
			t.Errorf("%s: error shows the secret: %v", tt.name, err)
		}
	}
	if _, err := oidc.JobToken(t.Context(), getenv(vars("/busy", "request-secret"))); !errors.Is(err, catalog.ErrUnavailable) {
		t.Errorf("busy GitHub: %v, want ErrUnavailable", err)
	}
}

func TestBuildkiteToken(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the agent of this test is a shell script")
	}
	dir := t.TempDir()
	t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	agent := func(script string) {
		if err := os.WriteFile(filepath.Join(dir, "buildkite-agent"), []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	job := getenv(map[string]string{"BUILDKITE_JOB_ID": "1"})
	// Like the real agent, this one adds optional claims only on request: clicommand/oidc_request_token.go in github.com/buildkite/agent.
	agent(`echo "$@" with "$BUILDKITE_OIDC_TOKEN_CLAIMS"`)
	for ofJob, claims := range map[string]string{"": "organization_id,pipeline_id", "pipeline_id, cluster_id": "cluster_id,organization_id,pipeline_id"} {
		want := "oidc request-token --audience symkeep with " + claims
		got, err := oidc.JobToken(t.Context(), getenv(map[string]string{"BUILDKITE_JOB_ID": "1", "BUILDKITE_OIDC_TOKEN_CLAIMS": ofJob}))
		if got != want || err != nil {
			t.Errorf("token = %q, %v, want %q", got, err, want)
		}
	}
	agent(`echo "no such job" >&2; exit 1`)
	if _, err := oidc.JobToken(t.Context(), job); err == nil || !strings.Contains(err.Error(), "no such job") {
		t.Errorf("error = %v, want that of the agent", err)
	}
}
