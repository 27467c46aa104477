//go:build linux

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestOrigin pushes from a CI job. The package and the audit log say who pushed and from which job.
func TestOrigin(t *testing.T) {
	t.Parallel()
	env, err := exec.LookPath("env")
	if err != nil {
		t.Skip(err)
	}
	c := newCluster(t, 1, nil)
	server := []string{"--server", c.nodes[0].url()}
	const sha, job = "83a20ec058e2fb00e7fa4558c4c6e81e2dcf253d", "https://github.com/octocat/app/actions/runs/1658821493"
	push := command(t, env, append([]string{
		"GITHUB_ACTIONS=true", "GITHUB_SERVER_URL=https://github.com", "GITHUB_REPOSITORY=octocat/app", "GITHUB_RUN_ID=1658821493",
		"GITHUB_REF=refs/heads/feature/tools", "GITHUB_SHA=" + sha,
		bin, "push", "--json", "--product", "app", "--version", "1", symFile(t, "a.sym", "0C0C0C0C0C0C0C0C0C0C0C0C0C0C0C0C0", "FUNC 1000 10 0 main\n1000 10 1 0\nFILE 0 a.c\n"),
	}, server...)...)
	id := string(lastResult(t, push).Package)
	if push.code != 0 {
		t.Fatalf("push = exit %d\n%s%s", push.code, push.stdout, push.stderr)
	}
	show := symkeep(t, append([]string{"package", "show", id}, server...)...)
	for _, want := range []string{"branch=feature/tools", "commit=" + sha, job, " from 127.0.0.1"} {
		if !strings.Contains(show.stdout, want) {
			t.Errorf("package show lacks %q:\n%s", want, show.stdout)
		}
	}
	if r := symkeep(t, append([]string{"package", "delete", id}, server...)...); r.code != 0 {
		t.Fatalf("delete = exit %d\n%s", r.code, r.stderr)
	}
	created := symkeep(t, "token", "create", "--data-dir", c.nodes[0].dir, "--role", "reader", "nightly")
	if created.code != 0 {
		t.Fatalf("token create = exit %d\n%s", created.code, created.stderr)
	}
	c.nodes[0].stop()
	b, err := os.ReadFile(filepath.Join(c.nodes[0].dir, "audit.log"))
	lines := strings.Split(strings.TrimSpace(string(b)), "\n")
	if err != nil || len(lines) != 3 || !strings.Contains(lines[0], `"job":"`+job+`"`) || !strings.Contains(lines[1], "/delete") || strings.Count(string(b), id) != 2 {
		t.Errorf("audit log, %v, want a push and a deletion of %s, and a new token:\n%s", err, id, b)
	}
	if !strings.Contains(string(b), `"label":"nightly"`) || strings.Contains(string(b), strings.TrimSpace(created.stdout)) {
		t.Errorf("audit log has no token nightly, or has its secret:\n%s", b)
	}
}
