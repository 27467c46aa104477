package agent_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/tooltest"
)

// takenSources returns the paths of the source files that a check takes, and its summary.
func takenSources(t *testing.T, paths ...string) (taken []string, _ *api.ResultSources) {
	t.Helper()
	r, err := agent.Check(t.Context(), agent.Config{Paths: paths, Sources: &agent.Sources{}}, &events{})
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range r.Files {
		if f.Kind == catalog.KindSource {
			taken = append(taken, strings.TrimPrefix(f.Path, ".source/"))
		}
	}
	slices.Sort(taken)
	return taken, r.Sources
}

func runIn(t *testing.T, dir, tool string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), tooltest.Need(t, tool), args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", tool, err, out)
	}
}

func TestRelativeSources(t *testing.T) {
	const (
		header = "struct config { int size; };\n"
		code   = "#include \"config.h\"\nint shop(struct config *c) { return c->size; }\n"
		other  = "#include \"config.h\"\nint blob(struct config *c) { return c->size; }\n"
	)
	build := func(t *testing.T, dir, unit, output string) {
		runIn(t, dir, "gcc", "-g", "-shared", "-nostdlib", "-Wl,--build-id", "-ffile-prefix-map="+dir+"=.", unit, "-o", output)
	}
	team := tree(t, map[string]string{".git/HEAD": "", "out/README": "", "src/config.h": header, "src/shop.c": code})
	build(t, team, "src/shop.c", "out/shop.so")
	build(t, filepath.Join(team, "out"), "../src/shop.c", "parent.so")
	runIn(t, team, "tar", "cf", "out/shop.tar", "out/shop.so")
	vendor := tree(t, map[string]string{"src/config.h": header, "src/blob.c": other, "src/shop.c": other})
	build(t, vendor, "src/blob.c", filepath.Join(team, "out/blob.so"))
	build(t, vendor, "src/shop.c", filepath.Join(team, "out/namesake.so"))

	const both = "src/config.h src/shop.c"
	for _, tt := range []struct{ name, workDir, pushed, want string }{
		{"in the working directory", ".", "shop.so", both},
		{"in the root of the checkout", "out", "shop.so", both},
		{"built in a subdirectory", "out", "parent.so", both},
		{"a vendor's header", ".", "blob.so", ""},
		{"a vendor's unit with the same path", ".", "namesake.so", ""},
		{"a header that the vendor has too", ".", "shop.so blob.so", "src/shop.c"},
		{"in an archive", ".", "shop.tar", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Chdir(filepath.Join(team, tt.workDir))
			var paths []string
			for name := range strings.FieldsSeq(tt.pushed) {
				paths = append(paths, filepath.Join(team, "out", name))
			}
			if got, summary := takenSources(t, paths...); strings.Join(got, " ") != tt.want || summary.NoneFound != (tt.want == "") {
				t.Errorf("sources = %q, %+v, want %q", got, summary, tt.want)
			}
		})
	}

	t.Chdir(team)
	if err := os.WriteFile("src/shop.c", []byte("\n\n"+code), 0o644); err != nil {
		t.Fatal(err)
	}
	if got, summary := takenSources(t, "out/shop.so"); got != nil || summary.Report.Skipped == "" {
		t.Errorf("after an edit, sources = %q, %+v, want none, and a warning", got, summary)
	}
}
