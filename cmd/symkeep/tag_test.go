package main

import (
	"maps"
	"os"
	"os/exec"
	"strings"
	"testing"

	"symkeep/internal/api/pushinfo"
	"symkeep/internal/testenv/tooltest"
	"symkeep/ops"
)

func TestGitTagFallback(t *testing.T) {
	tooltest.Need(t, "git")
	t.Chdir(t.TempDir())
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	git := func(commands ...string) {
		for _, command := range commands {
			args := strings.Fields("-c user.name=dev -c user.email=dev@example.org " + command)
			if out, err := exec.Command("git", args...).CombinedOutput(); err != nil {
				t.Fatalf("git %s: %v: %s", command, err, out)
			}
		}
	}
	pairs := func(text string) map[string]string {
		m, err := ops.Labels(strings.Fields(text))
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	check := func(product, version, labels, env, want string) {
		t.Helper()
		got := pairs(labels)
		lookup := func(name string) (string, bool) {
			value, ok := pairs(env)[name]
			return value, ok
		}
		addJobLabels(got, ciJob(lookup))
		addGitTag(t.Context(), got, pushinfo.Push{Product: product, Version: version, Servers: &ops.Servers{}}, lookup)
		if !maps.Equal(got, pairs(want)) {
			t.Errorf("%s %s with labels %q and environment %q = %v, want %q", product, version, labels, env, got, want)
		}
	}

	git("init -q")
	check("app", "1.0", "", "", "")
	git("commit --allow-empty -m one", "tag -a -m release v1.0", "branch v1.0")
	check("app", "1.0", "", "", "tag=v1.0")
	check("app", "1.0", "", "GITHUB_ACTIONS=true GITHUB_REF=refs/heads/main", "branch=main tag=v1.0")
	check("app", "1.0", "", "GITHUB_ACTIONS=true GITHUB_REF=refs/tags/beta", "tag=beta")
	check("app", "1.0", "tag=mine", "", "tag=mine")
	check("app", "1.0", "tag=", "", "tag=")
	check("system", "1.0", "", "", "")
	check("app", "1.0", "pr=7", "", "pr=7")
	check("app", "1.0", "", "GITLAB_CI=true CI_MERGE_REQUEST_IID=7", "pr=7")
	check("app", "1.0", "", "GITHUB_ACTIONS=true GITHUB_EVENT_NAME=pull_request_target", "")
	check("app", "1.0", "", "TRAVIS_PULL_REQUEST=7", "")
	check("app", "1.0", "", "TRAVIS_PULL_REQUEST=false", "tag=v1.0")

	git("tag weekly", "tag 1.0", "tag v1.0.1")
	check("app", "1.0", "", "", "tag=v1.0")
	check("app", "57", "", "", "tag=v1.0.1")
	git("commit --allow-empty -m two")
	check("app", "1.0", "", "", "")
}
