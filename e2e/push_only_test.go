//go:build linux && slow

package e2e

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestPushOnly runs a release pipeline with a push-only token, and then tries to remove the release and to read source files.
func TestPushOnly(t *testing.T) {
	t.Parallel()
	dir, n := buildForScopes(t), newCluster(t, 1, nil).nodes[0]
	as := tokenRunner(t, n)
	admin := closeAPI(t, n)
	as(admin, 0, "cluster", "access", "--sources", "token")
	ci := strings.TrimSpace(as(admin, 0, "token", "create", "--role", "push-only", "--product", "app", "ci").stdout)
	app, library := filepath.Join(dir, "full1"), filepath.Join(dir, "full2")
	as(admin, 0, "push", "--product", "engine", "--version", "1", library)
	id := string(lastResult(t, as(ci, 0, "push", "--json", "--product", "app", "--version", "1", "--sources", app)).Package)

	refusedOnPage := func(action string) {
		if got := (scopeRequest{path: "/ui/packages/" + id + action}).send(t, "POST", n, ci); !strings.HasPrefix(got, "403 ") {
			t.Errorf("the web page's %s = %.300s, want 403", action, got)
		}
	}
	refusedOnPage("/delete")
	as(ci, 5, "package", "delete", id)
	as(ci, 5, "package", "purge", "--product", "app", "--yes")
	as(ci, 5, "symstore", "del", "/i", id, "/s", n.url())
	as(ci, 0, "package", "pin", "app", "1")
	as(ci, 5, "package", "unpin", "app", "1")
	as(ci, 5, "package", "unpin", id)
	check := []string{"release", "check", "--json", "--ignore", "*.pdb", "app", "1", app, library}
	if got, want := as(ci, 0, check...).stdout, as(admin, 0, check...).stdout; got != want {
		t.Errorf("release check = %s, but an operator gets %s", got, want)
	}
	page := scopeRequest{path: "/ui/packages/" + id}.answer(t, n, admin)
	shown := regexp.MustCompile(`name="shown" value="(\w+)"`).FindStringSubmatch(page)
	if shown == nil {
		t.Fatalf("the package's page has no form to unpin it: %.300s", page)
	}
	refusedOnPage("/pin?shown=" + shown[1]) // without the field pin, this unpins

	requests := append(sourceRequests(dir, 1), scopeRequest{path: "/api/v1/packages/" + id + "/zip"})
	for _, settings := range []string{"--sources token", "--sources open", "--debuggers token", "--api open"} {
		as(admin, 0, strings.Fields("cluster access "+settings)...)
		for _, q := range requests {
			reads := func(token string) bool { return strings.Contains(q.answer(t, n, token), "// confidential") }
			if operator, job, anonymous := reads(admin), reads(ci), reads(""); !operator || job != anonymous {
				t.Errorf("after %s, %s has sources for: operator %t, push-only %t, anonymous %t", settings, q.path, operator, job, anonymous)
			}
		}
	}
}

// tokenRunner returns a function that runs a command with a token, and expects an exit status.
func tokenRunner(t *testing.T, n *node) func(token string, code int, args ...string) run {
	return func(token string, code int, args ...string) run {
		t.Helper()
		r := command(t, "env", append([]string{"SYMKEEP_TOKEN=" + token, "SYMKEEP_SERVER=" + n.url(), bin}, args...)...)
		if r.code != code {
			t.Fatalf("symkeep %q = exit %d, want %d\n%s%s", args, r.code, code, r.stdout, r.stderr)
		}
		return r
	}
}
