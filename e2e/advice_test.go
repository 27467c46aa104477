//go:build linux

package e2e

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"html"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// These tests cause a problem, take the suggested command from the real output, and run it. The problem must then be gone, and the
// cluster must show no alert that it didn't show before.

// An adviceUser runs commands in its own directory.
type adviceUser struct {
	*testing.T
	node   *node
	dir    string
	env    []string
	builds int
}

type adviceCase struct {
	name string
	run  func(u *adviceUser)
}

// runAdviceCases runs the cases in order, because they share the alerts of one cluster.
func runAdviceCases(t *testing.T, n *node, cases []adviceCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			u := newAdviceUser(t, n)
			before := u.alerts()
			c.run(u)
			for _, alert := range u.alerts() {
				if !slices.Contains(before, alert) {
					t.Errorf("new alert: %s", alert)
				}
			}
		})
	}
}

func newAdviceUser(t *testing.T, n *node) *adviceUser {
	return &adviceUser{T: t, node: n, dir: t.TempDir(), env: []string{"SYMKEEP_SERVER=" + n.url(), "SYMKEEP_CONFIG_DIR=" + t.TempDir()}}
}

func (u *adviceUser) try(line string) run {
	u.Helper()
	return command(u, "env", slices.Concat([]string{"-C", u.dir}, u.env, []string{bin}, strings.Fields(line))...)
}

// run returns both output streams of a command that must have the given exit status.
func (u *adviceUser) run(code int, line string) string {
	u.Helper()
	r := u.try(line)
	if r.code != code {
		u.Fatalf("symkeep %s = exit %d, want %d\n%s%s", line, r.code, code, r.stdout, r.stderr)
	}
	return r.stdout + r.stderr
}

// decode runs a command with --json, whatever its exit status.
func (u *adviceUser) decode(line string, into any) {
	u.Helper()
	r := u.try(line + " --json")
	if err := json.Unmarshal([]byte(r.stdout), into); err != nil {
		u.Fatalf("symkeep %s: %v\n%s%s", line, err, r.stdout, r.stderr)
	}
}

func (u *adviceUser) push(code int, args string) api.Result {
	u.Helper()
	r := u.try("push --json " + args)
	if r.code != code {
		u.Fatalf("symkeep push %s = exit %d, want %d\n%s%s", args, r.code, code, r.stdout, r.stderr)
	}
	return lastResult(u, r)
}

// build compiles a program with a new build ID, and returns the ID.
func (u *adviceUser) build(file string, flags ...string) string {
	u.Helper()
	u.builds++
	sum := sha256.Sum256(fmt.Append(nil, u.Name(), u.builds))
	id := hex.EncodeToString(sum[:20])
	source, out := filepath.Join(u.dir, "src", filepath.Base(file)+".c"), filepath.Join(u.dir, file)
	for _, dir := range []string{filepath.Dir(source), filepath.Dir(out)} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			u.Fatal(err)
		}
	}
	write(u, source, "int main(void) { return 0; }\n")
	if r := command(u, need(u, "gcc"), slices.Concat([]string{"-g", "-Wl,--build-id=0x" + id, "-o", out, source}, flags)...); r.code != 0 {
		u.Fatalf("gcc: %s", r.stderr)
	}
	return id
}

var (
	codeTag = regexp.MustCompile(`</?code>`)
	htmlTag = regexp.MustCompile(`<[^>]*>`)
	// unquotedArguments matches the flags, IDs and URLs after the name of a command that is not in backticks.
	unquotedArguments = regexp.MustCompile(`^( +(--[a-z-]+|[0-9A-Z]+\b|https?://\S+))*`)
)

// pageText converts HTML to text in which commands are in backticks.
func pageText(page []byte) string {
	text := codeTag.ReplaceAllString(string(page), "`")
	return html.UnescapeString(htmlTag.ReplaceAllString(text, " "))
}

// suggestion returns the arguments of the first command in text that starts with name. values are pairs of a placeholder, which the
// command must contain, and its value.
func (u *adviceUser) suggestion(text, name string, values ...string) string {
	u.Helper()
	before, after, found := strings.Cut(strings.Join(strings.Fields(text), " "), "symkeep "+name)
	if !found {
		u.Fatalf("no suggestion to run symkeep %s in:\n%s", name, text)
	}
	arguments := unquotedArguments.FindString(after)
	if strings.HasSuffix(before, "`") {
		arguments, _, _ = strings.Cut(after, "`")
	}
	words := strings.Fields(name + arguments)
	for pair := range slices.Chunk(values, 2) {
		i := slices.Index(words, pair[0])
		if i < 0 {
			u.Fatalf("the suggested command %q has no placeholder %s", words, pair[0])
		}
		words[i] = pair[1]
	}
	return strings.Join(words, " ")
}

