package agent_test

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/files/container/containertest"
	"symkeep/node/nodetest/realnode"
)

// zipped packs files, in the order of their names.
func zipped(t *testing.T, files map[string]string) string {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, name := range sorted(files) {
		w, err := z.Create(name)
		if err == nil {
			_, err = io.WriteString(w, files[name])
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// tarball packs files into a tar.gz; a value starting with -> is a hard link.
func tarball(t *testing.T, files map[string]string) string {
	t.Helper()
	var b bytes.Buffer
	g := gzip.NewWriter(&b)
	w := tar.NewWriter(g)
	for _, name := range sorted(files) {
		h := &tar.Header{Name: name, Mode: 0o644}
		content := files[name]
		if target, ok := strings.CutPrefix(content, "->"); ok {
			h.Typeflag, h.Linkname, content = tar.TypeLink, target, ""
		}
		h.Size = int64(len(content))
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
		io.WriteString(w, content)
	}
	w.Close()
	g.Close()
	return b.String()
}

func sorted(files map[string]string) []string {
	var names []string
	for n := range files {
		names = append(names, n)
	}
	slices.Sort(names)
	return names
}

// checked runs Check and returns the status of every file by path, and the
// severities and codes of its findings.
func checked(t *testing.T, paths ...string) (api.Result, map[string]string) {
	t.Helper()
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	r, err := agent.Check(t.Context(), agent.Config{Paths: paths, Workers: 2}, &events{})
	if err != nil {
		t.Fatalf("Check(%v): %v", paths, err)
	}
	if left, _ := os.ReadDir(tmp); len(left) > 0 {
		t.Errorf("Check left %v behind", left)
	}
	all := map[string]string{}
	for _, f := range r.Files {
		text := string(f.Status)
		for _, x := range f.Findings {
			text += " " + string(x.Severity) + " " + x.Code
		}
		all[f.Path] = text
	}
	return r, all
}

func TestCheckLooksIntoArchives(t *testing.T) {
	a, b := string(sym("liba.so", 1, 0)), string(sym("libb.so", 2, 0))
	dir := tree(t, map[string]string{
		"out/app.zip":      zipped(t, map[string]string{"sym/liba.so.sym": a, "README.txt": "read me", "deep.tar.gz": tarball(t, map[string]string{"/.//libb.so.sym": b})}),
		"docs/manual.zip":  zipped(t, map[string]string{"index.txt": "nothing"}),
		"plain/c.sym":      string(sym("libc.so", 3, 0)),
		"plain/notes.docx": zipped(t, map[string]string{"word/document.xml": "<?xml version='1.0'?><w/>"}),
	})
	r, got := checked(t, dir)
	want := map[string]string{
		"out/app.zip/sym/liba.so.sym":         "checked",
		"out/app.zip/deep.tar.gz/libb.so.sym": "checked",
		"out/app.zip/README.txt":              "ignored info GEN-UNKNOWN",
		"docs/manual.zip":                     "ignored info GEN-CONTAINER",
		"docs/manual.zip/index.txt":           "ignored info GEN-UNKNOWN",
		"plain/c.sym":                         "checked",
		"plain/notes.docx":                    "ignored info GEN-CONTAINER",
		"plain/notes.docx/word/document.xml":  "ignored info GEN-HTML",
	}
	for path, text := range want {
		if got[path] != text {
			t.Errorf("%s: %q, want %q", path, got[path], text)
		}
	}
	if r.Verdict != catalog.Good || len(got) != len(want) {
		t.Errorf("Check = %s with %d files, want good with %d: %v", r.Verdict, len(got), len(want), got)
	}
}

// A symbol index gives its keys to the files beside it, in a folder and in an
// archive.
func TestCheckReadsIndexes(t *testing.T) {
	const key = "liba.so/sha1-0123456789abcdef0123456789abcdef01234567/liba.so"
	index, a := `[{"clientKey":"`+key+`","blobPath":"lib/a.sym"}]`, string(sym("liba.so", 1, 0))
	dir := tree(t, map[string]string{
		"folder/symbol_index.json": index, "folder/lib/a.sym": a,
		"b.nupkg": zipped(t, map[string]string{"symbol_index.json": index, "lib/a.sym": a}),
	})
	r, got := checked(t, dir)
	for _, path := range []string{"folder/symbol_index.json", "b.nupkg/symbol_index.json"} {
		if got[path] != "checked" {
			t.Errorf("%s: %q, want it checked without a finding", path, got[path])
		}
	}
	for _, f := range r.Files {
		if strings.HasSuffix(f.Path, "lib/a.sym") && !slices.Contains(f.Keys, key) {
			t.Errorf("%s has the keys %v, want %s among them", f.Path, f.Keys, key)
		}
	}
	if r.Verdict != catalog.Good {
		t.Errorf("Check = %s, want good: %v", r.Verdict, got)
	}
}

func TestCheckRefusesArchives(t *testing.T) {
	good := zipped(t, map[string]string{"liba.so.sym": string(sym("liba.so", 1, 0))})
	zeros := string(containertest.Swelling("a.sym", make([]byte, 1<<20), 80))
	for name, tt := range map[string]struct {
		content, file, code, text string
	}{
		"cut.zip":   {good[:len(good)-20], "cut.zip", "GEN-CONTAINER", "corrupt"},
		"bomb.zip":  {zeros, "bomb.zip", "GEN-CONTAINER", "the limit is 200"},
		"slip.zip":  {zipped(t, map[string]string{"../../a.sym": string(sym("a", 1, 0))}), "slip.zip/../../a.sym", "GEN-NAME", "only of dots"},
		"drive.zip": {zipped(t, map[string]string{`C:\a.sym`: string(sym("a", 1, 0))}), "drive.zip/C:/a.sym", "GEN-NAME", "colon"},
		"a.7z":      {"7z\xbc\xaf\x27\x1c" + strings.Repeat("\x00", 40), "a.7z", "GEN-CONTAINER", "may be incomplete"},
		"empty.pd_": {zipped(t, map[string]string{"README": "text"}), "empty.pd_", "GEN-CONTAINER", "no symbol file"},
		"app.pdb":   {good, "app.pdb", "GEN-CONTAINER", "an archive (zip)"},
		"cut.gz":    {"\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\x03\x01\x02", "cut.gz", "GEN-COMPRESSED", "corrupt"},
	} {
		path := filepath.Join(tree(t, map[string]string{name: tt.content}), name)
		r, _ := checked(t, path)
		if r.Verdict != catalog.Failed {
			t.Errorf("Check(%s) = %s, want failed", name, r.Verdict)
		}
		found := false
		for _, f := range r.Files {
			for _, x := range f.Findings {
				found = found || f.Path == tt.file && x.Code == tt.code && x.Severity == catalog.Error && strings.Contains(x.Message, tt.text)
			}
		}
		if !found {
			t.Errorf("Check(%s): no error %s about %q at %s in %+v", name, tt.code, tt.text, tt.file, r.Files)
		}
	}
}

// TestCheckIgnoresArchives names archives without a symbol file, as the shell does for *.zip.
func TestCheckIgnoresArchives(t *testing.T) {
	dir := tree(t, map[string]string{
		"a.zip": zipped(t, map[string]string{"a.sym": string(sym("a", 1, 0))}),
		"b.zip": zipped(t, map[string]string{"README": "text"}), "c.zip": zipped(t, nil),
	})
	r, got := checked(t, filepath.Join(dir, "a.zip"), filepath.Join(dir, "b.zip"), filepath.Join(dir, "c.zip"))
	want := map[string]string{"a.zip/a.sym": "checked", "b.zip": "ignored info GEN-CONTAINER", "b.zip/README": "ignored info GEN-UNKNOWN", "c.zip": "ignored info GEN-CONTAINER"}
	if r.Verdict != catalog.Good || !maps.Equal(got, want) {
		t.Errorf("Check = %s, %v, want good, %v", r.Verdict, got, want)
	}
	_, err := agent.Check(t.Context(), agent.Config{Paths: []string{filepath.Join(dir, "b.zip")}}, &events{})
	if !errors.Is(err, agent.ErrUsage) || !strings.Contains(err.Error(), "nothing to push") {
		t.Errorf("Check of an archive without a symbol file: error = %v, want one that says so", err)
	}
}

// A member is read more than once after the scan: hashed, sent, and sent again
// from where a connection broke.
func TestPushSendsMembers(t *testing.T) {
	c := newCluster(t, realnode.Shared(t), 1)
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	big := string(uniqueSym("libbig.so", twoParts))
	dir := tree(t, map[string]string{
		"app.snupkg": zipped(t, map[string]string{"lib/liba.so.sym": string(uniqueSym("liba.so", 0)), "app.nuspec": "<package/>", "lib/libbig.so.sym": big}),
	})
	var told events
	r, err := agent.Push(t.Context(), config(dir), c.servers(), &told)
	if err != nil || r.Verdict != catalog.Good {
		t.Fatalf("Push = %+v, %v, want good", r, err)
	}
	want := map[string]api.FileStatus{
		"app.snupkg/lib/liba.so.sym": api.FileUploaded, "app.snupkg/lib/libbig.so.sym": api.FileUploaded, "app.snupkg/app.nuspec": api.FileIgnored,
	}
	if got := statuses(r); !maps.Equal(got, want) {
		t.Errorf("statuses = %v, want %v", got, want)
	}
	if e := told.of(agent.EventUnpacked); len(e) != 1 || e[0].Files != 2 || e[0].Ignored != 1 || e[0].Path != "app.snupkg" {
		t.Errorf("events = %+v, want one that tells of app.snupkg, 2 files and 1 ignored", e)
	}
	if left, _ := os.ReadDir(tmp); len(left) > 0 {
		t.Errorf("Push left %v behind", left)
	}
}

// What was unpacked is removed when the push is interrupted, too.
func TestInterruptedPushRemovesMembers(t *testing.T) {
	c := newCluster(t, realnode.Shared(t), 1)
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	dir := tree(t, map[string]string{"app.zip": zipped(t, map[string]string{"liba.so.sym": string(uniqueSym("liba.so", 0))})})
	ctx, cancel := context.WithCancel(t.Context())
	sawFiles := false
	_, err := agent.Push(ctx, config(dir), c.servers(), reporterFunc(func(e agent.Event) {
		if e.Event == agent.EventOpened {
			left, _ := os.ReadDir(tmp)
			sawFiles = len(left) == 1
			cancel()
		}
	}))
	if !errors.As(err, new(*agent.Interrupted)) || !sawFiles {
		t.Errorf("Push = %v, unpacked files seen: %t; want an Interrupted after they were", err, sawFiles)
	}
	if left, _ := os.ReadDir(tmp); len(left) > 0 {
		t.Errorf("an interrupted Push left %v behind", left)
	}
}

type reporterFunc func(agent.Event)

// Report implements agent.Reporter.
func (f reporterFunc) Report(e agent.Event) { f(e) }

// An archive that cannot be opened fails the push before anything is sent.
func TestPushOfDamagedArchive(t *testing.T) {
	c := newCluster(t, realnode.Shared(t), 1)
	b := zipped(t, map[string]string{"liba.so.sym": string(uniqueSym("liba.so", 0))})
	dir := tree(t, map[string]string{"app.zip": b[:len(b)-10], "b.sym": string(uniqueSym("b", 0))})
	r, err := agent.Push(t.Context(), config(dir), c.servers(), &events{})
	if err != nil || r.Package != "" || r.Verdict != catalog.Failed {
		t.Errorf("Push = package %q, %s, %v; want no package and failed", r.Package, r.Verdict, err)
	}
}
