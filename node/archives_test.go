package node

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// archiveOf packs files into a zip.
func archiveOf(t *testing.T, files ...content) []byte {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, f := range files {
		w, err := z.Create(f.path)
		if err == nil {
			_, err = w.Write(f.bytes)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// putArchive sends an archive as curl does.
func (n *testNode) putArchive(id catalog.PackageID, name string, body []byte) (api.ArchiveResponse, error) {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), "PUT", fmt.Sprintf("%s/api/v1/packages/%s/archives/%s", n.c.Base(), id, name), bytes.NewReader(body))
	if err != nil {
		n.t.Fatal(err)
	}
	req.Header.Set("Expect", "100-continue")
	resp, err := n.web.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	var out api.ArchiveResponse
	answer := struct {
		*api.ArchiveResponse
		Error *api.Error `json:"error"`
	}{ArchiveResponse: &out}
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil {
		n.t.Fatal(err)
	}
	if answer.Error != nil {
		return out, answer.Error
	}
	return out, nil
}

// spooled lists what unpacking has left in the data directory.
func (n *testNode) spooled() []string {
	left, err := filepath.Glob(filepath.Join(n.blobs.Dir(), "tmp", "symkeep-*"))
	if err != nil {
		n.t.Fatal(err)
	}
	return left
}
