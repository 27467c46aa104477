package node

import (
	"archive/zip"
	"bufio"
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/files/exported"
	"symkeep/internal/testenv/memnet"
	"symkeep/internal/testenv/tooltest"
)

func zipPath(id catalog.PackageID) string { return "/api/v1/packages/" + string(id) + "/zip" }

// TestZipDownload downloads a package with paths that Windows cannot store, through a node that has lost one of its replicas.
func TestZipDownload(t *testing.T) {
	var files []content
	for i, dir := range []string{"bin/", "BIN/", "aux/", "größe/", "what?/"} {
		f := breakpad(uint64(i), 100+i*100_000)
		f.path = dir + f.path
		files = append(files, f)
	}
	wantPaths := []string{"files/bin/lib0.so.sym", "renamed/1/lib1.so.sym", "renamed/2/lib2.so.sym", "files/größe/lib3.so.sym", "renamed/4/lib4.so.sym"}
	var archive []byte
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 2)[0]
		id := n.push("app", files...)
		if err := n.blobs.Quarantine(files[3].digest(), "lost"); err != nil {
			t.Fatal(err)
		}
		for range 40 { // more than may run at once, so each request must return its share of the budget
			resp, err := n.web.Head(n.c.Base() + zipPath(id))
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
		}
		_, archive = n.get(zipPath(id))
	})
	check := func(t *testing.T, extracted fs.FS) {
		list, _ := fs.ReadFile(extracted, exported.ContentsName)
		contents, err := exported.Read(bytes.NewReader(list))
		if err != nil || len(contents.Files) != len(files) {
			t.Fatalf("list of contents = %s, %v", list, err)
		}
		for i, path := range wantPaths {
			if got, err := fs.ReadFile(extracted, path); err != nil || !bytes.Equal(got, files[i].bytes) {
				t.Errorf("%s = %d bytes, %v, want the contents of %s", path, len(got), err, files[i].path)
			}
		}
	}
	r, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		t.Fatalf("%v: %.200q", err, archive)
	}
	check(t, r)
	for tool, verb := range map[string]string{"unzip": "-q", "7z": "x"} {
		t.Run(tool, func(t *testing.T) {
			cmd := exec.Command(tooltest.Need(t, tool), verb, "package.zip")
			cmd.Dir = t.TempDir()
			cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8")
			if err := os.WriteFile(filepath.Join(cmd.Dir, "package.zip"), archive, 0o644); err != nil {
				t.Fatal(err)
			}
			if output, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, output)
			}
			check(t, os.DirFS(cmd.Dir))
		})
	}
}

// TestZipWithPausedClient expects that a pause is allowed, and that a purge doesn't wait for its end.
func TestZipWithPausedClient(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		id := n.push("app", breakpad(1, 4<<20))
		_, want := n.get(zipPath(id))
		download := func(meanwhile func()) ([]byte, error) {
			conn, err := testNet.DialContext(t.Context(), "tcp", n.httpAdvertised)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: %s\r\n\r\n", zipPath(id), n.httpAdvertised)
			resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			meanwhile()
			return io.ReadAll(resp.Body)
		}
		if got, err := download(func() { time.Sleep(10 * time.Minute) }); err != nil || !bytes.Equal(got, want) {
			t.Errorf("after a pause: %d of %d bytes, %v", len(got), len(want), err)
		}
		_, err := download(func() {
			if err := n.packageTable.PurgePackage(t.Context(), id, api.DeleteRequest{}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(30 * time.Second)
			const counted = `symkeep_http_broken_downloads_total{cause="purge"} 1`
			if _, metrics := n.get("/metrics"); !bytes.Contains(metrics, []byte(counted)) {
				t.Errorf("the metrics have no line %s", counted)
			}
		})
		if err == nil {
			t.Error("the download of a purged package was completed")
		}
	})
}
