//go:build linux && amd64 && slow

package e2e

import (
	"bytes"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

func TestAdviceOnCrashes(t *testing.T) {
	t.Parallel()
	runAdviceCases(t, newCluster(t, 1, nil).nodes[0], []adviceCase{
		{"system libraries", pushSystemLibraries},
		{"vendor library", crashInVendorLibrary},
		{"vendor library without a build ID", crashInLibraryWithoutID},
		{"upstream", addSuggestedUpstream},
		{"sources", pushMissingSources},
	})
}

// crashPage uploads a dump, and returns the text of the page and whether it says that one of the user's own modules lacks files.
func (u *adviceUser) crashPage(dump string) (text string, hasGap bool) {
	u.Helper()
	content, err := os.ReadFile(dump)
	if err != nil {
		u.Fatal(err)
	}
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	part, _ := form.CreateFormFile("file", "core")
	part.Write(content)
	form.Close()
	request, _ := http.NewRequestWithContext(u.Context(), http.MethodPost, u.node.url()+"/ui/crashes", &body)
	request.Header.Set("Content-Type", form.FormDataContentType())
	request.Header.Set("Origin", u.node.url())
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		u.Fatal(err)
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		u.Fatalf("crash page = %d, %v", response.StatusCode, err)
	}
	return pageText(page), regexp.MustCompile(`(?s)id="missing"[^>]*>\s*<p>(<strong>|Files are)`).Match(page)
}

// requestDebugFiles requests the files for a dump as gdb would, so that the node counts the misses.
func (u *adviceUser) requestDebugFiles(core string) {
	u.Helper()
	for _, k := range find(u.T, u.node, 1, core) {
		if k.Role == string(api.KeyDebug) && k.Query != "" {
			get(u, u.node, "/"+k.Query)
		}
	}
}

// crashInLibc pushes a program, and returns a dump of its failed assertion.
func (u *adviceUser) crashInLibc(product string) string {
	u.Helper()
	app := filepath.Join(u.dir, "app")
	runTool(u.T, "gcc", "-g", "-O2", "-Wl,--build-id", "-o", app, "testdata/remnants.c")
	u.push(0, "--product "+product+" --version 1 app")
	return dumpCore(u.T, app, "assert")
}

func crashInLibraryWithoutID(u *adviceUser) {
	app, library := filepath.Join(u.dir, "app"), filepath.Join(u.dir, "liblic.so")
	write(u, app+".c", "void check(void);\nint main(int argc, char **argv) { if (argv[1][0] == 'l') check(); return *(volatile int *)0; }\n")
	write(u, library+".c", "void check(void) { *(volatile int *)0 = 1; }\n")
	runTool(u.T, "gcc", "-shared", "-fPIC", "-s", "-Wl,--build-id=none", "-o", library, library+".c")
	runTool(u.T, "gcc", "-g", "-Wl,--build-id", "-o", app, app+".c", library)
	u.push(0, "--product licensed --version 1 app liblic.so")
	inLibrary := dumpCore(u.T, app, "library")
	u.follow(u.run(1, "symbolicate "+inLibrary), "release accept")
	u.run(0, "symbolicate "+inLibrary)
	wantNoAlert := func(core string) {
		if page, hasGap := u.crashPage(core); hasGap || strings.Contains(page, "Which build crashed?") {
			u.Errorf("the page has a gap (%t), or the page asks for a build:\n%s", hasGap, page)
		}
	}
	wantNoAlert(inLibrary)
	wantNoAlert(dumpCore(u.T, app, "main"))
}

func pushSystemLibraries(u *adviceUser) {
	core := u.crashInLibc("libc-user")
	page, _ := u.crashPage(core)
	u.follow(page, "push --product system", "SYSTEM", "debian", "FILE...", "/lib/x86_64-linux-gnu/libc.so.6")
	if page, hasGap := u.crashPage(core); hasGap || strings.Contains(page, "--product system") {
		u.Errorf("after the push, the page has a gap (%t) or the advice remains:\n%s", hasGap, page)
	}
	if stacks := coreStacks(u.T, u.node, core, "--sysroot", u.TempDir()); !stacks.Certain {
		u.Errorf("the stack is not certain: %q", stacks.Notes)
	}
	u.run(0, "release check system debian")
	u.requestDebugFiles(core)

	u.build("other/ld-linux-x86-64.so.2", "-shared", "-s")
	u.push(0, "--product system --version other other")
	if page, hasGap := u.crashPage(core); hasGap {
		u.Errorf("the libraries of another system cause a gap on the page:\n%s", page)
	}
}

