package find_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/symfile/symfiletest"
	"symkeep/ops"
)

// TestFindSubject types keys beside files and folders that have parts of them as names.
func TestFindSubject(t *testing.T) {
	t.Chdir(t.TempDir())
	const (
		pdb   = "app.pdb/3249D99D0C4049318610F4E4FB0B69361/app.pdb"
		held  = "held.pdb/3249D99D0C4049318610F4E4FB0B69361/held.pdb"
		build = "app/20261222/app"
		id    = "1a58ff734bb1f734df5c"
		named = "28a8360f45cbac19769c104847dbd6e5e80e4269"
	)
	exe := symfiletest.PE{Timestamp: findCode.Timestamp, SizeOfImage: findCode.ImageSize}.Bytes()
	const umlaut = "Größe.exe"
	for path, data := range map[string][]byte{umlaut: exe, "app.pdb": nil, "x.exe": exe, held: exe, build: exe, id + "/debuginfo": nil, named: []byte("notes")} {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	url, _ := answering(t, nil)
	for arg, want := range map[string]string{
		pdb:                               pdb,
		strings.ReplaceAll(pdb, "/", `\`): strings.ReplaceAll(pdb, "/", `\`),
		held:                              held,
		build:                             "app/5AB380779000/app",
		"app.pdb/5AB380779000/app.pdb":    "app.pdb/5AB380779000/app.pdb",
		id:                                id,
		"“" + id + "”\u200b":              id,
		"Build\u00a0ID:\u00a0" + id:       id,
		named:                             named,
		"x.exe":                           "x.exe/5AB380779000/x.exe",
		umlaut:                            "Größe.exe/5AB380779000/Größe.exe",
	} {
		code, out := runFind(t, arg, "--server", url)
		if n := strings.Count(out, "\n  next: "); n != 1 {
			t.Errorf("find %s asks for %d keys, want 1", arg, n)
		}
		if got, _, _ := strings.Cut(out, "\n"); code != ops.ExitFailure || got != want {
			t.Errorf("find %s asks for %q, exit status %d, want %q, 1", arg, got, code, want)
		}
	}
	t.Chdir("app")
	if _, out := runFind(t, "20261222", "--server", url); !strings.Contains(out, "of 1 file") {
		t.Errorf("find takes a folder with a date for an id: %s", out)
	}
	t.Chdir("..")
	for _, arg := range []string{"app.pdb/none/app.pdb", "none/none", strings.Repeat("long/", 1000)} {
		if code, _ := runFind(t, arg, "--server", url); code != ops.ExitUsage {
			t.Errorf("find %.30s: exit status %d, want %d", arg, code, ops.ExitUsage)
		}
	}
}
