//go:build linux && slow

package e2e

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/symid"
)

// A profiledFrame is an offset in a module, as a profiler knows it.
type profiledFrame struct {
	name, id string
	offset   uint64
}

// frameIn returns the frame at the start of a function of an ELF file that was pushed.
func frameIn(t *testing.T, path, function string, pushed api.Result) profiledFrame {
	t.Helper()
	f := profiledFrame{name: filepath.Base(path)}
	for line := range strings.Lines(command(t, "nm", path).stdout) {
		if fields := strings.Fields(line); fields[len(fields)-1] == function {
			f.offset, _ = strconv.ParseUint(fields[0], 16, 64)
		}
	}
	for _, file := range pushed.Files {
		if filepath.Base(file.Path) == f.name {
			build, _ := symid.ParseBuildID(file.IDs[0].BuildID)
			f.id = build.DebugID(binary.LittleEndian).String()
		}
	}
	return f
}

// post sends a body, and checks the status and that the answer has all texts.
func post(t *testing.T, url, body string, status int, want ...string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "body")
	os.WriteFile(path, []byte(body), 0o600)
	got := curl(t, url, "--data-binary", "@"+path, "-H", "Expect:")
	for _, text := range want {
		if got.status != status || !strings.Contains(string(got.body), text) {
			t.Errorf("POST %s with %.200s = %d, %s, want %d with %s", url, body, got.status, tail(got.body, 1000), status, text)
		}
	}
}

// request returns the body of a request that has the frame n times.
func (f profiledFrame) request(n int) string {
	frame := fmt.Sprintf("[0,%d]", f.offset)
	return fmt.Sprintf(`{"jobs": [{"memoryMap": [[%q, %q]], "stacks": [[%s]]}]}`, f.name, f.id, strings.Repeat(frame+",", n-1)+frame)
}

func (f profiledFrame) has(t *testing.T, server string, want ...string) {
	t.Helper()
	post(t, server+"/symbolicate/v5", f.request(1), http.StatusOK, want...)
}

func (f profiledFrame) hasSource(t *testing.T, server, file, want string) {
	t.Helper()
	post(t, server+"/source/v1", fmt.Sprintf(`{"debugName": %q, "debugId": %q, "moduleOffset": "%#x", "file": %q}`, f.name, f.id, f.offset, file), http.StatusOK, want)
}

func (n *node) indexes() []string {
	paths, _ := filepath.Glob(filepath.Join(n.dir, "indexes", "*", "*"))
	return paths
}

// TestProfiler expects that every node answers, also after a crash and without a leader, and that a purge deletes the indexes.
func TestProfiler(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, []string{"--replicas", "2"})
	f := newFixture(t, "profiler")
	linux := mustPush(t, c.nodes[0].url(), "linux", "--sources", f.path("good", "linux", "app"), f.path("good", "linux", "app.debug"))
	mustPush(t, c.nodes[0].url(), "windows", "--sources", f.path("good", "windows", "app.pdb"))
	elf := frameIn(t, f.path("good", "linux", "app.debug"), "crash_here", linux)
	pdb := profiledFrame{"APP.pdb", strings.ToLower(f.ids["PDB_GUID"]) + f.ids["PDB_AGE"], 0x1000}
	for _, n := range c.nodes {
		elf.has(t, n.url(), `"function":"crash_here"`, `linux/src/app.c","line":7`)
		elf.hasSource(t, n.url(), f.path("good", "linux", "src", "app.c"), "const char salt")
		pdb.has(t, n.url(), `"APP.pdb/`+pdb.id+`":true`, `"function":"crash_here"`, `"line":4`)
		pdb.hasSource(t, n.url(), f.path("good", "windows", "src", "app.c"), "volatile int result")
	}
	post(t, c.nodes[0].url()+"/symbolicate/v5", elf.request(1_000_000), http.StatusOK, `{"frame":999999,`)
	post(t, c.nodes[0].url()+"/symbolicate/v5", elf.request(1_000_001), http.StatusBadRequest, "more than 1000000 frames")

	alone := c.nodes[0]
	for _, n := range c.nodes {
		n.kill()
	}
	alone.start()
	elf.has(t, alone.url(), `"function":"crash_here"`)
	post(t, alone.url()+"/symbolicate/v5", profiledFrame{"none", strings.Repeat("1", 32) + "0", 1}.request(1), http.StatusServiceUnavailable, "module none/")
	if metrics := string(curl(t, alone.url()+"/metrics").body); !strings.Contains(metrics, `symkeep_indexes_total{result="built"} 0`) {
		t.Error("the node has built an index again after its restart")
	}
	c.nodes[1].start()
	c.nodes[2].start()
	c.waitHealthy(3)

	mustRun(t, 0, "", "package", "purge", "--yes", "--server", alone.url(), string(linux.Package))
	for _, n := range c.nodes {
		eventually(t, "only the index of the PDB stays on "+n.name, func() error {
			if paths := n.indexes(); len(paths) != 1 {
				return fmt.Errorf("indexes %q", paths)
			}
			return nil
		})
		elf.has(t, n.url(), elf.id+`":false`)
	}
}

