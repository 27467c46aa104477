//go:build linux && amd64 && slow

package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
)

// TestSystemLibraries unwinds crashes within the C library: without it, with a copy below --sysroot, and after its push.
func TestSystemLibraries(t *testing.T) {
	t.Parallel()
	const libc = "/lib/x86_64-linux-gnu/libc.so.6"
	app, sysroot := filepath.Join(t.TempDir(), "app"), t.TempDir()
	runTool(t, "gcc", "-g", "-O2", "-fstack-protector-strong", "-Wl,--build-id", "-o", app, "testdata/remnants.c")
	failed, smashed := dumpCore(t, app, "assert"), dumpCore(t, app, "smash")
	n := newCluster(t, 1, nil).nodes[0]
	mustPush(t, n.url(), "app", app)

	runTool(t, "cp", app, filepath.Join(sysroot, "libc.so.6")) // it has another id
	stacks := coreStacks(t, n, failed, "--sysroot", sysroot)
	got, certain := ownFunctions(stacks.Crashing.Frames)
	if !slices.Equal(got, []string{"check", "main"}) || !slices.Equal(certain, []string{"main"}) || stacks.Certain {
		t.Errorf("without libc: functions %v, of which %v are certain; want check as a guess, and main", got, certain)
	}
	if notes := strings.Join(stacks.Notes, "\n"); !strings.Contains(notes, "libc.so.6") || !strings.Contains(notes, "symkeep push") {
		t.Errorf("without libc: notes %q, want advice to push it", notes)
	}
	wantSmashed(t, coreStacks(t, n, smashed, "--sysroot", sysroot))

	runTool(t, "cp", libc, sysroot)
	wantSmashed(t, coreStacks(t, n, smashed, "--sysroot", sysroot))
	copied := coreStacks(t, n, failed, "--sysroot", sysroot)
	mustPush(t, n.url(), "system", libc)
	limited := "http://_:" + scopeToken(t, n, "--role", "reader", "--product", "app") + "@" + n.http
	r := symkeep(t, "symbolicate", "--server", limited, "--sysroot", t.TempDir(), failed)
	if text := r.stdout + r.stderr; !strings.Contains(text, "token that includes `--product system`") || strings.Contains(text, "no symbols uploaded") {
		t.Errorf("with a limited token: want the advice to ask for the product system in\n%s", text)
	}
	for _, stacks := range []api.Stacks{copied, coreStacks(t, n, failed, "--sysroot", t.TempDir())} {
		if compareWithEUStack(t, "assert", app, failed, stacks); !stacks.Certain || len(stacks.Notes) > 0 {
			t.Errorf("with libc: certain = %t with the notes %q, want a certain stack", stacks.Certain, stacks.Notes)
		}
	}
}

func wantSmashed(t *testing.T, stacks api.Stacks) {
	t.Helper()
	if got, _ := ownFunctions(stacks.Crashing.Frames); len(got) == 0 || got[0] != "overflow" || !strings.Contains(stacks.Crashing.Incomplete, "overwritten") {
		t.Errorf("smashed stack: functions %v, incomplete because %q; want overflow first, and a notice", got, stacks.Crashing.Incomplete)
	}
}

// TestPushedLibraryKeepsUpstream pushes an image of a vendor, with and without a symbol table. Debuggers and stacks must still get
// the DWARF of the vendor, and its name is private only until the gap is accepted.
func TestPushedLibraryKeepsUpstream(t *testing.T) {
	t.Parallel()
	const id = "0123456789abcdef0123456789abcdef01234567"
	dir, store := t.TempDir(), t.TempDir()
	full, shipped := filepath.Join(dir, "full"), filepath.Join(dir, "vendor")
	debug, named := filepath.Join(store, "buildid", id, "debuginfo"), "vendor/"+strings.Repeat("A", 32)+"0/vendor.sym"
	runTool(t, "gcc", "-g", "-O2", "-Wl,--build-id=0x"+id, "-o", full, "testdata/remnants.c")
	runTool(t, "mkdir", "-p", filepath.Dir(debug), filepath.Dir(filepath.Join(store, named)))
	runTool(t, "objcopy", "--only-keep-debug", full, debug)
	if err := os.WriteFile(filepath.Join(store, named), []byte("MODULE Linux x86_64 "+strings.Repeat("A", 32)+"0 vendor\nPUBLIC 10 0 f\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	dwarf, err := os.ReadFile(debug)
	if err != nil {
		t.Fatal(err)
	}
	core := dumpCore(t, full, "assert")
	c := newCluster(t, 1, nil)
	n, url := c.nodes[0], serveUpstream(t, http.FileServer(http.Dir(store)))
	c.addUpstream("debug", url, "--protocol", "debuginfod")
	c.addUpstream("named", url, "--protocol", "breakpad")
	for _, strip := range []string{"--strip-all", "--strip-debug"} {
		runTool(t, "strip", strip, "-o", shipped, full)
		mustPush(t, n.url(), strip[2:], "--allow", "GEN-NOLINES", shipped)
		if got := command(t, need(t, "curl"), "-sf", n.url()+"/buildid/"+id+"/debuginfo").stdout; got != string(dwarf) {
			t.Errorf("%s: debuggers get %d bytes, want the debug file of the upstream", strip, len(got))
		}
		if got, _ := ownFunctions(coreStacks(t, n, core).Crashing.Frames); !slices.Equal(got, []string{"check", "main"}) {
			t.Errorf("%s: functions with lines %v, want check and main", strip, got)
		}
	}
	if r := command(t, need(t, "curl"), "-sf", n.url()+"/"+named); r.code == 0 {
		t.Errorf("curl %s succeeds, but the name of a pushed binary is private", named)
	}
	for _, product := range []string{"strip-all", "strip-debug"} {
		mustRun(t, 0, "", "release", "accept", product, "vendor", "--server", n.url())
	}
	if r := command(t, need(t, "curl"), "-sf", n.url()+"/"+named); r.code != 0 {
		t.Errorf("curl %s: exit status %d, want the file of the upstream", named, r.code)
	}
}
