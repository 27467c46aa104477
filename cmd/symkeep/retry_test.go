package main

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/node/nodetest/realnode"
	"symkeep/ops"
)

// TestRetryGone: a package whose files are gone is named, and keeps nobody from being validated.
func TestRetryGone(t *testing.T) {
	n := realnode.Shared(t)
	none := func(string) (string, bool) { return "", false }
	for _, content := range []string{"no symbols", "none either"} {
		file := filepath.Join(t.TempDir(), "a.pdb")
		if err := os.WriteFile(file, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		if code := run(t.Context(), []string{"push", "--server", n.URL, "--product", "retried", "--version", "1", file}, &out, &out, none); code != ops.ExitVerdict {
			t.Fatalf("push = exit status %d, %s", code, out.String())
		}
	}
	var retries atomic.Int32
	proxy := n.Proxy(t, func(w http.ResponseWriter, r *http.Request) bool {
		isGone := strings.HasSuffix(r.URL.Path, "/retry") && retries.Add(1) == 1
		if isGone {
			realnode.Fail(w, fmt.Errorf("its blobs are no longer kept: %w", catalog.ErrConflict))
		}
		return isGone
	})
	var stdout, stderr bytes.Buffer
	code := run(t.Context(), []string{"package", "retry", "--failed", "--product", "retried", "--server", proxy.URL}, &stdout, &stderr, none)
	for _, want := range []string{": its blobs are no longer kept", "\n0 good now, 1 failed again, 1 no longer stored, 0 without a verdict\n"} {
		if code != ops.ExitOK || !strings.Contains(stdout.String(), want) {
			t.Errorf("retry = exit status %d, %s%s, want 0 and %q", code, stdout.String(), stderr.String(), want)
		}
	}
}