// follow runs a suggestion, which must succeed.
func (u *adviceUser) follow(text, name string, values ...string) string {
	u.Helper()
	return u.run(0, u.suggestion(text, name, values...))
}

// alerts returns the problems that the Overview page and the cluster check report.
func (u *adviceUser) alerts() (alerts []string) {
	u.Helper()
	var failures api.UnfixedFailures
	var misses api.MissingSymbols
	u.getJSON("/api/v1/releases/failures", &failures)
	u.getJSON("/api/v1/missing", &misses)
	for _, m := range misses.Missing {
		if m.Own {
			alerts = append(alerts, "missing symbols for "+m.Module)
		}
	}
	for _, p := range failures.Packages {
		alerts = append(alerts, "failed push "+p.Product+" "+p.Version)
	}
	for _, r := range failures.Releases {
		alerts = append(alerts, "incomplete release "+r.Product+" "+r.Version)
	}
	return append(alerts, u.checkAlerts()...)
}

func (u *adviceUser) getJSON(path string, into any) {
	u.Helper()
	if status, body := get(u, u.node, path); status != 200 || json.Unmarshal(body, into) != nil {
		u.Fatalf("GET %s = %d %s", path, status, body)
	}
}

// checkAlerts returns the problems that the cluster check reports, except for those that depend on the machine.
func (u *adviceUser) checkAlerts() (alerts []string) {
	u.Helper()
	for _, c := range u.problems() {
		if !slices.Contains([]string{"clock", "fsync", "disk"}, c.Check) {
			alerts = append(alerts, c.Level+" in the check "+c.Check)
		}
	}
	return alerts
}

// problems returns the warnings and errors of the cluster check.
func (u *adviceUser) problems() []api.CheckResult {
	u.Helper()
	var report api.CheckReport
	u.decode("cluster check", &report)
	return slices.DeleteFunc(report.Checks, func(c api.CheckResult) bool { return c.Level == api.CheckOK })
}

func (u *adviceUser) wantServed(id, artifact string) {
	u.Helper()
	if status, _ := get(u, u.node, "/buildid/"+id+"/"+artifact); status != 200 {
		u.Errorf("%s of %s = %d, want 200", artifact, id, status)
	}
}

func TestAdviceOnBuilds(t *testing.T) {
	t.Parallel()
	runAdviceCases(t, newCluster(t, 1, nil).nodes[0], []adviceCase{
		{"vendor library", acceptVendorLibrary},
		{"binary without an ID", acceptBinaryWithoutID},
		{"only a binary without an ID", acceptLoneBinaryWithoutID},
		{"unknown file", excludeUnknownFile},
		{"gap", acceptGap},
		{"omitted binary", deleteFailedPush},
		{"omitted binary with a tag", deletePinnedFailure},
		{"deleted package", undeletePackage},
		{"deleted dependency", restoreDependency},
	})
}

func acceptVendorLibrary(u *adviceUser) {
	u.build("out/shop")
	vendor := u.build("out/vendor/libpay.so", "-shared", "-s")
	u.build("out/libgcc_s.so.1", "-shared", "-s")
	const push = "--product shop --version 1.0 --require lines out"
	log := u.run(3, "push "+push)

	var accepted api.Acceptances
	u.decode(u.suggestion(log, "release accept"), &accepted)
	if len(accepted.Matches) != 1 || accepted.Matches[0].Gaps != 1 {
		u.Errorf("matches = %+v, want the gap in the failed push", accepted.Matches)
	}
	for _, f := range u.push(0, "--fail-fast "+push).Files {
		if slices.ContainsFunc(f.Findings, func(x catalog.Finding) bool { return x.Severity != catalog.Info }) {
			u.Errorf("findings of %s = %+v, want no warning", f.Path, f.Findings)
		}
	}
	u.wantServed(vendor, "executable")
	u.run(0, "release check shop 1.0 out")

	u.run(0, "release withdraw shop libpay.so")
	u.run(3, "release check shop 1.0")
	u.run(0, "release accept shop --all 1.0")
	u.push(0, "--fail-fast --product shop --version 1.1 --require lines out")

	u.build("out/tool", "-s")
	if r := u.push(3, "--fail-fast --product shop --version 1.2 --require lines out"); r.Package != "" || len(r.Failures) != 1 {
		u.Errorf("push with another stripped binary = package %q with failures %+v, want no package and one failure", r.Package, r.Failures)
	}
}

