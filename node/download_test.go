package node

import (
	"bytes"
	"fmt"
	"io"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/testenv/memnet"
)

// TestDownloadFile expects the bytes of exactly the requested file, as long as its package is good.
func TestDownloadFile(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		second := breakpad(2, 300_000)
		id := n.push("app", breakpad(1, 1000), second)
		want := func(no string, status int, content []byte) {
			t.Helper()
			resp, err := n.web.Get(fmt.Sprintf("http://%s/api/v1/packages/%s/files/%s", n.httpAdvertised, id, no))
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			body, err := io.ReadAll(resp.Body)
			if err != nil || resp.StatusCode != status || content != nil && (!bytes.Equal(body, content) || resp.Header.Get("Content-Disposition") == "") {
				t.Errorf("file %s = %s, %v, %.100q, %v, want %d with %d bytes", no, resp.Status, resp.Header, body, err, status, len(content))
			}
		}
		want("1", 200, second.bytes)
		want("2", 404, nil)
		want("-1", 400, nil)
		if err := n.c.Delete(t.Context(), id, api.DeleteRequest{}); err != nil {
			t.Fatal(err)
		}
		want("1", 409, nil)
	})
}
