//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"reflect"
	"testing"

	"symkeep/internal/api"
)

// TestFindUploadedCore sends a core dump of gdb to a node. The answer has what `symkeep find` prints.
func TestFindUploadedCore(t *testing.T) {
	t.Parallel()
	for _, tool := range []string{"gcc", "readelf", "gdb", "curl"} {
		need(t, tool)
	}
	e := &explaining{newCluster(t, 1, nil), filepath.Join(diskDir(t), "upload"), map[string]string{}}
	e.compile(t, "app", "uploaded")
	e.push(t, 0, "app", "app")
	core := filepath.Join(e.dir, "app.core")
	e.run(t, "gdb", "-batch", "-iex", "set debuginfod enabled off", "-ex", "break main", "-ex", "run", "-ex", "generate-core-file "+core, filepath.Join(e.dir, "app"))
	n := e.nodes[0]
	sent := e.run(t, "curl", "-sS", "--fail-with-body", "--noproxy", "*", "-X", "POST", "-T", core, n.url()+"/api/v1/find/file?name=app.core")
	var r api.FileReport
	if err := json.Unmarshal([]byte(sent), &r); err != nil {
		t.Fatalf("%v in %s", err, sent)
	}
	var got, want []string
	for _, m := range r.Modules {
		for _, k := range m.Keys {
			got = append(got, fmt.Sprint(m.Module, k.Role, k.Query, k.Answer))
		}
		if m.Complete != (m.Module == "app") {
			t.Errorf("%s is complete: %t", m.Module, m.Complete)
		}
	}
	for _, k := range find(t, n, 1, core) {
		want = append(want, fmt.Sprint(k.Module, k.Role, k.Query, k.Answer))
	}
	if len(got) < 6 || !reflect.DeepEqual(got, want) {
		t.Errorf("POST of a core dump = %q\nsymkeep find = %q", got, want)
	}
	e.leavesNothing(t, n)
}

// leavesNothing sends a part of a file, and kills first the client and then the node.
func (e *explaining) leavesNothing(t *testing.T, n *node) {
	t.Helper()
	received := func(want int) func() error {
		return func() error {
			files, err := filepath.Glob(filepath.Join(n.dir, "tmp", "symkeep-*", "[0-9]*"))
			if err == nil && len(files) != want {
				err = fmt.Errorf("files %q, want %d", files, want)
			}
			return err
		}
	}
	send := func() (cut func()) {
		body, client := io.Pipe()
		req, err := http.NewRequest("POST", n.url()+"/api/v1/find/file", body)
		if err != nil {
			t.Fatal(err)
		}
		done := make(chan struct{})
		go func() {
			defer close(done)
			if resp, err := http.DefaultClient.Do(req); err == nil {
				resp.Body.Close()
				t.Errorf("a part of a file = %s, want no answer", resp.Status)
			}
		}()
		if _, err := client.Write(make([]byte, 1<<20)); err != nil {
			t.Fatal(err)
		}
		return func() { client.CloseWithError(io.ErrClosedPipe); <-done }
	}
	cut := send()
	eventually(t, "a file is received", received(1))
	cut()
	eventually(t, "the file of a client that is gone is deleted", received(0))
	cut = send()
	eventually(t, "a file is received", received(1))
	n.kill()
	cut()
	if err := received(1)(); err != nil {
		t.Fatalf("after kill -9: %v", err)
	}
	n.start()
	eventually(t, "the next start deletes what kill -9 left", received(0))
}
