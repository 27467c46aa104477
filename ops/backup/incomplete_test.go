package backup_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/ops"
	"symkeep/ops/backup"
)

func backupOutput(ctx context.Context, args ...string) (output string, exit int) {
	var out strings.Builder
	root := backup.Command(ops.Env{Stdout: &out, Stderr: io.Discard, Now: time.Now})
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	return out.String(), ops.ExitCode(err)
}

// TestSaveWithoutAllBlobs saves a backup whose blobs fail in different ways, with and without an earlier backup in the file.
func TestSaveWithoutAllBlobs(t *testing.T) {
	earlier, next := sampleBackup(t, 1), sampleBackup(t, 2)
	for _, tt := range []struct {
		name       string
		code       string // of the response for a blob; empty to interrupt the command
		hasEarlier bool
		wantFile   string
		wantOK     bool
	}{
		{"interrupted", "", true, earlier, false},
		{"interrupted first backup", "", false, "", false},
		{"not copied", api.CodeNotFound, true, earlier, false},
		{"not copied to the first backup", api.CodeNotFound, false, next, false},
		{"lost by the cluster", api.CodeLost, true, next, true},
	} {
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/api/v1/backup" {
				w.Header().Set("Content-Length", strconv.Itoa(len(next)))
				io.WriteString(w, next)
				return
			}
			if tt.code == "" && strings.Contains(r.URL.Path, "blob") {
				interrupt()
			}
			w.WriteHeader(map[string]int{"": 503, api.CodeNotFound: 404, api.CodeLost: 410}[tt.code])
			io.WriteString(w, `{"error":{"code":"`+tt.code+`","message":"no copy"}}`)
		}))
		defer s.Close()
		dir := t.TempDir()
		file := filepath.Join(dir, "x.bak")
		if tt.hasEarlier {
			must(t, os.WriteFile(file, []byte(earlier), 0o644))
		}
		said, exit := backupOutput(ctx, "save", file, "--blobs", filepath.Join(dir, "blobs"), "--server", s.URL)
		if got, _ := os.ReadFile(file); string(got) != tt.wantFile || (exit == 0) != tt.wantOK {
			t.Errorf("%s: exit status %d, earlier file: %t, new file: %t, output %q", tt.name, exit, string(got) == earlier, string(got) == next, said)
		}
		if left, _ := filepath.Glob(file + ".*"); len(left) > 0 {
			t.Errorf("%s: the save has left %q", tt.name, left)
		}
		if list, _ := backupOutput(t.Context(), "list", dir); strings.Contains(list, "incomplete: ") != (tt.wantFile == next) {
			t.Errorf("%s: list = %q", tt.name, list)
		}
		if tt.wantFile != next {
			continue
		}
		must(t, os.WriteFile(file+".0123456789abcdef.tmp", []byte(earlier), 0o644)) // from a save that was killed
		if said, exit := backupOutput(t.Context(), "prune", file, "--blobs", filepath.Join(dir, "blobs"), "--yes"); exit != 0 {
			t.Errorf("%s: prune = %q, exit status %d", tt.name, said, exit)
		}
	}
}
