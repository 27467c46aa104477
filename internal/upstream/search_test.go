package upstream_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/upstream"
)

// A bucket is a store in memory that compares case, and needs a second of virtual time for each request.
type bucket struct {
	*upstream.Client
	files    sync.Map // contents by path
	requests atomic.Int64
}

func newBucket(t *testing.T, paths ...string) *bucket {
	b := &bucket{}
	for _, path := range paths {
		b.files.Store(path, "file")
	}
	var conns sync.WaitGroup
	dial := func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		conns.Go(func() { b.answer(server) })
		return client, nil
	}
	b.Client = upstream.NewClient(catalog.Upstream{URL: "http://bucket.example", Protocol: catalog.ProtocolSymSrv}, upstream.Environment{Dial: dial})
	t.Cleanup(conns.Wait)
	t.Cleanup(b.Close)
	return b
}

func (b *bucket) answer(conn net.Conn) {
	defer conn.Close()
	r, err := http.ReadRequest(bufio.NewReader(conn))
	if err != nil {
		return
	}
	b.requests.Add(1)
	time.Sleep(time.Second)
	if text, ok := b.files.Load(r.URL.Path[1:]); ok {
		fmt.Fprint(conn, "HTTP/1.0 200 OK\r\n\r\n", text)
	} else {
		fmt.Fprint(conn, "HTTP/1.0 404 Not Found\r\n\r\n")
	}
}

// want checks the body or error for a path, and the limit of seconds. It returns the number of requests.
func (b *bucket) want(t *testing.T, path, text string, seconds float64) int64 {
	t.Helper()
	start, before := time.Now(), b.requests.Load()
	var body []byte
	d, err := b.Get(t.Context(), upstream.Request{Key: keyOf(t, path)})
	if err == nil {
		body, err = io.ReadAll(d)
		d.Close()
	}
	if took := time.Since(start); !strings.HasPrefix(fmt.Sprint(string(body), err), text) || took.Seconds() > seconds {
		t.Errorf("Get(%s) = %q, %v after %v, want %q within %v s", path, body, err, took, text, seconds)
	}
	return b.requests.Load() - before
}

func TestStoreForms(t *testing.T) {
	lower := strings.ToLower(guid)
	for _, path := range []string{
		"Lib.pdb/" + guid + "a/Lib.pdb", "Lib.pdb/" + guid + "A/Lib.pd_", "lib.pdb/" + lower + "a/lib.pdb",
		"Lib.dll/5F3A1B2Ca000/Lib.dl_", "Lib.dll/5F3A1B2CA000/Lib.dll", "lib.dll/5f3a1b2ca000/lib.dll",
		"Lib.pdb/" + guid + "FFFFFFFF/Lib.pdb", "Lib.pdb/" + guid + "ffffffff/Lib.pd_", "Lib.pdb/" + lower + "FFFFFFFF/Lib.pdb",
		"Üb+.pdb/" + lower + "ffffffff/Üb+.pdb", "_.debug/elf-buildid-sym-" + buildID + "/_.debug",
	} {
		for _, files := range [][]string{{path}, {path, "index2.txt"}, {fmt.Sprintf("%.2s/%[1]s", path), "index2.txt"}} {
			synctest.Test(t, func(t *testing.T) {
				b := newBucket(t, files...)
				b.want(t, path, "file", float64(1+len(files)))
				if n := b.want(t, path, "file", 2); n > 1 && !strings.Contains(path, "_") {
					t.Errorf("%d requests for the second hit in %q, want 1", n, files)
				}
			})
		}
	}
}

// TestLowerCaseBucket requests names as a program has them from a bucket whose paths are all in lower case.
func TestLowerCaseBucket(t *testing.T) {
	for _, path := range []string{
		"MyGame.pdb/" + guid + "A/MyGame.pdb", "MyGame.pdb/" + guid + "A/MyGame.pd_", "engine.pdb/" + guid + "1/engine.pd_",
		"MyGame.exe/5F3A1B2Ca000/MyGame.exe", "Üb+.pdb/" + guid + "FFFFFFFF/Üb+.pdb", "MyGame.pdb/" + guid + "A/MyGame.sym",
		"libGame.so/elf-buildid-" + buildID + "/libGame.so",
	} {
		synctest.Test(t, func(t *testing.T) { newBucket(t, strings.ToLower(path)).want(t, path, "file", 2) })
	}
}