func crashInVendorLibrary(u *adviceUser) {
	write(u, filepath.Join(u.dir, "pay.c"), "int pay(int *p) { return *p; }\n")
	write(u, filepath.Join(u.dir, "till.c"), "int pay(int *);\nint main(void) { return pay(0); }\n")
	out := filepath.Join(u.dir, "out")
	library, app := filepath.Join(out, "libpay.so"), filepath.Join(out, "till")
	runTool(u.T, "mkdir", out)
	runTool(u.T, "gcc", "-shared", "-fPIC", "-s", "-Wl,--build-id", "-o", library, filepath.Join(u.dir, "pay.c"))
	runTool(u.T, "gcc", "-g", "-Wl,--build-id", "-o", app, filepath.Join(u.dir, "till.c"), library)
	core := dumpCore(u.T, app, "null")
	u.push(0, "--product till --version 1 out")
	page, hasGap := u.crashPage(core)
	const onPage = "accept the gap on the page of its release"
	if !hasGap || !strings.Contains(page, onPage) {
		u.Errorf("without a waiver, the page has no gap (%t) or the advice is missing:\n%s", hasGap, page)
	}
	u.requestDebugFiles(core)

	u.follow(u.run(1, "find "+core), "release accept")
	if page, hasGap := u.crashPage(core); hasGap || strings.Contains(page, onPage) {
		u.Errorf("with a waiver, the page has a gap (%t) or the advice remains:\n%s", hasGap, page)
	}
	if text := u.run(0, "symbolicate "+core); strings.Contains(text, "release accept") {
		u.Errorf("with a waiver, the advice remains:\n%s", text)
	}
	u.run(0, "release check till 1")
}

func addSuggestedUpstream(u *adviceUser) {
	core := u.crashInLibc("upstream-user")
	const onPage = "add the public server `debian`"
	if page, _ := u.crashPage(core); !strings.Contains(page, onPage) {
		u.Errorf("the page does not suggest the upstream:\n%s", page)
	}
	standIn := serveUpstream(u.T, http.NotFoundHandler())
	added := u.run(0, u.suggestion(u.run(1, "find "+core), "upstream add debian")+" "+standIn)
	_, next, _ := strings.Cut(added, "next: symkeep ")
	u.run(0, next)
	if page, hasGap := u.crashPage(core); hasGap || strings.Contains(page, onPage) {
		u.Errorf("with the upstream, the page has a gap (%t) or the advice remains:\n%s", hasGap, page)
	}
}

// pushMissingSources runs in a cluster with an upstream, which must not hide the advice.
func pushMissingSources(u *adviceUser) {
	id := u.build("app")
	const args = " --product sources --version 1 --source-root "
	root := u.dir + "=" + u.dir
	u.push(0, "--product sources --version 1 app")
	find := "find buildid/" + id + "/source" + filepath.Join(u.dir, "src/app.c")
	flag := strings.TrimPrefix(u.suggestion(u.run(1, find), "check"), "check")
	u.run(0, "check"+flag+" --source-root "+root+" app")
	u.run(0, "push"+flag+args+root+" app")
	u.run(0, find)
}

func TestAdviceOnOperation(t *testing.T) {
	t.Parallel()
	runAdviceCases(t, newCluster(t, 1, nil).nodes[0], []adviceCase{
		{"first push", pushFirstBuild},
		{"login", logInToServer},
		{"tag", pinTaggedBuild},
		{"retention", pinBeforeRetention},
		{"purge", purgePinnedPackage},
		{"repair", resumeRepair},
		{"backup", saveBackup},
	})
}

// TestAdviceOnReplicas needs two nodes, because a single server gets no warning about its layout.
func TestAdviceOnReplicas(t *testing.T) {
	t.Parallel()
	runAdviceCases(t, newCluster(t, 2, nil).nodes[0], []adviceCase{{"replicas", lowerReplicas}})
}

func pushFirstBuild(u *adviceUser) {
	id := u.build("out/app")
	_, page := get(u, u.node, "/ui/releases")
	u.follow(pageText(page), "push", "NAME", "first", "VERSION", "1", "DIRECTORY", "out")
	u.wantServed(id, "debuginfo")
}

