//go:build linux && amd64 && slow

package e2e

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/api"
)

// TestWrongVersion reads texts without ids with the build that has printed them, and with another one.
func TestWrongVersion(t *testing.T) {
	t.Parallel()
	url := newCluster(t, 1, nil).nodes[0].url()
	for product, flag := range map[string]string{"pie": "-pie", "fixed": "-no-pie", "asan": "-fsanitize=address"} {
		app := filepath.Join(t.TempDir(), "shop")
		for _, version := range []string{"1", "2"} {
			runTool(t, "gcc", flag, "-g", "-O2", "-Wl,--build-id", "-DVERSION="+version, "-o", app, "testdata/versions.c")
			if r := symkeep(t, "push", "--server", url, "--product", product, "--version", version, app); r.code != 0 {
				t.Fatal(r.stderr)
			}
			if version == "1" {
				writeProgram(t, app+".txt", []byte(command(t, "env", "ASAN_OPTIONS=symbolize=0", app).stderr))
			}
			r := symkeep(t, "symbolicate", "--server", url, "--product", product, "--version", version, "--json", app+".txt")
			var s api.Stacks
			if err := json.Unmarshal([]byte(r.stdout), &s); err != nil {
				t.Fatal(err, r.stderr)
			}
			wrong := version == "2"
			if s.Certain == wrong || strings.Contains(s.Build.Note, "may be wrong") != wrong {
				t.Errorf("%s %s: certain is %t, with the note %q:\n%s", product, version, s.Certain, s.Build.Note, r.stdout)
			}
			for _, f := range s.Threads[0].Frames {
				if f.Module == "shop" && f.Certain() == wrong {
					t.Errorf("%s %s: %s has the guess %q", product, version, f.Function, f.Guess)
				}
			}
		}
	}
}
