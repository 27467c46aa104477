package ops_test

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/ops"
)

// TestDeleteSaysWhatIsLost expects that delete and purge name the packages that lose a file, and that purge asks on a terminal.
func TestDeleteSaysWhatIsLost(t *testing.T) {
	const id, loss = "01JD3Z8QGQ4T6V2W8XN5RAYE7B", "app 1.0, loses app.debug"
	var changed atomic.Bool
	url := respondWith(t, func(r *http.Request) any {
		if strings.HasSuffix(r.URL.Path, "/plan") {
			return api.PackagesPlan{Packages: []catalog.PackageID{id}, Harmed: 1,
				Losses: []api.Loss{{Package: "01JD3Z8QGQ4T6V2W8XN5RAYE7C", Product: "app", Version: "1.0", File: "app.debug", From: id}}}
		}
		if r.Method == http.MethodPost {
			changed.Store(true)
		}
		return api.PackageStatus{}
	})
	for _, tt := range []struct {
		args     string
		terminal io.Reader
		says     string
		changes  bool
	}{
		{"delete " + id, strings.NewReader(""), loss, true},
		{"purge " + id, nil, loss, true},
		{"purge " + id, strings.NewReader("\n"), "[y/N]", false},
		{"purge " + id, strings.NewReader("Yes\r\n"), loss, true},
		{"purge --yes " + id, strings.NewReader(""), loss, true},
		{"purge --product app", nil, loss, false},
		{"purge --product app", strings.NewReader("y\n"), "[y/N]", true},
	} {
		var stderr bytes.Buffer
		changed.Store(false)
		root := newRoot(ops.Env{Stdout: io.Discard, Stderr: &stderr, Terminal: tt.terminal, Now: time.Now})
		root.SetArgs(strings.Fields("package " + tt.args + " --server " + url))
		err := root.ExecuteContext(t.Context())
		if changed.Load() != tt.changes || (err == nil) != tt.changes || !strings.Contains(stderr.String(), tt.says) {
			t.Errorf("%s = %v, changed: %t\n%s\nwant a change: %t, and %q", tt.args, err, changed.Load(), &stderr, tt.changes, tt.says)
		}
	}
}

// TestSkippedPurgeStatus expects a failure only from purges whose user believes that every match is erased.
func TestSkippedPurgeStatus(t *testing.T) {
	kept := catalog.Package{ID: "01JD3Z8QGQ4T6V2W8XN5RAYE7B", Product: "app", Version: "1.0", State: catalog.StateGood, Pin: "kept because game 1.0 ships it"}
	url := respondWith(t, func(r *http.Request) any {
		if r.Method == http.MethodGet {
			return api.PackagesPage{Packages: []catalog.Package{kept}}
		}
		return api.PackagesPlan{Pinned: 1, Kept: []catalog.Package{kept}}
	})
	for args, want := range map[string]int{
		"purge app v1.0":                             ops.ExitFailure,
		"purge --product app":                        ops.ExitFailure,
		"purge --version 1.*":                        ops.ExitFailure,
		"purge --version 1.0 --older-than 1y":        ops.ExitFailure,
		"purge --branch main --since 2w":             ops.ExitFailure,
		"purge --version *nightly* --older-than 6mo": ops.ExitOK,
		"purge --product app --older-than 6m":        ops.ExitOK,
		"purge --product app --label pr=*":           ops.ExitOK,
		"purge --state deleted":                      ops.ExitOK,
		"delete app 1.0":                             ops.ExitOK,
	} {
		var stderr bytes.Buffer
		root := newRoot(ops.Env{Stdout: io.Discard, Stderr: &stderr, Now: time.Now})
		root.SetArgs(strings.Fields("package " + args + " --yes --server " + url))
		status := ops.ExitCode(root.ExecuteContext(t.Context()))
		if status != want || !strings.Contains(stderr.String(), kept.Pin) {
			t.Errorf("%s = exit status %d, want %d and the reason:\n%s", args, status, want, &stderr)
		}
		if strings.Contains(stderr.String(), "minutes") != strings.HasSuffix(args, "6m") {
			t.Errorf("%s: want a note about minutes only for m:\n%s", args, &stderr)
		}
	}
}

// TestChangesMentionSideEffects expects a note about what the output would otherwise not reveal.
func TestChangesMentionSideEffects(t *testing.T) {
	const id = "01JD3Z8QGQ4T6V2W8XN5RAYE7B"
	pinned := catalog.Package{ID: id, Pin: "pinned by its restore"}
	url := respondWith(t, func(r *http.Request) any {
		if strings.HasSuffix(r.URL.Path, "/plan") {
			return api.PackagesPlan{Packages: []catalog.PackageID{id}, Shared: 2048, Pinned: 1}
		}
		return api.PackageStatus{Package: pinned}
	})
	for args, want := range map[string]string{
		"purge " + id:                "2.0 KiB",
		"undelete " + id:             pinned.Pin,
		"delete --product app --yes": "symkeep package delete ID",
	} {
		var stderr bytes.Buffer
		root := newRoot(ops.Env{Stdout: io.Discard, Stderr: &stderr, Now: time.Now})
		root.SetArgs(strings.Fields("package " + args + " --server " + url))
		err := root.ExecuteContext(t.Context())
		if got := strings.Join(strings.Fields(stderr.String()), " "); err != nil || !strings.Contains(got, want) {
			t.Errorf("%s = %v, want it to mention %q:\n%s", args, err, want, &stderr)
		}
	}
}
