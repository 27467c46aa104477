//go:build linux

package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
)

func parserFixture(t *testing.T, format, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("../internal/symfile", format, "testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func directoryWith(t *testing.T, files map[string][]byte) string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// mustPrint is mustRun for a text on standard output.
func mustPrint(t *testing.T, code int, text string, args ...string) run {
	t.Helper()
	r := mustRun(t, code, "", args...)
	if !strings.Contains(r.stdout, text) {
		t.Errorf("symkeep %q printed:\n%s\nwant %q", args, r.stdout, text)
	}
	return r
}

func TestPushBuildDirectory(t *testing.T) {
	t.Parallel()
	const library, invalid = "_deps/audio-src/bin/audio.dll", "_deps/audio-src/test/invalid.node"
	app := parserFixture(t, "elf", "tiny.so")
	dir := directoryWith(t, map[string][]byte{
		"app":      app,
		"copy/app": app,
		library:    symfiletest.PE{Timestamp: 7}.Bytes(),
		invalid:    []byte("not a binary\n"),

		"_deps/audio-src/test/empty.pdb":     nil,
		"_deps/audio-src/test/truncated.so":  app[:1000],
		"_deps/audio-src/test/truncated.zip": append([]byte("PK\x03\x04"), app[:100]...),
	})
	if err := os.Symlink("missing", filepath.Join(dir, "_deps/audio-src/test/dangling.pdb")); err != nil {
		t.Fatal(err)
	}
	server := newCluster(t, 1, nil).nodes[0].url()
	pushAs := func(version string, code int, says string, args ...string) run {
		t.Helper()
		return mustPrint(t, code, says, append([]string{"push", "--server", server, "--product", "app", "--version", version, "--require", "lines"}, args...)...)
	}

	pushAs("1", 0, "ignored  4 files", dir)
	pushAs("1", 0, "0 errors, 0 warnings in 3 files", dir)
	mustPrint(t, 0, "0 errors, 0 warnings in 3 files", "check", "--require", "lines", dir)
	mustPrint(t, 0, "", "release", "check", "--server", server, "app", "1")
	mustPrint(t, 3, "audio.dll", "release", "check", "--server", server, "app", "1", filepath.Join(dir, library))
	for _, f := range lastResult(t, pushAs("1", 0, "", "--json", dir)).Files {
		if f.Path == library && len(f.Keys) == 0 || f.Path == invalid && f.Status != api.FileIgnored {
			t.Errorf("%s has the status %s and the keys %q, want only valid files to be stored", f.Path, f.Status, f.Keys)
		}
	}

	pushAs("2", 3, "GEN-DUP", "--deny", "GEN-DUP", dir)
	for name, code := range map[string]string{library: "GEN-NOLINES", invalid: "GEN-UNKNOWN"} {
		pushAs("2", 3, code, filepath.Join(dir, "app"), filepath.Join(dir, name))
		pushAs("2", 3, code, dir, filepath.Join(dir, name))
	}
}

func TestSystemProductNeedsNoLines(t *testing.T) {
	t.Parallel()
	dir := directoryWith(t, map[string][]byte{
		"libc.so.6": parserFixture(t, "elf", "tiny.stripped"),
		"ntdll.dll": symfiletest.PE{Timestamp: 7, Records: []symfiletest.CodeView{{GUID: symid.GUID{1}, Age: 1, Path: "ntdll.pdb"}}}.Bytes(),
	})
	server := newCluster(t, 1, nil).nodes[0].url()
	pushAs := func(product string, code int, says string, flags ...string) {
		t.Helper()
		mustPrint(t, code, says, append([]string{"push", "--server", server, "--product", product, "--version", "1", dir}, flags...)...)
	}
	pushAs("system", 0, "0 errors, 0 warnings")
	mustPrint(t, 0, "", "cluster", "policy", "set", "--server", server, "--deny", "GEN-NOLINES,PE-PDB-MISSING")
	pushAs("system", 0, "0 errors, 0 warnings")
	pushAs("system", 0, "0 errors, 0 warnings", "--fail-fast")
	pushAs("system", 3, "GEN-NOLINES", "--require", "lines")
	pushAs("app", 3, "GEN-NOLINES")
}

func TestToolchainSourcesAreNotMissing(t *testing.T) {
	t.Parallel()
	own := parserFixture(t, "elf", "tiny.so")
	glibc := bytes.ReplaceAll(own, []byte("/src"), []byte("csu/"))
	glibc = bytes.ReplaceAll(glibc, []byte("tiny.c"), []byte("init.c"))
	for want, library := range [][]byte{glibc, own} {
		dir := directoryWith(t, map[string][]byte{"tiny.so": library})
		got := lastResult(t, symkeep(t, "check", "--json", "--sources", dir)).Sources
		if got.LeftOut != want {
			t.Errorf("%d sources are missing (%s), want %d", got.LeftOut, got.Reasons, want)
		}
	}
}

// The launcher App.exe has the same base name as App.pdb, which belongs to the assembly App.dll.
func TestPushWindowsDotnetLauncher(t *testing.T) {
	t.Parallel()
	launcher := symfiletest.CodeView{GUID: symid.GUID{1}, Age: 1, Path: "apphost.pdb"}
	assembly := symfiletest.CodeView{GUID: symid.GUID{2}, Age: 1, Path: "App.pdb", Portable: true, Stamp: 7}
	dir := directoryWith(t, map[string][]byte{
		"App.exe": symfiletest.PE{Timestamp: 1, Records: []symfiletest.CodeView{launcher}}.Bytes(),
		"App.dll": symfiletest.PE{Timestamp: 2, Records: []symfiletest.CodeView{assembly}}.Bytes(),
		"App.pdb": symfiletest.PortablePDB{GUID: assembly.GUID, Stamp: 7, Methods: 1, SourceLink: true}.Bytes(),
	})
	server := newCluster(t, 1, nil).nodes[0].url()
	mustPrint(t, 0, "0 errors, 0 warnings", "push", "--server", server, "--product", "app", "--version", "1", "--require", "lines", dir)

	const note = "launchers"
	mustPrint(t, 0, note, "release", "check", "--server", server, "app", "1")
	mustPrint(t, 0, note, "release", "check", "--server", server, "app", "1", filepath.Join(dir, "App.exe"), filepath.Join(dir, "App.dll"))
}
