package packages_test

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/partstest"
)

// TestDownloadFile expects the bytes of exactly the requested file, as long as its package is good.
func TestDownloadFile(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		second := partstest.Breakpad(2, 300_000)
		id := n.Push("app", partstest.Breakpad(1, 1000), second)
		want := func(no string, status int, content []byte) {
			t.Helper()
			resp, err := n.Web.Get(fmt.Sprintf("http://%s/api/v1/packages/%s/files/%s", n.Addr, id, no))
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			body, err := io.ReadAll(resp.Body)
			if err != nil || resp.StatusCode != status || content != nil && (!bytes.Equal(body, content) || resp.Header.Get("Content-Disposition") == "") {
				t.Errorf("file %s = %s, %v, %.100q, %v, want %d with %d bytes", no, resp.Status, resp.Header, body, err, status, len(content))
			}
		}
		want("1", 200, second.Bytes)
		want("2", 404, nil)
		want("-1", 400, nil)
		if err := n.API.Delete(t.Context(), id, api.DeleteRequest{}); err != nil {
			t.Fatal(err)
		}
		want("1", 409, nil)
	})
}

func zipPath(id catalog.PackageID) string { return "/api/v1/packages/" + string(id) + "/zip" }

// TestZipAborted expects that a download that cannot be completed fails both as an HTTP response and as an archive.
func TestZipAborted(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		large, last := partstest.Breakpad(1, 4<<20), partstest.Breakpad(2, 100)
		wantAborted := func(why string, interrupt func(catalog.PackageID) error) {
			id := n.Push(why, large, last)
			resp, err := n.Web.Get(n.API.Base() + zipPath(id))
			if err != nil || resp.StatusCode != http.StatusOK {
				t.Fatalf("%s: the download did not start: %v, %v", why, resp, err)
			}
			defer resp.Body.Close()
			if err := interrupt(id); err != nil {
				t.Fatal(err)
			}
			body, readErr := io.ReadAll(resp.Body)
			_, zipErr := zip.NewReader(bytes.NewReader(body), int64(len(body)))
			if readErr == nil || zipErr == nil {
				t.Errorf("%s: download error = %v, archive error = %v, want both", why, readErr, zipErr)
			}
		}
		wantAborted("deleted", func(id catalog.PackageID) error {
			return n.Packages.DeletePackage(t.Context(), id, api.DeleteRequest{})
		})
		wantAborted("lost", func(catalog.PackageID) error { return n.Blobs.Quarantine(last.Digest(), "lost") })
	})
}

func TestZipOnlyOfGoodPackages(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		good, broken := partstest.Breakpad(1, 100), partstest.File{Path: "app.pdb", Bytes: []byte("<html>Not found</html>")}
		failed := n.Open("failed", good, broken)
		n.Commit(failed, good, broken)
		n.Await(failed)
		purged := n.Push("purged", partstest.Breakpad(2, 100))
		if err := n.Packages.PurgePackage(t.Context(), purged, api.DeleteRequest{}); err != nil {
			t.Fatal(err)
		}
		for state, id := range map[string]catalog.PackageID{"failed": failed, "purged": purged, "open": n.Open("open", good)} {
			if status, body := n.Get(zipPath(id)); status != http.StatusConflict || !strings.Contains(string(body), "is "+state) {
				t.Errorf("zip of a %s package = %d %.200q, want 409", state, status, body)
			}
		}
	})
}

// TestZipForHTTP10 expects a body without chunks, and a reset if it cannot be completed.
func TestZipForHTTP10(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, last := partstest.Start(t), partstest.Breakpad(2, 100)
		id := n.Push("app", partstest.Breakpad(1, 100_000), last)
		download := func(method string) (head, body []byte, err error) {
			conn, err := partstest.Network.DialContext(t.Context(), "tcp", n.Addr)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			fmt.Fprintf(conn, "%s %s HTTP/1.0\r\nHost: %s\r\n\r\n", method, zipPath(id), n.Addr)
			response, err := io.ReadAll(conn)
			head, body, _ = bytes.Cut(response, []byte("\r\n\r\n"))
			return head, body, err
		}
		_, want := n.Get(zipPath(id))
		for range 40 { // more than may run at once
			if head, body, err := download("HEAD"); err != nil || !bytes.Contains(head, []byte(" 200 ")) || len(body) > 0 {
				t.Fatalf("HEAD = %q with %d bytes, %v, want 200 without a body", head, len(body), err)
			}
		}
		if head, body, err := download("GET"); err != nil || bytes.Contains(head, []byte("chunked")) || !bytes.Equal(body, want) {
			t.Errorf("GET = %q with %d bytes, %v, want the %d bytes of the archive", head, len(body), err, len(want))
		}
		n.Blobs.Quarantine(last.Digest(), "lost")
		if _, body, err := download("GET"); err == nil {
			t.Errorf("an incomplete download ends normally after %d bytes", len(body))
		}
	})
}
