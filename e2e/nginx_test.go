//go:build linux && slow

package e2e

import (
	"errors"
	"net/http"
	"syscall"
	"testing"
)

// TestNginx: through a cache a push is seen at once, and a debugger that asks while two of
// three nodes are gone gets what the last one holds, and a reset for what it does not know.
func TestNginx(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	url, _ := startNginx(t, c.nodes, nil)
	f := newFixture(t, "nginx")
	pdb, exe := "/"+f.ids["PDB_KEY"], "/"+f.ids["PE_KEY"]
	if got := curl(t, url+pdb); got.status != http.StatusNotFound {
		t.Errorf("GET before the push = %d, want 404", got.status)
	}
	if code, result := push(t, url, "nginx", f.path("good")); code != 0 {
		t.Fatalf("push = exit %d, want 0: %+v", code, result)
	}
	want := f.read(t, "good", "windows/app.pdb")
	curl(t, url+pdb).want(t, "GET after the push", http.StatusOK, want)
	curl(t, url+pdb, "-H", "Range: bytes=5-9").want(t, "a range", http.StatusPartialContent, want[5:10])
	c.waitHealthy(3)
	c.nodes[1].kill()
	c.nodes[2].kill()
	for range 3 {
		resp, err := http.Get(url + "/app.pdb/000000000000000000000000000000001/app.pdb")
		if !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("GET of what nobody can tell = %v, %v, want a reset", resp, err)
		}
		curl(t, url+exe).want(t, "GET of what the last node holds", http.StatusOK, f.read(t, "good", "windows/app.exe"))
	}
}