func logInToServer(u *adviceUser) {
	u.env = append(u.env, "SYMKEEP_SERVER=")
	u.follow(u.run(2, "package list"), "login", "URL", u.node.url())
	u.run(0, "package list")
}

func pinTaggedBuild(u *adviceUser) {
	u.build("app")
	const push = "push --product tagged --version 1 --tag release-1 app"
	u.run(0, "retention set --pin-tags=v*")
	u.follow(u.run(0, push), "package pin")
	var release api.Release
	if u.decode("release check tagged 1", &release); len(release.Pinned) != 1 {
		u.Errorf("pinned packages = %v, want one", release.Pinned)
	}
}

func pinBeforeRetention(u *adviceUser) {
	u.build("app")
	u.push(0, "--product kept --version 1 app")
	preview := func() string {
		r := command(u, "env", slices.Concat(u.env, []string{bin, "retention", "preview", "product=kept days=1"})...)
		return r.stdout + r.stderr
	}
	u.follow(preview(), "package pin", "PRODUCT", "kept", "VERSION", "1")
	if text := preview(); strings.Contains(text, "warning") {
		u.Errorf("the preview still warns:\n%s", text)
	}
}

func purgePinnedPackage(u *adviceUser) {
	id := u.build("app")
	pushed := string(u.push(0, "--product leak --version 1 --tag v1 app").Package)
	refusal := u.run(1, "package purge --product leak --version 1 --yes")
	u.follow(refusal, "package unpin "+pushed)
	u.follow(refusal, "package purge "+pushed)
	u.run(1, "find buildid/"+id+"/debuginfo")
}

// adviceOf returns the advice of a cluster check, which is empty if the check passes.
func (u *adviceUser) adviceOf(check string) (advice string) {
	u.Helper()
	for _, c := range u.problems() {
		if c.Check == check {
			advice += c.Do + "\n"
		}
	}
	return advice
}

func (u *adviceUser) awaitPassing(check string) {
	u.Helper()
	eventually(u, "the check "+check+" passes", func() error {
		if advice := u.adviceOf(check); advice != "" {
			return fmt.Errorf("it advises: %s", advice)
		}
		return nil
	})
}

func lowerReplicas(u *adviceUser) {
	plan := u.follow(u.adviceOf("layout"), "cluster layout plan")
	u.follow(plan, "cluster layout apply")
	u.awaitPassing("layout")
}

func resumeRepair(u *adviceUser) {
	u.run(0, "cluster repl pause")
	u.follow(u.adviceOf("copies"), "cluster repl resume")
	u.awaitPassing("copies")
}

func saveBackup(u *adviceUser) {
	const option = "SYMKEEP_BACKUP_DIR"
	if advice := u.adviceOf("backup"); !strings.Contains(advice, option) {
		u.Fatalf("the advice does not name %s: %s", option, advice)
	}
	otherDisk, err := os.MkdirTemp("/dev/shm", "symkeep-backup-")
	if err != nil {
		u.Fatal(err)
	}
	u.node.t.Cleanup(func() { os.RemoveAll(otherDisk) })
	u.node.stop()
	u.node.env = append(u.node.env, option+"="+otherDisk)
	u.node.start()
	u.awaitPassing("backup")
}

func TestAdviceOnAccess(t *testing.T) {
	t.Parallel()
	u := newAdviceUser(t, newCluster(t, 1, nil).nodes[0])
	id := u.build("app")
	u.push(0, "--product private --version 1 app")
	before := u.alerts()

	closeAccess := u.suggestion(u.run(0, "token create --role reader --product other customer"), "cluster access")
	create := u.suggestion(u.run(1, closeAccess), "token create", "LABEL", "admin")
	u.env = append(u.env, "SYMKEEP_TOKEN="+strings.TrimSpace(u.try(create).stdout))
	u.run(0, closeAccess)
	u.run(0, u.suggestion(u.run(0, "token create --role reader --product other supplier"), "cluster access"))
	if status, _ := get(t, u.node, "/buildid/"+id+"/debuginfo"); status != http.StatusUnauthorized {
		t.Errorf("download without a token = %d, want 401", status)
	}

	_, page := get(t, u.node, "/ui/login")
	developer := newAdviceUser(t, u.node)
	developer.run(5, "package list")
	create = u.suggestion(pageText(page), "token create", "NAME", "developer")
	developer.env = append(developer.env, "SYMKEEP_TOKEN="+strings.TrimSpace(u.try(create).stdout))
	developer.run(0, "find buildid/"+id+"/debuginfo")

	for _, alert := range u.checkAlerts() {
		if !slices.Contains(before, alert) {
			t.Errorf("new alert: %s", alert)
		}
	}
}

