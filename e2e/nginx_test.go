//go:build linux && slow

package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// TestNginx: through a cache a push is seen at once, and a debugger that asks while two of
// three nodes are gone gets what the last one holds, and a reset for what it does not know.
func TestNginx(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil, openToProxies)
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

// TestNginxInRemoteOffice expects that nginx keeps the forms of a file apart, passes large dumps on, and serves its cache when no
// node answers.
func TestNginxInRemoteOffice(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil, "--cors-origin", "https://profiler.example.org", openToProxies)
	n := c.nodes[0]
	// Files expire after a second instead of a minute.
	url, _ := startNginx(t, []*node{n, n, n}, nil, "proxy_ignore_headers Cache-Control X-Accel-Expires;", "proxy_cache_valid 200 1s;",
		"add_header X-Cache $upstream_cache_status;")
	f := newFixture(t, "office")
	mustPush(t, url, "office", f.path("good"))
	pdb, want := url+"/"+f.ids["PDB_KEY"], f.read(t, "good", "windows/app.pdb")
	if got := curl(t, pdb, "-H", "Accept-Encoding: gzip"); got.header.Get("Content-Encoding") != "gzip" {
		t.Fatalf("GET with gzip has the headers %v, want gzip", got.header)
	}
	curl(t, pdb).want(t, "GET without gzip", http.StatusOK, want)
	findsInLargeLog(t, url, f.ids["PDB_KEY"])
	symbolicatesMany(t, url)

	n.kill()
	eventually(t, "the file in the cache expires", func() error {
		got := curl(t, pdb)
		got.want(t, "GET without a node", http.StatusOK, want)
		if status := got.header.Get("X-Cache"); status != "STALE" {
			return errors.New(status)
		}
		return nil
	})
}

