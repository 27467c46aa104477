package symhttp_test

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/serve/misses"
)

// asker returns a function that sends requests to the handler of a server, and returns the status of the answer.
func asker(t testing.TB, w *world, m *misses.Counter) func(path string, accept ...string) int {
	p := w.public(t)
	p.Misses = m
	s, err := newPublic(testConfig(), p)
	if err != nil {
		t.Fatal(err)
	}
	var rc fasthttp.RequestCtx
	var req fasthttp.Request
	rc.Init(&req, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}, nil)
	return func(path string, accept ...string) int {
		rc.Request.SetRequestURI(path)
		rc.Request.Header.Set("Accept", strings.Join(accept, ","))
		rc.Response.Reset()
		s.Handler()(&rc)
		return rc.Response.StatusCode()
	}
}

// TestCountMisses checks that only requests of debuggers are counted whose path is a key and that get 404.
func TestCountMisses(t *testing.T) {
	t.Parallel()
	w, m := newWorld(t), misses.New()
	w.add(t, "foo.pdb", noise(16<<10, 1), pdbKey)
	ask := asker(t, w, m)
	for path, want := range map[string]int{pdbPath: 200, "/": 200, exePath: 404, "/symbols" + exePath: 404, "/index2.txt": 404, "/foo.exe/542D574213000/file.ptr": 404} {
		for range 2 {
			if got := ask(path); got != want {
				t.Errorf("GET %s = %d, want %d", path, got, want)
			}
		}
	}
	if got := ask("/bar.exe/542D574213000/bar.exe", "text/html", "application/xhtml+xml", "*/*;q=0.8"); got != 404 {
		t.Errorf("the browser gets %d, want 404", got)
	}
	all := m.All(time.Now())
	if len(all) != 1 || "/"+all[0].Key.Paths()[0] != exePath || len(all[0].Counts) != 1 || all[0].Counts[0] != 1 {
		t.Errorf("misses = %+v, want 1 of %s", all, exePath)
	}
}

// BenchmarkMiss measures the time to count a miss.
func BenchmarkMiss(b *testing.B) {
	for name, m := range map[string]*misses.Counter{"counted": misses.New(), "ignored": nil} {
		b.Run(name, func(b *testing.B) {
			ask := asker(b, newWorld(b), m)
			b.ReportAllocs()
			for b.Loop() {
				ask(exePath)
			}
		})
	}
}