func TestAdviceOnEmail(t *testing.T) {
	t.Parallel()
	box := newMailbox(t)
	box.start(t)
	runAdviceCases(t, newCluster(t, 1, nil, box.flags()...).nodes[0], []adviceCase{
		{"recipients", setRecipients},
		{"failed push", func(u *adviceUser) { fixFailedPush(u, box) }},
	})
}

func setRecipients(u *adviceUser) {
	u.follow(u.adviceOf("mail"), "cluster mail set", "SENDER", "symkeep@corp.example", "ADDRESS", "dev@corp.example")
	u.awaitPassing("mail")
}

// fixFailedPush checks that the emails agree with the release check.
func fixFailedPush(u *adviceUser, box *mailbox) {
	u.run(0, "notify set all --to dev@corp.example --on failed,good")
	emailAbout := func(r api.Result, want catalog.Outcome) string {
		u.Helper()
		var found message
		eventually(u, "an email about "+string(r.Package), func() error {
			all := box.messages(u.T)
			i := slices.IndexFunc(all, func(m message) bool { return strings.Contains(m.Header.Get("Message-ID"), string(r.Package)) })
			if i < 0 {
				return fmt.Errorf("%d other emails", len(all))
			}
			found = all[i]
			return nil
		})
		if subject := found.Header.Get("Subject"); !strings.HasPrefix(subject, "[symkeep] "+string(want)+":") {
			u.Errorf("subject = %q, want the outcome %s", subject, want)
		}
		return found.text
	}
	u.build("out/shop")
	u.build("out/vendor/libpay.so", "-shared", "-s")
	push := "--product shop --version 1 --require lines out --label commit=aaaaaaa"
	email := emailAbout(u.push(3, push), catalog.OutcomeFailed)
	if shown := u.try(u.suggestion(email, "package show")); !strings.Contains(shown.stdout, "GEN-NOLINES") {
		u.Errorf("package show does not show the error:\n%s%s", shown.stdout, shown.stderr)
	}

	emailAbout(u.push(0, push+" --exclude vendor/"), catalog.OutcomeGood)
	u.run(3, "release check shop 1")

	u.build("out/vendor/libpay.so", "-shared")
	push = strings.Replace(push, "aaaaaaa", "bbbbbbb", 1) // the fix is a new commit
	emailAbout(u.push(0, push), catalog.OutcomeFixed)
	u.run(0, "release check shop 1")

	u.build("out/vendor/libtax.so", "-shared", "-s")
	u.follow(emailAbout(u.push(3, push), catalog.OutcomeFailed), "release accept")
	emailAbout(u.push(0, push), catalog.OutcomeFixed)
	u.run(0, "release check shop 1")
}

func TestAdviceOnLostNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, nil)
	u := newAdviceUser(t, c.leader())
	id := u.build("app")
	u.push(0, "--product app --version 1 app")
	before := u.checkAlerts()
	c.others(u.node)[0].kill()

	var advice string
	eventually(t, "the check reports the node", func() error {
		if advice = u.adviceOf("members"); !strings.Contains(advice, "cluster remove") {
			return fmt.Errorf("it advises: %s", advice)
		}
		return nil
	})
	remove := u.suggestion(advice, "cluster remove")
	if plan := u.run(2, remove); !strings.Contains(plan, "--yes") {
		t.Fatalf("the plan does not say how to confirm it:\n%s", plan)
	}
	eventually(t, "the node is removed", func() error { // it counts as alive for a few seconds
		if r := u.try(remove + " --yes"); r.code != 0 {
			return fmt.Errorf("exit %d: %s", r.code, r.stderr)
		}
		return nil
	})
	eventually(t, "the alerts end", func() error {
		alerts := slices.DeleteFunc(u.checkAlerts(), func(alert string) bool { return slices.Contains(before, alert) })
		if len(alerts) > 0 {
			return fmt.Errorf("%q", alerts)
		}
		return nil
	})
	u.wantServed(id, "debuginfo")
}
