package extract_test

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/files/container"
	"symkeep/internal/files/extract"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/validate"
)

const sym = "MODULE Linux x86_64 0123456789ABCDEF0123456789ABCDEF0 app\nFUNC 1000 10 0 main\n"

func inputOf(archive, path string) extract.Input {
	return extract.Input{ReaderAt: strings.NewReader(archive), Size: int64(len(archive)), Path: path}
}

// zipOf packs pairs of name and content.
func zipOf(t *testing.T, pairs ...string) string {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for i := 0; i < len(pairs); i += 2 {
		w, err := z.Create(pairs[i])
		if err == nil {
			_, err = io.WriteString(w, pairs[i+1])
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

type member struct{ name, link, body string }

func tarOf(t *testing.T, members []member) string {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, m := range members {
		h := &tar.Header{Name: m.name, Size: int64(len(m.body)), Mode: 0o644}
		if m.link != "" {
			h.Typeflag, h.Linkname = tar.TypeLink, m.link
		}
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
		io.WriteString(w, m.body)
	}
	w.Close()
	return b.String()
}

func gzipOf(s string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	io.WriteString(w, s)
	w.Close()
	return b.String()
}

// expand expands b in a Dir that the test's end closes.
func expand(t *testing.T, b, path string) ([]extract.File, string, error) {
	t.Helper()
	parent := t.TempDir()
	dir := extract.New(parent, nil)
	t.Cleanup(func() {
		dir.Close()
		if left, _ := os.ReadDir(parent); len(left) > 0 {
			t.Errorf("Close left %v behind", left)
		}
	})
	files, err := dir.Expand(t.Context(), inputOf(b, path), nil)
	return files, parent, err
}

func TestExpand(t *testing.T) {
	inner := zipOf(t, "lib/b.sym", sym+"PUBLIC 1 0 b\n", "note.md", "# note")
	b := zipOf(t, "bin/a.sym", sym, "README", "read me", "inner.zip", inner, "./inner.zip", inner, "man/a.1.gz", gzipOf(".TH A"), "c.sym.gz", gzipOf(sym+"PUBLIC 1 0 c\n"),
		"bad.zip", inner[:len(inner)/2], "./bin//a.sym", sym+"PUBLIC 2 0 later\n")
	files, _, err := expand(t, b, "out/app.zip")
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{ // what becomes of each
		"out/app.zip/bin/a.sym": "kept", "out/app.zip/README": "ignored", "out/app.zip/inner.zip/lib/b.sym": "kept", "out/app.zip/inner.zip/note.md": "ignored",
		"out/app.zip/man/a.1.gz": "ignored", "out/app.zip/man/a.1.gz/a.1": "ignored", "out/app.zip/c.sym.gz/c.sym": "kept", "out/app.zip/bad.zip": "damaged",
	}
	for _, f := range files {
		got := "kept"
		switch {
		case f.Ignored:
			got = "ignored"
		case container.Faulty(f.Archive):
			got = "damaged"
		}
		if want[f.Path] != got {
			t.Errorf("%s is %s, want %q", f.Path, got, want[f.Path])
		}
		delete(want, f.Path)
		if f.Ignored {
			if len(f.Findings) == 0 || f.Findings[0].Severity != catalog.Info || f.Local != "" {
				t.Errorf("%s: findings %v and copy %q, want an info that says why and no copy", f.Path, f.Findings, f.Local)
			}
			continue
		}
		content, err := os.ReadFile(f.Local)
		if err != nil || int64(len(content)) != f.Size {
			t.Errorf("%s: copy of %d bytes, %v; want %d", f.Path, len(content), err, f.Size)
		}
		if f.Path == "out/app.zip/bin/a.sym" && !strings.Contains(string(content), "later") {
			t.Errorf("%s: the first of two members with this path was kept, want the later one", f.Path)
		}
	}
	for path := range want {
		t.Errorf("%s is not among the members", path)
	}
}

// TestLinks makes files of hard links whose names are part of their keys. They keep the
// bytes when a later member takes the place of the one they name.
func TestLinks(t *testing.T) {
	image, later := string(symfiletest.PE{Timestamp: 1}.Bytes()), string(symfiletest.PE{Timestamp: 2}.Bytes())
	files, _, err := expand(t, tarOf(t, []member{
		{"bin/a.dll", "", image}, {"b.dll", "./bin/a.dll", ""}, {"c.dll", "b.dll", ""}, {"bin/a.dll", "", later}, {"c.dll", "", later},
		{"a.sym", "", sym}, {"b.sym", "a.sym", ""}, {"README", "", "read me"}, {"NEWS", "README", ""}, {"lost.dll", "none.dll", ""}, {"root.dll", "/", ""},
	}), "a.tar")
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"a.tar/bin/a.dll": later, "a.tar/b.dll": image, "a.tar/c.dll": later, "a.tar/a.sym": sym, "a.tar/README": ""}
	for _, f := range files {
		content, _ := os.ReadFile(f.Local)
		if body, ok := want[f.Path]; !ok || string(content) != body {
			t.Errorf("%s has %d bytes, which it should not", f.Path, len(content))
		}
		if path.Ext(f.Path) == ".dll" && f.Identity.Keys[0].Key.Name != path.Base(f.Path) {
			t.Errorf("%s has the key %v", f.Path, f.Identity.Keys[0].Key)
		}
		delete(want, f.Path)
	}
	if len(want) > 0 {
		t.Errorf("%d members are missing", len(want))
	}
}

// TestSkip leaves out what is below x, and keeps its bytes only for names elsewhere.
func TestSkip(t *testing.T) {
	dll, zip, bare := string(symfiletest.PE{Timestamp: 1}.Bytes()), zipOf(t, "b.sym", sym), "\x7fELF\x02\x01\x01"+strings.Repeat("\x00", 57)
	for _, tt := range []struct {
		members []member
		want    string // paths
		kept    int    // files on the disk
	}{
		{[]member{{"x/a.sym", "", sym}, {"x/b.zip", "", zip[:50]}, {"x/README", "", "read me"}, {"x/a.sym", "", sym}}, "", 0},
		{[]member{{"x/a.sym", "", sym}, {"a.sym", "x/a.sym", ""}, {"b.sym", "x/a.sym", ""}}, "a.sym", 1},
		{[]member{{"x/a.sym", "", sym}, {"x/b.sym", "x/a.sym", ""}, {"c.sym", "x/b.sym", ""}, {"x/a.sym", "", sym}}, "c.sym", 1},
		{[]member{{"a.sym", "", sym}, {"x/a.sym", "a.sym", ""}, {"b.sym", "x/a.sym", ""}}, "a.sym", 1},
		{[]member{{"x/a.dll", "", dll}, {"a.dll", "x/a.dll", ""}, {"b.dll", "x/a.dll", ""}}, "a.dll b.dll", 1},
		{[]member{{"x/a", "", bare}, {"x/b", "x/a", ""}, {"a", "x/a", ""}, {"b", "x/a", ""}}, "a", 1}, // has no key
		{[]member{{"x/a.zip", "", zip}, {"a.zip", "x/a.zip", ""}, {"b.zip", "x/a.zip", ""}}, "a.zip/b.sym", 2},
	} {
		parent := t.TempDir()
		dir := extract.New(parent, nil)
		defer dir.Close()
		b, asked := tarOf(t, tt.members), map[string]bool{}
		files, err := dir.Expand(t.Context(), inputOf(b, "a.tar"), func(path string) bool {
			if asked[path] {
				t.Errorf("%v: asked twice about %s", tt.members, path)
			}
			asked[path] = true
			return strings.HasPrefix(path, "a.tar/x/")
		})
		var got []string
		for _, f := range files {
			got = append(got, strings.TrimPrefix(f.Path, "a.tar/"))
			if fi, err := os.Stat(f.Local); err != nil || fi.Size() != f.Size {
				t.Errorf("%s: %v, want a copy of %d bytes", f.Path, err, f.Size)
			}
		}
		kept, _ := filepath.Glob(filepath.Join(parent, "*", "[0-9]*"))
		if err != nil || strings.Join(got, " ") != tt.want || len(kept) != tt.kept {
			t.Errorf("Expand(%.100q) = %q, %v, with %d files on the disk; want %q and %d", tt.members, got, err, len(kept), tt.want, tt.kept)
		}
	}
}

// Nothing that an archive calls its members leads out of the directory.
func TestNamesStayInside(t *testing.T) {
	files, parent, err := expand(t, zipOf(t, "../../up.sym", sym, "/abs.sym", sym, `c:\win.sym`, sym), "a.zip")
	if err != nil || len(files) != 3 {
		t.Fatalf("Expand = %d files, %v", len(files), err)
	}
	for i, f := range files {
		if want := []string{"a.zip/../../up.sym", "a.zip/abs.sym", "a.zip/c:/win.sym"}[i]; f.Path != want {
			t.Errorf("member %d has the path %q, want %q", i, f.Path, want)
		}
		if rel, err := filepath.Rel(parent, f.Local); err != nil || strings.HasPrefix(rel, "..") {
			t.Errorf("%s was written to %s, outside of %s", f.Path, f.Local, parent)
		}
	}
}

// TestRoom promises space once for many small files.
func TestRoom(t *testing.T) {
	var pairs []string
	for i := range 100 {
		pairs = append(pairs, fmt.Sprintf("%d.sym", i), sym)
	}
	b := zipOf(t, pairs...)
	promised, most := int64(0), int64(0)
	dir := extract.New(t.TempDir(), func(n int64) (func(), error) {
		promised += n
		most = max(most, promised)
		return func() { promised -= n }, nil
	})
	if _, err := dir.Expand(t.Context(), inputOf(b, "a.zip"), nil); err != nil {
		t.Fatal(err)
	}
	if err := dir.Close(); err != nil || promised != 0 || most == 0 || most > 64<<20 {
		t.Errorf("Close = %v with %d bytes promised still, at most it was %d; want 0 and up to 64 MiB", err, promised, most)
	}
}

// TestStale removes what a killed process left, and nothing that is in use.
func TestStale(t *testing.T) {
	parent := t.TempDir()
	begin := func() (*extract.Dir, string) {
		d := extract.New(parent, nil)
		path, _, err := d.Keep(strings.NewReader("x"))
		if err != nil {
			t.Fatal(err)
		}
		return d, filepath.Dir(path)
	}
	long := time.Now().Add(-2 * time.Hour)
	age := func(dir string) {
		if err := os.Chtimes(filepath.Join(dir, "lock"), long, long); err != nil {
			t.Fatal(err)
		}
	}
	used, usedPath := begin()
	defer used.Close()
	age(usedPath)
	stale, fresh, other := filepath.Join(parent, "symkeep-1"), filepath.Join(parent, "symkeep-2"), filepath.Join(parent, "symkeep-data")
	for _, dir := range []string{stale, fresh, other} {
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "lock"), nil, 0o600); dir != other && err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Remove(filepath.Join(other, "lock")); err != nil {
		t.Fatal(err)
	}
	age(stale)
	next, _ := begin()
	defer next.Close()
	for dir, want := range map[string]bool{usedPath: true, stale: false, fresh: true, other: true} {
		if _, err := os.Stat(dir); (err == nil) != want {
			t.Errorf("%s: %v, want it there: %t", dir, err, want)
		}
	}
}

// TestLongNames refuses an archive whose names would fill the memory.
func TestLongNames(t *testing.T) {
	long := strings.Repeat("x", 60_000)
	b := zipOf(t, "a.sym", sym, long+"1", "", long+"2", "")
	for _, tt := range []struct {
		names int64
		want  bool
	}{{200_000, true}, {100_000, false}} {
		dir := extract.New(t.TempDir(), nil)
		limits := container.DefaultLimits()
		limits.Names = tt.names
		extract.SetLimits(dir, limits)
		_, err := dir.Expand(t.Context(), inputOf(b, "a.zip"), nil)
		var over *container.LimitError
		if refused := errors.As(err, &over); refused == tt.want || !refused && err != nil {
			t.Errorf("Expand with names of 120 kB, of which %d are accepted = %v", tt.names, err)
		}
		dir.Close()
	}
}

func TestExpandErrors(t *testing.T) {
	good := zipOf(t, "a.sym", sym)
	if _, _, err := expand(t, good[:len(good)-30], "a.zip"); !container.Faulty(err) {
		t.Errorf("Expand of a cut zip = %v, want an error of the container", err)
	}
	files, _, err := expand(t, zipOf(t, "README", "text", "b.txt", "more"), "a.zip")
	if !errors.Is(err, validate.ErrNoSymbols) || len(files) != 2 {
		t.Errorf("Expand without a symbol file = %d files, %v; want 2 and ErrNoSymbols", len(files), err)
	}
	if files, _, err := expand(t, zipOf(t), "a.zip"); !errors.Is(err, validate.ErrNoSymbols) || len(files) != 0 {
		t.Errorf("Expand of an empty zip = %d files, %v; want ErrNoSymbols", len(files), err)
	}
	full := errors.New("no room")
	dir := extract.New(t.TempDir(), func(int64) (func(), error) { return nil, full })
	defer dir.Close()
	if _, err := dir.Expand(t.Context(), inputOf(good, "a.zip"), nil); !errors.Is(err, full) || container.Faulty(err) {
		t.Errorf("Expand without room = %v, want the error of the room", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := extract.New(t.TempDir(), nil).Expand(ctx, inputOf(good, "a.zip"), nil); !errors.Is(err, context.Canceled) {
		t.Errorf("Expand with a cancelled context = %v", err)
	}
}