// findsInLargeLog sends a log of 2 MiB to the page Find, which has to show the key in its last line.
func findsInLargeLog(t *testing.T, url, key string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "debugger.log")
	line := strings.Repeat("x", 1<<10-1) + "\n" // with the race detector, short lines can exceed the node's time limit for reading a file
	if err := os.WriteFile(path, []byte(strings.Repeat(line, 2<<10)+"GET /"+key+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	got := curl(t, url+"/ui/find", "-F", "file=@"+path, "-H", "Expect:")
	if next := got.header.Get("Location"); next != "" {
		got = curl(t, url+next)
	}
	if name := filepath.Base(key); got.status != http.StatusOK || !bytes.Contains(got.body, []byte(name)) {
		t.Errorf("page Find = %d, want 200 and %s:\n%s", got.status, name, tail(got.body, 1000))
	}
}

// TestNginxFetchesOneCopyPerForm lets ten clients with different headers request a file while nginx is still fetching it.
func TestNginxFetchesOneCopyPerForm(t *testing.T) {
	t.Parallel()
	n := newCluster(t, 1, nil).nodes[0]
	file := makeSym(t, t.TempDir(), "crowd", 2<<20)
	want, _ := os.ReadFile(file.path)
	var path string
	for path = range keysOf(t, mustPush(t, n.url(), "crowd", file.path)) {
	}
	link := newValve(t, n.http, 100<<10)
	url, _ := startNginx(t, slices.Repeat([]*node{{http: link.addr}}, 3), nil)
	sent := func() (total float64) {
		_, rest, _ := strings.Cut(string(curl(t, n.url()+"/metrics").body), "\nsymkeep_http_sent_bytes_total ")
		fmt.Sscan(rest, &total)
		return total
	}
	if got := curl(t, url+path, "-I"); got.status != http.StatusOK || sent() > 0 {
		t.Errorf("HEAD = %d, and the node has sent %.0f bytes, want 200 and none", got.status, sent())
	}

	var clients sync.WaitGroup
	for _, spelling := range []string{"gzip", "gzip, deflate", "deflate, gzip, br, zstd", "GZIP;q=0.5", "x-gzip", "", "identity", "br", "gzip;q=0", "*"} {
		clients.Go(func() {
			got := curl(t, url+path, "--compressed", "-H", "Accept-Encoding: "+spelling)
			if !bytes.Equal(got.body, want) {
				t.Errorf("GET with %q = %d with %d bytes, want the file", spelling, got.status, len(got.body))
			}
			if wantGzip := strings.Contains(strings.ToLower(spelling), "gzip") && spelling != "gzip;q=0"; (got.header.Get("Content-Encoding") == "gzip") != wantGzip {
				t.Errorf("GET with %q has the headers %v", spelling, got.header)
			}
		})
	}
	<-link.reached
	time.Sleep(time.Second) // for the others to arrive; the result must be the same if they are late
	link.open()
	clients.Wait()
	curl(t, url+path, "--compressed", "-H", "Range: bytes=5-").want(t, "a resumed download", http.StatusPartialContent, want[5:])
	total := sent()
	if gzipped := curl(t, n.url()+path, "-H", "Accept-Encoding: gzip").body; int(total) != len(want)+len(gzipped) {
		t.Errorf("the node has sent %.0f bytes, want %d and %d", total, len(want), len(gzipped))
	}
}

// TestNginxKeepsZstdApart expects that a cached zstd response reaches only the clients that a node would send it to.
func TestNginxKeepsZstdApart(t *testing.T) {
	t.Parallel()
	n := newCluster(t, 1, nil, openToProxies).nodes[0]
	url, _ := startNginx(t, []*node{n, n, n}, nil, "add_header X-Cache $upstream_cache_status;")
	p := makePaddedProgram(t, "nginx")
	mustPush(t, url, "nginx", p.path)
	want, _ := os.ReadFile(p.path)
	if got, out := p.download(t, url, gdb(t, p.stripped)...); got != cachedExact {
		t.Fatalf("gdb has cached %s:\n%s", got, out)
	}
	for _, tt := range []struct{ agent, offered, encoding, cache string }{
		{"curl/8.0", "gzip, zstd", "zstd", "HIT"},
		{"Python/3.13 aiohttp/3.13.0", "gzip, deflate, zstd", "", "MISS"},
		{"", "gzip, br, zstd, deflate", "", "HIT"},
		{"elfutils/0.188,Linux/x86_64,debian/12", "deflate, gzip", "", "HIT"},
		{"curl/8.0", "gzip, zstd;q=0", "", "HIT"},
		{"", "deflate, gzip, br, zstd", "zstd", "HIT"},
		{"Go-http-client/1.1 symkeep", "gzip, zstd", "zstd", "HIT"},
	} {
		flags := []string{"--compressed", "-H", "User-Agent: " + tt.agent, "-H", "Accept-Encoding: " + tt.offered}
		cached, direct := curl(t, url+p.route(), flags...), curl(t, n.url()+p.route(), flags...)
		for _, got := range []answer{cached, direct} {
			if got.header.Get("Content-Encoding") != tt.encoding || got.header.Get("Content-Length") == "" || !bytes.Equal(got.body, want) {
				t.Errorf("%+v: %d bytes with the headers %v", tt, len(got.body), got.header)
			}
		}
		if got := cached.header.Get("X-Cache"); got != tt.cache {
			t.Errorf("%+v: cache status %s", tt, got)
		}
	}
	curl(t, url+p.route(), "--compressed", "-H", "Range: bytes=5-").want(t, "a resumed download", http.StatusPartialContent, want[5:])

	sent := filepath.Join(t.TempDir(), "response.zst")
	os.WriteFile(sent, curl(t, url+p.route(), "-H", "Accept-Encoding: gzip, zstd").body, 0o644)
	if output(t, need(t, "zstd"), "--decompress", "--stdout", sent) != string(want) {
		t.Error("zstd decodes the response to other bytes")
	}
}