// TestProfilerCompanions expects the names of inlined calls that are only in a dwz or dwp file.
func TestProfilerCompanions(t *testing.T) {
	t.Parallel()
	url, dir := newCluster(t, 1, nil).nodes[0].url(), diskDir(t)
	script := `cd "$1"
		echo 'extern volatile int v; static inline void shared_by_both(void) { v++; }' >shared.h
		for p in a b c; do
			echo "#include \"shared.h\"
				volatile int v; __attribute__((noinline)) void outer(void) { shared_by_both(); } int main(void) { outer(); return '$p'; }" >$p.c
		done
		gcc -g -O2 -Wl,--build-id -o a a.c && gcc -g -O2 -Wl,--build-id -o b b.c && "$2" -m common a b &&
		gcc -gdwarf-4 -gsplit-dwarf -O2 -c c.c && gcc -Wl,--build-id -o c c.o && "$3" -e c -o c.dwp`
	if r := command(t, "sh", "-c", script, "sh", dir, need(t, "dwz"), need(t, "llvm-dwp-19", "llvm-dwp")); r.code != 0 {
		t.Fatalf("compile: exit %d: %s", r.code, r.stderr)
	}
	const inlined = `"inlines":[{"function":"shared_by_both"`
	a := frameIn(t, filepath.Join(dir, "a"), "outer", mustPush(t, url, "a", "--allow", "ELF-ALTLINK", filepath.Join(dir, "a")))
	a.has(t, url, `"function":"outer"`, "are in a separate dwz file")
	mustPush(t, url, "common", filepath.Join(dir, "common"))
	a.has(t, url, `"function":"outer"`, inlined)
	c := frameIn(t, filepath.Join(dir, "c"), "outer", mustPush(t, url, "c", filepath.Join(dir, "c"), filepath.Join(dir, "c.dwp")))
	c.has(t, url, `"function":"outer"`, inlined)
}

// TestMissingDWP expects a warning until the dwp file is pushed. The program is not stripped, so two files have the skeletons.
func TestMissingDWP(t *testing.T) {
	t.Parallel()
	url, dir := newCluster(t, 1, nil).nodes[0].url(), diskDir(t)
	script := `cd "$1"
		echo 'volatile int v; static inline void inner(void) { v++; } int main(void) { inner(); }' >app.c
		gcc -gdwarf-4 -gsplit-dwarf -O2 -c app.c && gcc -Wl,--build-id -o app app.o &&
		objcopy --only-keep-debug app app.debug && "$2" -e app -o app.dwp`
	if r := command(t, "sh", "-c", script, "sh", dir, need(t, "llvm-dwp-19", "llvm-dwp")); r.code != 0 {
		t.Fatalf("compile: exit %d: %s", r.code, r.stderr)
	}
	app := filepath.Join(dir, "app")
	pushed := mustPush(t, url, "app", "--allow", "ELF-DWO", app+".debug")
	frame := frameIn(t, app+".debug", "main", pushed)
	frame.has(t, url, `"function":"main"`, "inlining info for app.debug is in .dwo files")

	mustPush(t, url, "app", app, app+".debug", app+".dwp")
	crash := fmt.Sprintf(`{"modules": [{"name": "app", "keys": [{"role": "debug", "q": "buildid/%[1]s/debuginfo"},
		{"role": "image", "q": "buildid/%[1]s/executable"}]}], "threads": [{"frames": [{"offset": "%#x"}]}]}`, pushed.Files[0].IDs[0].BuildID, frame.offset)
	if got := string(curl(t, url+"/api/v1/symbolicate", "--data-binary", crash).body); !strings.Contains(got, `"function":"inner"`) || strings.Contains(got, ".dwo") {
		t.Errorf("answer with the dwp file = %s, want the inlined call and no warning", got)
	}
}

