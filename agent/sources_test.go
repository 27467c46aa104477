package agent_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/node/nodetest/realnode"
)

// tinyLayout has the functions of tiny.c at the lines that the fixtures record. The texts below differ only after them.
const (
	tinyLayout = "\n\nint sum\n\n\n\n\n\n\nstatic int twice\nint entry\n"
	tinyOne    = tinyLayout + "one\n"
	tinyTwo    = tinyLayout + "two\n"
	tinyThree  = tinyLayout + "three\n"
)

// fixture is the content of an ELF file.
func fixture(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("..", "internal", "symfile", "elf", "testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// library is the content of a library whose debug information names the file tiny.c in a
// folder of four bytes.
func library(t *testing.T, folder string) string {
	t.Helper()
	lib, from := fixture(t, "tiny.so"), "/src\x00tiny.c"
	if !strings.Contains(lib, from) || len(folder) != 4 {
		t.Fatalf("no text %q in the fixture to write %q over", from, folder)
	}
	return strings.ReplaceAll(lib, from, folder+"\x00tiny.c")
}

// sourcesOf checks a library with sources and returns the files of source that go with
// it, and the event.
func sourcesOf(t *testing.T, lib string, roots ...agent.SourceRoot) ([]api.ResultFile, agent.Event) {
	t.Helper()
	e := &events{}
	cfg := agent.Config{Paths: []string{tree(t, map[string]string{"lib/tiny.so": lib})}, Sources: &agent.Sources{Roots: roots}}
	r, err := agent.Check(t.Context(), cfg, e)
	if err != nil || r.Verdict != catalog.Good {
		t.Fatalf("Check = %+v, %v, want good", r, err)
	}
	told := e.of(agent.EventSources)
	if len(told) != 1 {
		t.Fatalf("%d events about sources, want 1", len(told))
	}
	return slices.DeleteFunc(r.Files, func(f api.ResultFile) bool { return f.Kind != catalog.KindSource }), told[0]
}

func TestSources(t *testing.T) {
	dir := tree(t, map[string]string{
		"good/tiny.c": tinyOne, "empty/tiny.c": "", "binary/tiny.c": "a\x00b", ".git/tiny.c": "secret", "folder/tiny.c/x": "", "large/tiny.c": "",
		"linked/tiny.c": "->../.git/tiny.c", "foreign/tiny.c": "->/etc/passwd", "nothing/tiny.c": "->../nowhere",
		"l": "->good/in", "good/in/x": "", "tiny.c": "another file",
	})
	if err := os.Truncate(filepath.Join(dir, "large", "tiny.c"), 33<<20); err != nil {
		t.Fatal(err)
	}
	root := func(from, to string) agent.SourceRoot {
		return agent.SourceRoot{From: from, To: filepath.Join(dir, to)}
	}
	for _, tt := range []struct {
		name, folder string
		roots        []agent.SourceRoot
		want, why    string // the path in the package, or why it is not there
	}{
		{"root", "/src", []agent.SourceRoot{root("/src", "good")}, ".source/src/tiny.c", ""},
		{"longest root", "/a/b", []agent.SourceRoot{root("/a", "empty"), root("/a/b", "good")}, ".source/a/b/tiny.c", ""},
		{"root of all", "/src", []agent.SourceRoot{{From: "/", To: dir}, root("/src/", "good")}, ".source/src/tiny.c", ""},
		{"relative", "./ab", []agent.SourceRoot{root("./ab", "good")}, ".source/ab/tiny.c", ""},
		{"relative, without its dot", "./ab", []agent.SourceRoot{root("ab", "good")}, ".source/ab/tiny.c", ""},
		{"relative, as findings show it", "./ab", []agent.SourceRoot{root("/ab", "good")}, ".source/ab/tiny.c", ""},
		{"relative, below any", "good", []agent.SourceRoot{{From: ".", To: dir}}, ".source/good/tiny.c", ""},
		{"relative, behind a link", "l/..", []agent.SourceRoot{{From: ".", To: dir}}, ".source/tiny.c", ""},
		{"a file", "/src", []agent.SourceRoot{root("/src/tiny.c", "good/tiny.c")}, ".source/src/tiny.c", ""},
		{"of Windows", `C:\s`, []agent.SourceRoot{root(`C:\s`, "good")}, ".source/C%3A/s/tiny.c", ""},
		{"dots", "/a/.", []agent.SourceRoot{root("/a", "good")}, ".source/a/tiny.c", ""},
		{"doubled slash", "//ab", []agent.SourceRoot{root("/ab", "good"), root("/", "empty")}, ".source/ab/tiny.c", ""},
		{"no root", "/src", nil, "", `1 not found, such as "/src/tiny.c"`},
		{"relative without a root", "good", nil, "", "1 not found"},
		{"relative, below the root of all", "good", []agent.SourceRoot{{From: "/", To: dir}}, "", "1 not found"},
		{"root of a longer name", "/src", []agent.SourceRoot{root("/sr", "good")}, "", "1 not found"},
		{"empty", "/src", []agent.SourceRoot{root("/src", "empty")}, "", "1 unsuitable (empty, binary"},
		{"binary", "/src", []agent.SourceRoot{root("/src", "binary")}, "", "1 unsuitable (empty, binary"},
		{"large", "/src", []agent.SourceRoot{root("/src", "large")}, "", "1 over the limit"},
		{"not UTF-8", "/sr\xe9", []agent.SourceRoot{root("/sr\xe9", "good")}, "", "1 unsuitable (empty, binary"},
		{"control character", "/s\tc", []agent.SourceRoot{root("/s\tc", "good")}, "", `such as "/s\tc/tiny.c"`},
		{"folder", "/src", []agent.SourceRoot{root("/src", "folder")}, "", "1 unsuitable (empty, binary"},
		{"private", "/src", []agent.SourceRoot{root("/src", ".git")}, "", "may contain credentials"},
		{"linked to a private one", "/src", []agent.SourceRoot{root("/src", "linked")}, "", "may contain credentials"},
		{"linked to a system's", "/src", []agent.SourceRoot{root("/src", "foreign")}, "", "may contain credentials"},
		{"linked to nothing", "/src", []agent.SourceRoot{root("/src", "nothing")}, "", "1 not found"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			files, e := sourcesOf(t, library(t, tt.folder), tt.roots...)
			switch {
			case tt.want == "" && (len(files) > 0 || e.Files != 0 || e.Ignored != 1 || !strings.Contains(e.Message, tt.why)):
				t.Errorf("files %+v, event %+v, want none: %s", files, e, tt.why)
			case tt.want != "" && (len(files) != 1 || files[0].Path != tt.want || e.Files != 1 || e.Bytes != int64(len(tinyOne)) || e.Ignored != 0):
				t.Errorf("files %+v, event %+v, want %s", files, e, tt.want)
			}
		})
	}
}

// TestSourcesOfCommonFile has a library that dwz took the folder of its source out of.
// TestSourceRootCase ignores the letter case of FROM only if the debug information has a path of Windows.
func TestSourceRootCase(t *testing.T) {
	here := tree(t, map[string]string{"tiny.c": tinyOne})
	for _, tt := range []struct {
		folder, from string
		want         int
	}{{`C:\s`, `c:\S`, 1}, {`C:/s`, `c:\S\`, 1}, {`C:\s`, `c:\T`, 0}, {"/src", "/SRC", 0}} {
		if got, _ := sourcesOf(t, library(t, tt.folder), agent.SourceRoot{From: tt.from, To: here}); len(got) != tt.want {
			t.Errorf("sources in %s with the root %s = %d files, want %d", tt.folder, tt.from, len(got), tt.want)
		}
	}
}

func TestSourcesOfCommonFile(t *testing.T) {
	dir := tree(t, map[string]string{"tiny.c": tinyOne, "sup.so": fixture(t, "sup.so"), "sup.dwz": fixture(t, "sup.dwz")})
	r, err := agent.Check(t.Context(), agent.Config{Paths: []string{dir}, Sources: &agent.Sources{Roots: []agent.SourceRoot{{From: "/src", To: dir}}}}, &events{})
	if err != nil || !slices.ContainsFunc(r.Files, func(f api.ResultFile) bool { return f.Path == ".source/src/tiny.c" }) {
		t.Errorf("Check = %+v, %v, want the source file", r, err)
	}
}

func TestPushSources(t *testing.T) {
	c := newCluster(t, realnode.Start(t), 1)
	dir := tree(t, map[string]string{"tiny.c": tinyOne})
	cfg := config(tree(t, map[string]string{"tiny.so": library(t, "/src")}))
	cfg.Sources = &agent.Sources{Roots: []agent.SourceRoot{{From: "/src", To: dir}}}
	r, err := agent.Push(t.Context(), cfg, c.servers(), &events{})
	if err != nil || r.Verdict != catalog.Good || len(r.Files) != 2 {
		t.Fatalf("Push = %+v, %v, want two good files", r, err)
	}
	if f := r.Files[1]; f.Kind != catalog.KindSource || f.Path != ".source/src/tiny.c" || f.Status != api.FileUploaded || len(f.Findings) > 0 {
		t.Errorf("source file = %+v", f)
	}
	if !slices.Contains(r.Files[0].Quality, catalog.QualitySources) {
		t.Errorf("quality %v, want sources", r.Files[0].Quality)
	}
}

// TestNoSourceAtAll wants the gate to hold where a mistyped root finds nothing.
func TestNoSourceAtAll(t *testing.T) {
	c := newCluster(t, realnode.Start(t), 1)
	deny, wrong := catalog.Policy{Deny: []string{"GEN-NOSOURCE"}}, &agent.Sources{Roots: []agent.SourceRoot{{From: "/src", To: t.TempDir()}}}
	for _, tt := range []struct {
		name        string
		lib         string
		policy      catalog.Policy
		sources     *agent.Sources
		check, push string // findings of the package
		pushed      bool
	}{
		{"denied", library(t, "/src"), deny, wrong, "error GEN-NOSOURCE", "error GEN-NOSOURCE", false},
		{"not denied", library(t, "/src"), catalog.Policy{}, wrong, "info GEN-NOSOURCE", "", true},
		{"not wanted", library(t, "/src"), deny, nil, "", "", true},
		{"none named", fixture(t, "tiny.symtab"), deny, wrong, "", "", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			cfg := config(tree(t, map[string]string{"tiny.so": tt.lib}))
			cfg.Policy, cfg.Sources = tt.policy, tt.sources
			r, err := agent.Check(t.Context(), cfg, &events{})
			if got := strings.Join(codes(r.Findings), " "); err != nil || got != tt.check {
				t.Errorf("Check = %q, %v, want %q", got, err, tt.check)
			}
			r, err = agent.Push(t.Context(), cfg, c.servers(), &events{})
			if got := strings.Join(codes(r.Findings), " "); err != nil || got != tt.push || (r.Package != "") != tt.pushed || (r.Verdict == catalog.Good) != tt.pushed {
				t.Errorf("Push = %+v, %v, want %q and a good package: %t", r, err, tt.push, tt.pushed)
			}
		})
	}
}

func TestParseSourceRoot(t *testing.T) {
	for text, want := range map[string]agent.SourceRoot{
		"/a=/b": {From: "/a", To: "/b"}, "/a/=/b=c": {From: "/a", To: "/b=c"}, "/=b": {From: "/", To: "b"}, ".=b": {From: ".", To: "b"}, `C:\a\=b`: {From: `C:\a`, To: "b"},
	} {
		if got, err := agent.ParseSourceRoot(text); err != nil || got != want {
			t.Errorf("ParseSourceRoot(%q) = %+v, %v, want %+v", text, got, err, want)
		}
	}
	for _, bad := range []string{"", "/a", "=b", "/a="} {
		if _, err := agent.ParseSourceRoot(bad); !errors.Is(err, agent.ErrUsage) {
			t.Errorf("ParseSourceRoot(%q) = %v, want ErrUsage", bad, err)
		}
	}
}

func TestSourceRootIsSuggested(t *testing.T) {
	cfg := config(tree(t, map[string]string{"tiny.so": library(t, "/_/s")}))
	for suggested, roots := range map[bool][]agent.SourceRoot{true: nil, false: {{From: "/_", To: t.TempDir()}}} {
		cfg.Sources = &agent.Sources{Roots: roots}
		r, err := agent.Check(t.Context(), cfg, &events{})
		if err != nil || strings.Contains(r.Sources.Reasons, "--source-root /_=") != suggested {
			t.Errorf("with the roots %v: %+v, %v, want a suggestion: %t", roots, r.Sources, err, suggested)
		}
	}
}