// TestForbidden recommends --forbidden-is-miss only for a bucket, because it would hide that a server refuses every request.
func TestForbidden(t *testing.T) {
	for contentType, want := range map[string]string{"application/xml; charset=UTF-8": "--forbidden-is-miss", "text/html": `user agent "symkeep/1"`} {
		s := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", contentType)
			w.WriteHeader(http.StatusForbidden)
		})
		got, _ := get(t, catalog.Upstream{URL: s.URL}, upstream.Environment{UserAgent: "symkeep/1"}, pdbPath, "")
		if !strings.Contains(got, want) || strings.Contains(got, "user agent") == strings.Contains(got, "bucket") {
			t.Errorf("Get with a 403 of type %s = %q, want only the advice %q", contentType, got, want)
		}
	}
}

func TestMixedStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		native, portable := "Lib.pdb/"+guid+"1/Lib.pdb", "Lib.pdb/"+guid+"ffffffff/Lib.pdb"
		outside, miss := "..a.pdb/"+guid+"1/..a.pdb", upstream.ErrMiss.Error()
		b := newBucket(t, "li/"+native, "a/"+pdbPath, "../"+outside, "lib.pdb/"+strings.ToLower(guid)+"FFFFFFFF/lib.pdb")
		b.files.Store("index2.txt", "<html>Not found</html>")
		if first, second := b.want(t, native, miss, 2), b.want(t, native, miss, 2); first != 7 || second != 6 {
			t.Errorf("two misses need %d and %d requests, want 7 and 6", first, second)
		}
		b.want(t, portable, "file", 2)

		b.files.Store("index2.txt", "")
		time.Sleep(time.Hour)
		b.want(t, native, "file", 3)
		b.want(t, pdbPath, "file", 2)
		b.want(t, outside, miss, 2)
		for content, want := range map[string]string{`PATH:\\server\new.pdb`: "the store has only a pointer", "MSG: not indexed": miss} {
			b.files.Store("ne/new.pdb/"+guid+"1/file.ptr", content)
			b.want(t, "new.pdb/"+guid+"1/new.pdb", want, 2)
		}
	})
}

// TestGitLab uses a stand-in for the route symbolfiles of GitLab's API for NuGet.
func TestGitLab(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if parts := strings.Split(r.URL.Path[1:], "/"); len(parts) == 3 && (parts[0] != parts[2] || r.Header.Get("SymbolChecksum") == "") {
			w.WriteHeader(http.StatusBadRequest)
		} else {
			w.WriteHeader(http.StatusNotFound)
		}
	})
	for _, needs := range []bool{false, true} {
		u := catalog.Upstream{URL: s.URL, Protocol: catalog.ProtocolSymSrv, NeedsChecksum: needs}
		c := upstream.NewClient(u, upstream.Environment{})
		if err := c.Probe(t.Context()); err != nil {
			t.Errorf("Probe of %+v = %v", u, err)
		}
		c.Close()
		if _, err := get(t, u, upstream.Environment{}, "a.pdb/"+guid+"FFFFFFFF/a.pdb", "SHA256:ab"); !errors.Is(err, upstream.ErrMiss) {
			t.Errorf("Get from %+v = %v, want a miss", u, err)
		}
	}
}

// TestRefusedLogin uses a stand-in for Azure DevOps, as dotnet/diagnostics#1320 describes it.
func TestRefusedLogin(t *testing.T) {
	for schemes, want := range map[string]string{"Negotiate NTLM": "Windows authentication", "NTLM Basic": "401 Unauthorized; check the upstream's secret"} {
		s := serve(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header()["Www-Authenticate"] = strings.Fields(schemes)
			if r.Header.Get("X-TFS-FedAuthRedirect") == "Suppress" {
				w.WriteHeader(http.StatusUnauthorized)
			} else {
				w.WriteHeader(http.StatusNonAuthoritativeInfo)
			}
		})
		if got, _ := get(t, catalog.Upstream{URL: s.URL}, upstream.Environment{}, pdbPath, ""); !strings.Contains(got, want) {
			t.Errorf("Get with %s = %q, want %q", schemes, got, want)
		}
	}
}

// TestIgnoredTokenIsNoMiss expects that a site notices when another one has revoked its token, although open symbols still arrive.
func TestIgnoredTokenIsNoMiss(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(upstream.HeaderInvalidToken, "true")
		w.WriteHeader(http.StatusNotFound)
	})
	if got, _ := get(t, catalog.Upstream{URL: s.URL}, upstream.Environment{}, pdbPath, ""); !strings.Contains(got, "check the upstream's secret") {
		t.Errorf("Get = %q, want the advice to check the secret", got)
	}
}
