package backup_test

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/ops"
	"symkeep/ops/backup"
)

// restorer restores nothing and says what it came to.
type restorer struct {
	ops.Offline
	result api.RestoreResult
}

func (r restorer) Restore(context.Context, api.RestoreRequest) (api.RestoreResult, error) {
	return r.result, nil
}

// TestRestoreIncomplete: files that are missing are told, and are a failure.
func TestRestoreIncomplete(t *testing.T) {
	for _, tt := range []struct {
		name     string
		servable int
		blobs    string
		code     int
		text     string // last line; empty: nothing is incomplete
	}{
		{"whole", 3, "--blobs=" + t.TempDir(), 0, ""},
		{"a package lacks files", 2, "--blobs=" + t.TempDir(), 1, "INCOMPLETE: files of 1 good package are missing"},
		{"catalog alone", 0, "--blobs=", 1, "INCOMPLETE: files of 3 good packages are missing: the directory blobs does not exist\nhint: restore again"},
	} {
		var out bytes.Buffer
		root := backup.Command(ops.Env{Stdout: &out, Stderr: io.Discard, Offline: restorer{result: api.RestoreResult{Packages: 3, Servable: tt.servable}}})
		root.SilenceErrors, root.SilenceUsage = true, true
		root.SetArgs([]string{"restore", "x.bak", "--data-dir", "x", tt.blobs})
		code := ops.ExitCode(root.ExecuteContext(t.Context()))
		if code != tt.code || strings.Contains(out.String(), "INCOMPLETE") != (tt.text != "") || !strings.Contains(out.String(), tt.text) {
			t.Errorf("%s: restore exits with %d, want %d and %q:\n%s", tt.name, code, tt.code, tt.text, out.String())
		}
	}
}

func TestRestorePrintsLostPackages(t *testing.T) {
	lost := []catalog.PackageName{{ID: "01J", Product: "shop", Version: "2.3"}}
	for want, result := range map[string]api.RestoreResult{
		"lost: package 01J, shop 2.3":    {Skipped: []string{"newer"}, LostPackages: lost},
		"UNKNOWN: newer cannot be read":  {Skipped: []string{"newer"}, UnknownContents: []string{"newer"}},
		"contain no additional packages": {Skipped: []string{"newer"}},
	} {
		var out bytes.Buffer
		root := backup.Command(ops.Env{Stdout: &out, Stderr: io.Discard, Offline: restorer{result: result}})
		root.SilenceErrors, root.SilenceUsage = true, true
		root.SetArgs([]string{"restore", "x.bak", "--data-dir", "x", "--blobs", t.TempDir()})
		code := ops.ExitCode(root.ExecuteContext(t.Context()))
		if code != 1 || !strings.Contains(out.String(), want) {
			t.Errorf("restore exits with %d, want 1 and %q:\n%s", code, want, out.String())
		}
	}
}
