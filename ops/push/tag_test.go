package push

import (
	"maps"
	"os"
	"os/exec"
	"strings"
	"testing"

	"symkeep/internal/api/pushinfo"
	"symkeep/internal/catalog"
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
	var stderr strings.Builder
	wantWarning := func(want string) {
		t.Helper()
		if got := strings.Join(strings.Fields(stderr.String()), " "); !strings.Contains(got, want) || (want == "") != (got == "") {
			t.Errorf("warnings = %q, want %q", got, want)
		}
		stderr.Reset()
	}
	var others catalog.CommitTags
	wantOthers := func(want string, complete bool) {
		t.Helper()
		if got := strings.Join(others.OtherTags, " "); got != want || others.TagsComplete != complete {
			t.Errorf("other tags = %q, complete: %t, want %q, %t", got, others.TagsComplete, want, complete)
		}
	}
	check := func(product, version, labels, env, want string) {
		t.Helper()
		got := pairs(labels)
		lookup := func(name string) (string, bool) {
			value, ok := pairs(env)[name]
			return value, ok
		}
		addJobLabels(got, CIJob(lookup))
		others = addGitTag(t.Context(), got, pushinfo.Push{Labels: pairs(labels), Product: product, Version: version, Servers: &ops.Servers{}, Stderr: &stderr}, lookup)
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
	wantOthers("v1.0", true)
	check("app", "1.0", "tag=mine", "GITHUB_ACTIONS=true GITHUB_REF=refs/tags/beta", "tag=mine")
	wantOthers("", true)
	check("app", "1.0", "tag=", "", "tag=")
	wantOthers("", false)
	check("system", "1.0", "", "", "")
	wantOthers("", false)
	check("app", "1.0", "pr=7", "", "pr=7")
	wantOthers("", false)
	check("app", "1.0", "", "GITLAB_CI=true CI_MERGE_REQUEST_IID=7", "pr=7")
	check("app", "1.0", "", "GITHUB_ACTIONS=true GITHUB_EVENT_NAME=pull_request_target", "")
	check("app", "1.0", "", "TRAVIS_PULL_REQUEST=7", "")
	check("app", "1.0", "", "TRAVIS_PULL_REQUEST=false", "tag=v1.0")
	check("app", "1.0", "", "BITRISE_IO=true BITRISE_PULL_REQUEST=7", "tag=v1.0")
	wantWarning("")
	check("app", "2.0-nightly.1", "", "", "tag=v1.0")
	wantWarning("tag v1.0 of the current directory pins this push, but seems unrelated to version 2.0-nightly.1")

	git("tag weekly", "tag 1.0", "tag v1.0.1")
	check("app", "1.0", "", "", "tag=v1.0")
	check("app", "57", "", "", "tag=v1.0.1")
	wantWarning("seems unrelated to version 57")
	git("commit --allow-empty -m moving", "tag stable", "tag sensor/v1.6.0")
	check("app", "1.6.0-nightly.5", "", "", "tag=stable")
	wantWarning("seems unrelated to version 1.6.0-nightly.5")
	git("tag v9", "tag release-1.6.0")
	check("app", "1.6.0", "", "", "tag=release-1.6.0")
	git("tag 1.6.0")
	check("app", "1.6.0.2210", "", "", "tag=1.6.0")
	wantOthers("release-1.6.0 sensor/v1.6.0 v9 stable", true)
	wantWarning("")
	git("commit --allow-empty -m two", "tag latest")
	check("app", "1.0", "", "", "tag=latest")
	wantWarning("tag latest of the current directory pins this push")
	git("tag -d latest")
	check("app", "1.0", "", "", "")

	afterRun := func(event, ref string) string {
		os.WriteFile("event.json", []byte(`{"workflow_run": {"event": "`+event+`", "head_branch": "`+ref+`"}}`), 0o600)
		return "GITHUB_ACTIONS=true GITHUB_EVENT_NAME=workflow_run GITHUB_EVENT_PATH=event.json"
	}
	check("app", "1.2.0", "", afterRun("push", "v1.2.0"), "branch=v1.2.0 tag=v1.2.0")
	check("app", "1.3.0", "", afterRun("push", "vendor-update"), "branch=vendor-update")
	check("app", "1.2.0", "", afterRun("pull_request", "v1.2.0"), "branch=v1.2.0")
	wantWarning("")

	os.WriteFile(".git/config", []byte("[broken"), 0o600)
	check("app", "1.0", "tag=", "", "tag=")
	wantWarning("")
	check("app", "1.0", "", "", "")
	wantWarning("could not read the Git tag")

	checkout, _ := os.Getwd()
	os.Mkdir("build", 0o700)
	t.Chdir("build")
	check("app", "1.0", "", "", "")
	wantWarning("could not read the Git tag")
	t.Setenv("GIT_CEILING_DIRECTORIES", checkout)
	check("app", "1.0", "", "", "")
	wantWarning("")
}