// TestImageOfOtherBuild expects the names of the right image if two builds have the same timestamp and size, and that an image
// leads to its PDB.
func TestImageOfOtherBuild(t *testing.T) {
	t.Parallel()
	url, dir := newCluster(t, 1, nil).nodes[0].url(), diskDir(t)
	var keys [2][]string // of each image and its PDB
	for i, function := range []string{"first", "other"} {
		script := `mkdir "$1/$2" && cd "$1/$2" && echo "__declspec(dllexport) int $2(void) { return 1; }" >a.c &&
			"$3" --target=x86_64-pc-windows-msvc -g -gcodeview -c a.c -o a.obj &&
			"$4" /debug /dll /noentry /nodefaultlib /timestamp:1 /out:a.dll /pdbaltpath:a.pdb a.obj`
		if r := command(t, "sh", "-c", script, "sh", dir, function, need(t, "clang-19", "clang"), need(t, "lld-link-19", "lld-link")); r.code != 0 {
			t.Fatalf("compile: exit %d: %s", r.code, r.stderr)
		}
		ids := mustPush(t, url, function, "--allow", "GEN-NOLINES", filepath.Join(dir, function, "a.dll")).Files[0].IDs[0]
		keys[i] = []string{`{"role": "image", "q": "a.dll/` + ids.CodeID + `/a.dll"}`, `{"role": "debug", "q": "a.pdb/` + ids.DebugID + `/a.pdb"}`}
	}
	has := func(keys []string, want string) {
		t.Helper()
		crash := `{"modules": [{"name": "a.dll", "keys": [` + strings.Join(keys, ",") + `]}], "threads": [{"frames": [{"offset": "0x1000"}]}]}`
		post(t, url+"/api/v1/symbolicate", crash, http.StatusOK, want)
	}
	has(keys[0], `"function":"first"`)
	has(keys[1], `"function":"other"`)
	mustPush(t, url, "first", filepath.Join(dir, "first", "a.pdb"))
	has(keys[0][:1], `"line":1`)
}

// TestSourceOfOtherProduct expects the sources of the product that owns a program, even if another product has its oldest copy.
func TestSourceOfOtherProduct(t *testing.T) {
	t.Parallel()
	n, dir := newCluster(t, 1, nil).nodes[0], diskDir(t)
	source, program := filepath.Join(dir, "a.c"), filepath.Join(dir, "app")
	write := func(comment string) { os.WriteFile(source, []byte("int main(void) { return 0; } // "+comment), 0o644) }
	write("genuine")
	if r := command(t, need(t, "gcc"), "-g", "-Wl,--build-id", "-o", program, source); r.code != 0 {
		t.Fatalf("gcc: exit %d: %s", r.code, r.stderr)
	}
	first := mustPush(t, n.url(), "app", "--sources", program)
	token := strings.TrimSpace(mustRun(t, 0, "", "token", "create", "--data-dir", n.dir, "--role", "pusher", "--product", "other", "other").stdout)
	write("forged")
	mustPush(t, "http://_:"+token+"@"+n.http, "other", "--sources", program)
	write("genuine")
	mustRun(t, 0, "", "push", "--server", n.url(), "--product", "app", "--version", "next", "--sources", program)
	mustRun(t, 0, "", "package", "delete", "--yes", "--server", n.url(), string(first.Package))
	frameIn(t, program, "main", first).hasSource(t, n.url(), source, "genuine")
}

