package backup_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/ops"
	"symkeep/ops/backup"
)

func TestRepairContinuesAfterUnreadableFile(t *testing.T) {
	dir := t.TempDir()
	unreadable, duplicated := catalog.Digest{1}.String(), catalog.Digest{2}.String()
	if err := os.Symlink("missing", filepath.Join(dir, unreadable)); err != nil {
		t.Skip("cannot create symbolic links:", err)
	}
	must(t, os.WriteFile(filepath.Join(dir, duplicated+".1"), []byte("x"), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, duplicated+".2"), []byte("x"), 0o600))
	lost := api.BlobState{Packed: catalog.Packed{Size: 1, Container: catalog.ContainerCab}}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.Method == http.MethodPost {
			json.NewEncoder(w).Encode(api.BlobsResponse{Blobs: []api.BlobState{lost, lost, lost}})
			return
		}
		w.Write([]byte(`{"cluster_id":"test"}`))
	}))
	defer s.Close()
	var stdout, stderr bytes.Buffer
	root := backup.Command(ops.Env{Stdout: &stdout, Stderr: &stderr, Now: time.Now})
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetArgs([]string{"repair", dir, "--server", s.URL})
	err := root.ExecuteContext(t.Context())
	if err != nil || !strings.HasPrefix(stdout.String(), "1 blob uploaded, 1 rejected") || !strings.Contains(stderr.String(), unreadable) {
		t.Errorf("repair = %v, want one upload and one warning:\n%s%s", err, &stdout, &stderr)
	}
}
