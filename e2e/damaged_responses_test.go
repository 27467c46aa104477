//go:build linux && slow

package e2e

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// A paddedProgram is a program of several MiB that compresses to about half.
type paddedProgram struct {
	made
	id, stripped string
}

// makePaddedProgram compiles a program with extra flags. Its name decides its build ID.
func makePaddedProgram(t *testing.T, name string, flags ...string) paddedProgram {
	t.Helper()
	dir, random := t.TempDir(), seeded(name)
	source, program := filepath.Join(dir, "main.c"), filepath.Join(dir, "program")
	p := paddedProgram{id: fmt.Sprintf("%040x", random.Uint64()), stripped: filepath.Join(dir, "stripped")}
	os.WriteFile(source, []byte("int main(void) { return 0; }\n"), 0o644)
	output(t, need(t, "gcc"), append(flags, "-g", "-Wl,--build-id=0x"+p.id, "-o", program, source)...)
	output(t, need(t, "strip"), "-g", "-o", p.stripped, program)
	content, _ := os.ReadFile(program)
	for len(content) < 7<<19 {
		content = fmt.Appendf(content, "symbol_%x\x00", random.Uint64())
	}
	p.made = makeFile(t, filepath.Join(dir, name), func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
	return p
}

func (p paddedProgram) route() string { return "/buildid/" + p.id + "/debuginfo" }

// download runs a client of elfutils, and returns what it has cached.
func (p paddedProgram) download(t *testing.T, server string, args ...string) (cacheState, string) {
	cache := t.TempDir()
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "DEBUGINFOD_CACHE_PATH=" + cache, "SYMKEEP_SERVER=" + server}
	if args[0] != bin {
		cmd.Env = append(cmd.Env, "DEBUGINFOD_URLS="+server)
	}
	out := outputOf(cmd)()
	return cachingClient{family: elfutilsFamily, file: p.made, cached: p.id + "/debuginfo"}.inspect(t, cache), out
}

// damagingProxy changes the body of the first debug file, but not its Content-Length. It ends a shorter one in order, as a
// node does for elfutils. It expects the node to use an encoding.
func damagingProxy(t *testing.T, n *node, encoding string, damage func([]byte) []byte) string {
	var once sync.Once
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		req, _ := http.NewRequestWithContext(r.Context(), r.Method, n.url()+r.RequestURI, nil)
		req.Header = r.Header.Clone()
		if encoding == "" {
			req.Header.Del("Accept-Encoding")
		}
		resp, err := singleUse.RoundTrip(req)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		if resp.StatusCode == http.StatusOK && r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, "/debuginfo") {
			if got := resp.Header.Get("Content-Encoding"); got != encoding {
				t.Errorf("%s gets the encoding %q, want %q", r.UserAgent(), got, encoding)
			}
			once.Do(func() { body = damage(body) })
		}
		maps.Copy(w.Header(), resp.Header)
		w.WriteHeader(resp.StatusCode)
		w.Write(body)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

// TestDamagedResponses cuts and corrupts each form of a response, and expects that gdb never caches a wrong file.
func TestDamagedResponses(t *testing.T) {
	t.Parallel()
	n := newCluster(t, 1, nil).nodes[0]
	asZstd, asGzip := makePaddedProgram(t, "zstd"), makePaddedProgram(t, "gzip", "-gz")
	mustPush(t, n.url(), "damaged", asZstd.path, asGzip.path)
	flip := func(at func(size int) int) func([]byte) []byte {
		return func(b []byte) []byte {
			b[at(len(b))] ^= 4
			return b
		}
	}
	damages := map[string]func([]byte) []byte{
		"none":              func(b []byte) []byte { return b },
		"cut in the middle": func(b []byte) []byte { return b[:len(b)/2] },
		"cut the last byte": func(b []byte) []byte { return b[:len(b)-1] },
		"cut before the last frame": func(b []byte) []byte {
			return b[:max(0, bytes.LastIndex(b, []byte("\x28\xb5\x2f\xfd")))] // nothing is left of the other forms
		},
		"flip in the middle": flip(func(size int) int { return size / 2 }),
		"flip near the end":  flip(func(size int) int { return size - 1000 }),
	}
	for encoding, p := range map[string]paddedProgram{"": asZstd, "gzip": asGzip, "zstd": asZstd} {
		for damage, change := range damages {
			for client, args := range map[string][]string{
				"gdb":           gdb(t, p.stripped),
				"symkeep debug": append([]string{bin, "debug", "--"}, gdb(t, p.stripped)...),
			} {
				isCut := strings.HasPrefix(damage, "cut")
				hasChecksum := encoding != "" || client == "symkeep debug"
				if !isCut && !hasChecksum && damage != "none" {
					continue // only TCP protects an uncompressed response
				}
				got, out := p.download(t, damagingProxy(t, n, encoding, change), args...)
				t.Logf("%s, encoding %q, damage %s: has cached %s", client, encoding, damage, got)
				mustSucceed := damage == "none" || isCut && client == "symkeep debug" // the relay resumes
				if got == cachedCorrupt || mustSucceed && got != cachedExact {
					t.Errorf("%s, encoding %q, damage %s: has cached %s:\n%s", client, encoding, damage, got, out)
				}
			}
		}
	}
}

// withoutEncodings returns the URL of a streaming proxy that asks a node for uncompressed files.
func withoutEncodings(t *testing.T, n *node) string {
	proxy := httptest.NewServer(&httputil.ReverseProxy{Transport: singleUse, Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: n.http})
		r.Out.Header.Del("Accept-Encoding")
	}})
	t.Cleanup(proxy.Close)
	return proxy.URL
}

// TestCorruptReplica corrupts the middle of a replica. The response must continue from another one, or else be discarded.
func TestCorruptReplica(t *testing.T) {
	t.Parallel()
	for nodes, want := range map[int]cacheState{1: cachedMiss, 2: cachedExact} {
		c := newCluster(t, nodes, nil)
		n := c.nodes[0]
		for encoding, flags := range map[string][]string{"identity": nil, "gzip": {"-gz"}, "zstd": nil} {
			p := makePaddedProgram(t, encoding, flags...)
			mustPush(t, n.url(), "corrupt", p.path)
			path := n.copyOf(hashFile(t, p.path))
			stored, _ := os.ReadFile(path)
			stored[len(stored)*9/10] ^= 4
			os.WriteFile(path, stored, 0o644)
			url := n.url()
			if encoding == "identity" {
				url = withoutEncodings(t, n)
			}
			if got, out := p.download(t, url, gdb(t, p.stripped)...); got != want {
				t.Errorf("%d nodes, %s: gdb has cached %s, want %s:\n%s", nodes, encoding, got, want, out)
			}
		}
	}
}