// TestIndexAfterVerdict expects that one node builds the index of a large file before any request.
func TestIndexAfterVerdict(t *testing.T) {
	t.Parallel()
	c, dir := newCluster(t, 3, nil), diskDir(t)
	makeSym(t, dir, "large", 9<<20)
	makeSym(t, dir, "small", 1<<10)
	mustPush(t, c.nodes[0].url(), "app", dir)
	eventually(t, "one node has an index", func() error {
		if paths := append(append(c.nodes[0].indexes(), c.nodes[1].indexes()...), c.nodes[2].indexes()...); len(paths) != 1 {
			return fmt.Errorf("indexes %q", paths)
		}
		return nil
	})
}

// symbolicatesMany sends a request of 2 MB through a proxy.
func symbolicatesMany(t *testing.T, url string) {
	t.Helper()
	post(t, url+"/symbolicate/v5", profiledFrame{"none", "", 1 << 60}.request(100_000), http.StatusOK, `{"frame":99999,`)
}

// TestFirefoxProfiler loads a profile without names into the command line version of the Firefox Profiler.
func TestFirefoxProfiler(t *testing.T) {
	t.Parallel()
	nodejs, program := need(t, "node"), needNPM(t, "@firefox-devtools/profiler-cli/dist/profiler-cli.js")
	url, f, dir := newCluster(t, 1, nil).nodes[0].url(), newFixture(t, "firefox"), t.TempDir()
	elf := frameIn(t, f.path("good", "linux", "app.debug"), "crash_here", mustPush(t, url, "app", f.path("good", "linux", "app.debug")))
	const base = 0x10000000
	profile := fmt.Sprintf(`{
		"meta": {"version": 24, "interval": 1, "startTime": 0, "processType": 0, "product": "app", "stackwalk": 1, "markerSchema": [],
			"categories": [{"name": "Other", "color": "grey", "subcategories": ["Other"]}]},
		"libs": [{"start": %d, "end": %d, "offset": 0, "arch": "x86_64", "name": "app", "path": "/app", "debugName": "app", "debugPath": "/app",
			"breakpadId": %q}],
		"pausedRanges": [], "processes": [],
		"threads": [{"name": "GeckoMain", "processType": "default", "pid": 1, "tid": 1, "registerTime": 0, "unregisterTime": null,
			"markers": {"schema": {"name": 0, "startTime": 1, "endTime": 2, "phase": 3, "category": 4, "data": 5}, "data": []},
			"samples": {"schema": {"stack": 0, "time": 1, "eventDelay": 2}, "data": [[0, 1, 0], [0, 2, 0]]},
			"stackTable": {"schema": {"prefix": 0, "frame": 1}, "data": [[null, 0]]},
			"frameTable": {"schema": {"location": 0, "relevantForJS": 1, "innerWindowID": 2, "implementation": 3, "optimizations": 4,
				"line": 5, "column": 6, "category": 7, "subcategory": 8}, "data": [[0, false, 0, null, null, null, null, 0, 0]]},
			"stringTable": ["%#x"]}]}`, base, 2*base, elf.id, base+elf.offset+4)
	path := filepath.Join(dir, "profile.json")
	os.WriteFile(path, []byte(profile), 0o600)
	cli := func(args ...string) run {
		return command(t, "env", append([]string{"HOME=" + dir, "PROFILER_CLI_SESSION_DIR=" + dir, nodejs, program}, args...)...)
	}
	defer cli("stop", "--all")
	// The command waits only 500 ms for its daemon, which then continues alone.
	if r := cli("load", path, "--symbol-server", url, "--session", "s"); r.code != 0 && !strings.Contains(r.stderr+r.stdout, "did not become ready") {
		t.Fatalf("profiler-cli load: exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
	eventually(t, "the samples have the name of the function", func() error {
		r := cli("thread", "samples", "--thread", "t-0", "--session", "s")
		if !strings.Contains(r.stdout, "crash_here") {
			return fmt.Errorf("exit %d\n%s%s", r.code, r.stdout, r.stderr)
		}
		t.Log(r.stdout)
		return nil
	})
}
