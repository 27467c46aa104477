//go:build linux

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// TestSelectPackages deletes and restores the packages that filters select, after a plan.
func TestSelectPackages(t *testing.T) {
	t.Parallel()
	server := newCluster(t, 1, nil).nodes[0].url()
	for i, branch := range []string{"main", "old", "old", "old"} {
		dir := symFile(t, "a.sym", fmt.Sprintf("%032X0", i+1), "FILE 0 a.c\nFUNC 40 40 0 f\n40 40 1 0\n")
		write(t, dir+"/shared.sym", "MODULE Linux x86_64 "+strings.Repeat("7", 32)+"0 shared\nFUNC 40 40 0 f\n")
		r := symkeep(t, "push", "--server", server, "--product", "app", "--version", fmt.Sprint(i), "--label", "branch="+branch, dir)
		if r.code != 0 {
			t.Fatalf("push = exit %d: %s", r.code, r.stderr)
		}
	}
	for _, step := range []struct {
		args   string
		code   int
		stderr string // parts, separated by |
		stdout string
	}{
		{"pin --branch old --version 1 --reason released", 0, "plan: pin 1 package", "pin: 1 of 1 package, 0 failed"},
		{"delete --branch old", 2, "plan: delete 2 packages|this frees |is shared with other packages|skip protected package|released|again with --yes", ""},
		{"list --branch old --state good", 0, "", "app      1 "},
		{"delete --branch old --yes", 0, "plan: delete 2 packages", "delete: 2 of 2 packages, 0 failed"},
		{"delete --branch old --yes", 0, "plan: delete 0 packages", ""},
		{"undelete --product app --version 2", 0, "plan: undelete 1 package", "is good"},
		{"purge --branch old --state trashed --yes", 0, "plan: purge 1 package", "is purged"},
		{"unpin --larger-than 1 --since 1d", 0, "plan: unpin 1 package", "unpin: 1 of 1 package"},
		{"delete --older-than 1d --yes", 0, "plan: delete 0 packages", ""},
		{"delete --lost --yes", 0, "plan: delete 0 packages", ""},
	} {
		r := symkeep(t, append(append([]string{"package"}, strings.Fields(step.args)...), "--server", server)...)
		if r.code != step.code || !strings.Contains(r.stdout, step.stdout) {
			t.Errorf("package %s = exit %d, want %d and %q:\n%s%s", step.args, r.code, step.code, step.stdout, r.stdout, r.stderr)
		}
		for part := range strings.SplitSeq(step.stderr, "|") {
			if !strings.Contains(r.stderr, part) {
				t.Errorf("package %s prints no %q:\n%s", step.args, part, r.stderr)
			}
		}
	}
}