func acceptBinaryWithoutID(u *adviceUser) {
	u.build("out/app")
	u.build("out/helper", "-s", "-Wl,--build-id=none")
	const push = "push --product noid --version 1 --require lines out"
	u.follow(u.run(3, push), "release accept")
	u.run(0, push)
	u.run(0, "release check noid 1")
}

func acceptLoneBinaryWithoutID(u *adviceUser) {
	u.build("out/app")
	u.build("out/liblic.so", "-shared", "-s", "-Wl,--build-id=none")
	u.push(0, "--product lone --version 1 out/app")
	const args = "--product lone --version 1 out/liblic.so"
	u.follow(u.run(3, "push "+args), "release accept")
	u.push(3, "--deny ELF-NOID "+args)
	for _, flags := range []string{"", "--fail-fast ", "--fail-fast --require lines "} {
		u.push(0, flags+args)
	}
	u.run(0, "release check lone 1 out")
}

func excludeUnknownFile(u *adviceUser) {
	u.build("app")
	write(u, filepath.Join(u.dir, "notes.txt"), "notes")
	const args = " --product notes --version 1 app notes.txt"
	u.run(0, u.suggestion(u.run(3, "push"+args), "push --exclude")+" notes.txt"+args)
	u.run(0, "release check notes 1")
}

func acceptGap(u *adviceUser) {
	u.build("out/app")
	u.build("out/zlib.so", "-shared", "-s")
	u.push(0, "--product gap --version 1 out")
	u.follow(u.run(3, "release check gap 1"), "release accept")
	u.run(0, "release check gap 1")
}

func deleteFailedPush(u *adviceUser) {
	id := u.build("out/app")
	u.build("out/test", "-s")
	failed := u.push(3, "--product omit --version 1 --require lines out")
	for _, text := range []string{u.run(3, "release check omit 1"), u.run(1, "find buildid/"+id+"/debuginfo")} {
		shown := u.try(u.suggestion(text, "package show"))
		if !strings.Contains(shown.stdout, string(failed.Package)) || !strings.Contains(shown.stdout, "GEN-NOLINES") {
			u.Errorf("package show does not show the error:\n%s%s", shown.stdout, shown.stderr)
		}
	}
	u.push(0, "--product omit --version 1 --require lines out/app")
	u.follow(u.run(3, "release check omit 1"), "package delete")
	u.run(0, "release check omit 1")
}

func deletePinnedFailure(u *adviceUser) {
	u.build("out/app")
	u.build("out/test", "-s")
	const push = "--product tagged --version 1.0 --tag v1.0 --require lines "
	u.push(3, push+"out")
	u.push(0, push+"out/app")
	advice := u.run(3, "release check tagged 1.0")
	u.follow(advice, "package unpin")
	u.follow(advice, "package delete")
	var release api.Release
	if u.decode("release check tagged 1.0", &release); !release.Complete || len(release.Pinned) != 1 {
		u.Errorf("check = %+v, want a complete and pinned release", release)
	}
}

func restoreDependency(u *adviceUser) {
	u.build("out/game")
	u.build("out/libengine.so", "-shared")
	engine := u.push(0, "--product engine --version 101 out/libengine.so")
	u.push(0, "--product game --version 1 out/game")
	u.run(0, "release check game 1 out")
	for _, remedy := range []string{"package undelete", "release dependencies"} {
		u.run(0, "package unpin "+string(engine.Package)) // undelete may have pinned it
		u.run(0, "package delete "+string(engine.Package))
		u.follow(u.run(3, "release check game 1"), remedy)
		u.run(0, "release check game 1")
	}
}

func undeletePackage(u *adviceUser) {
	u.build("app")
	u.build("tool")
	u.push(0, "--product trash --version 1 app tool")
	u.push(0, "--product trash --version 2 app")
	id := u.build("tool")
	pushed := u.push(0, "--product trash --version 2 tool")
	for line, code := range map[string]int{"release check trash 2": 3, "find buildid/" + id + "/debuginfo": 1} {
		u.run(0, "package delete "+string(pushed.Package))
		u.follow(u.run(code, line), "package undelete")
		u.run(0, line)
	}
}
