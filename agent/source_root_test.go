package agent_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/internal/testenv/tooltest"
)

func checkSources(t *testing.T, path string, roots ...agent.SourceRoot) *api.ResultSources {
	t.Helper()
	r, err := agent.Check(t.Context(), agent.Config{Paths: []string{path}, Sources: &agent.Sources{Roots: roots}}, &events{})
	if err != nil {
		t.Fatal(err)
	}
	return r.Sources
}

func TestSuggestedSourceRoot(t *testing.T) {
	for _, tt := range []struct {
		name, folder, file, text string
		from, to                 string // the suggestion, if there is one
	}{
		{"in the working directory", "/a/b", "work/tiny.c", tinyOne, "/a/b", "work"},
		{"the shortest prefix", "/a/b", "work/b/tiny.c", tinyOne, "/a", "work"},
		{"in a subdirectory", "/src", "work/my code/tiny.c", tinyOne, "/src", "work/my code"},
		{"beside the binary", "/src", "out/tiny.c", tinyOne, "/src", "out"},
		{"in a parent", "/src", "tiny.c", tinyOne, "/src", ""},
		{"relative", "./ab", "work/src/ab/tiny.c", tinyOne, ".", "work/src"},
		{"of Windows", `C:\s`, "work/tiny.c", tinyOne, `C:\s`, "work"},
		{"another file with that name", "/src", "work/tiny.c", "int unrelated;\n", "", ""},
		{"a place for credentials", "/src", "work/.ssh/tiny.c", tinyOne, "", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := tree(t, map[string]string{"out/tiny.so": library(t, tt.folder), "work/README": "", tt.file: tt.text})
			t.Chdir(filepath.Join(dir, "work"))
			root, want := agent.SourceRoot{From: tt.from, To: filepath.Join(dir, tt.to)}, ""
			if tt.from != "" {
				want = "--source-root " + render.CommandLine(root.From) + "=" + render.CommandLine(root.To)
			}
			if got := checkSources(t, "../out/tiny.so"); !got.NoneFound || got.SuggestedFlag != want {
				t.Errorf("sources = %+v, want none, and the suggestion %q", got, want)
			}
			if got := checkSources(t, "../out/tiny.so", root); want != "" && (got.NoneFound || got.Files != 1) {
				t.Errorf("with the suggested root, sources = %+v, want one file", got)
			}
		})
	}
}

// compile writes a source file and runs gcc in dir.
func compile(t *testing.T, dir, source, text string, flags ...string) {
	t.Helper()
	source = filepath.Join(dir, source)
	if err := os.MkdirAll(filepath.Dir(source), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(source, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(tooltest.Need(t, "gcc"), append([]string{"-g", "-shared", "-fPIC", "-Wl,--build-id", source}, flags...)...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("gcc: %v\n%s", err, out)
	}
}

func TestSystemHeadersAreNotTheSources(t *testing.T) {
	dir := t.TempDir()
	const text = "#include <stdlib.h>\nint f(const char *s) { return atoi(s); }\n"
	compile(t, dir, "src/main.c", text, "-O2", "-ffile-prefix-map="+dir+"=.", "-o", "lib.so")
	got := checkSources(t, filepath.Join(dir, "lib.so"))
	if got.Files == 0 {
		t.Skip("atoi is not inlined from a header here")
	}
	if !got.NoneFound || !strings.HasPrefix(got.SuggestedFlag, "--source-root .=") {
		t.Errorf("sources = %+v, want none of the build's own, and a root for relative paths", got)
	}
}

func TestBuildInSharedMemory(t *testing.T) {
	newDir := func() string {
		dir, err := os.MkdirTemp("/dev/shm", "symkeep-test-")
		if err != nil {
			t.Skip(err)
		}
		t.Cleanup(func() { os.RemoveAll(dir) })
		return dir
	}
	top, other := newDir(), newDir()
	project := filepath.Join(top, "project")
	text := "int own(void) { return 1; }\n"
	for i, secret := range []string{filepath.Join(other, "key.c"), filepath.Join(top, "key.c")} {
		if err := os.WriteFile(secret, []byte("#line 1\npassword\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		text += fmt.Sprintf("#line 1 %q\nint foreign%d(void) { return 2; }\n", secret, i)
	}
	if err := os.MkdirAll(filepath.Join(project, "build"), 0o755); err != nil {
		t.Fatal(err)
	}
	compile(t, project, "src/main.c", text, "-o", "build/lib.so")
	binary := filepath.Join(project, "build", "lib.so")
	copied := filepath.Join(t.TempDir(), "lib.so")
	if content, err := os.ReadFile(binary); err != nil || os.WriteFile(copied, content, 0o644) != nil {
		t.Fatal("cannot copy the binary:", err)
	}
	for _, tt := range []struct {
		name, workDir, path string
		roots               []agent.SourceRoot
		want                int
	}{
		{"from elsewhere", "/", binary, nil, 1},
		{"from the shared directory", "/dev/shm", binary, nil, 1},
		{"a copy, from the project", project, copied, nil, 1},
		{"a copy, with a root", "/", copied, []agent.SourceRoot{{From: project, To: project}}, 1},
		{"a copy, with the shared directory as root", "/dev/shm", copied, []agent.SourceRoot{{From: "/dev/shm", To: "/dev/shm"}}, 0},
	} {
		t.Chdir(tt.workDir)
		got := checkSources(t, tt.path, tt.roots...)
		if got.Files != tt.want || got.LeftOut != 3-tt.want || !strings.Contains(got.Reasons, "credentials") || got.SuggestedFlag != "" {
			t.Errorf("%s: sources = %+v, want %d, and the others skipped as credentials", tt.name, got, tt.want)
		}
	}
}
