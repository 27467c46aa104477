//go:build linux && slow

package e2e

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/e2e/rig"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/validate"
)

// foreignText returns the lookup path and the content of a Breakpad file.
func foreignText(name string, lines int) (path string, text []byte) {
	const id = "0123456789ABCDEF0123456789ABCDEF0"
	text = fmt.Appendf(nil, "MODULE Linux x86_64 %s %s\n", id, name)
	for i := range lines {
		text = fmt.Appendf(text, "PUBLIC %x 0 function%d\n", 16*i, i)
	}
	return "/" + name + "/" + id + "/" + name + ".sym", text
}

// getForeign repeats a request until the fetch has ended, which may take longer than one wait on a busy machine.
func getForeign(n *node, path string, want []byte) error {
	for begun := time.Now(); ; time.Sleep(pollEvery) {
		resp, err := ask(n, path)
		if err != nil {
			return err
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if resp.StatusCode == http.StatusOK && bytes.Equal(body, want) {
			return nil
		}
		if took := time.Since(begun); resp.StatusCode != http.StatusNotFound || took > hangLimit {
			return fmt.Errorf("%s: GET %s = %d with %d bytes, %v, want the %d of the file", n.name, path, resp.StatusCode, len(body), err, len(want))
		}
	}
}

// TestUpstreamFaults has an upstream that misbehaves in another way for each file, behind one that refuses connections.
func TestUpstreamFaults(t *testing.T) {
	t.Parallel()
	c, mux := newCluster(t, 3, nil), http.NewServeMux()
	c.addUpstream("dead", "http://"+freeAddr(t))
	c.addUpstream("odd", serveUpstream(t, mux))

	type answer func(w http.ResponseWriter, r *http.Request, text []byte)
	offer := func(name string, a answer) (string, []byte) {
		path, text := foreignText(name, 5000)
		mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) { a(w, r, text) })
		return path, text
	}
	for name, a := range map[string]answer{
		"slow": func(w http.ResponseWriter, _ *http.Request, text []byte) {
			time.Sleep(3 * time.Second) // longer than one poll of the home node
			w.Write(text)
		},
		"redirected": func(w http.ResponseWriter, r *http.Request, text []byte) {
			store := serveUpstream(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(text) }))
			http.Redirect(w, r, store+"/blob?signature=1", http.StatusFound)
		},
		"compressed": func(w http.ResponseWriter, _ *http.Request, text []byte) {
			z := gzip.NewWriter(w) // without Content-Encoding
			z.Write(text)
			z.Close()
		},
	} {
		path, text := offer(name, a)
		if err := getForeign(c.nodes[0], path, text); err != nil {
			t.Error(err)
		}
	}
	for name, a := range map[string]answer{
		"page": func(w http.ResponseWriter, _ *http.Request, _ []byte) { io.WriteString(w, "<html>Log in</html>\n") },
		"wrong": func(w http.ResponseWriter, _ *http.Request, text []byte) {
			w.Write(bytes.Replace(text, []byte("0123"), []byte("3210"), 1))
		},
		"cut": func(w http.ResponseWriter, _ *http.Request, text []byte) {
			w.Header().Set("Content-Length", fmt.Sprint(len(text)))
			w.Write(text[:bytes.Index(text, []byte("PUBLIC 100 "))])
		},
	} {
		path, _ := offer(name, a)
		if status, body := get(t, c.nodes[1], path); status != http.StatusNotFound {
			t.Errorf("GET %s = %d with %.40q, want 404", path, status, body)
		}
	}

	c.addUpstream("hanging", serveUpstream(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })))
	begun := time.Now()
	for i := range 10 {
		path, _ := foreignText(fmt.Sprint("absent", i), 0)
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, c.nodes[i%3].url()+path, nil)
		req.Header.Set("User-Agent", "Microsoft-Symbol-Server/10.0.0.0")
		if resp, err := (&http.Client{Transport: singleUse}).Do(req); err == nil {
			resp.Body.Close()
			t.Errorf("request %d with a hanging upstream = %s, want a reset", i, resp.Status)
		}
	}
	if took := time.Since(begun); fulltest.TooSlow(took, 45*time.Second) {
		t.Errorf("10 requests with a hanging upstream take %v, want one wait of 30 s", took)
	}
	if _, metrics := get(t, c.nodes[2], "/metrics"); !bytes.Contains(metrics, []byte(`symkeep_upstream_up{upstream="hanging"} 0`)) {
		t.Error("the metrics do not say that the upstream is down")
	}
}

// TestUpstreamManyClients asks three nodes for one file with 1,000 clients at once. It is not parallel: with the race detector the clients
// keep two processors busy for seconds, and other tests beside them would make the nodes miss their heartbeats.
func TestUpstreamManyClients(t *testing.T) {
	c, mux := newCluster(t, 3, nil), http.NewServeMux()
	c.addUpstream("dead", "http://"+freeAddr(t))
	c.addUpstream("vendor", serveUpstream(t, mux))
	var fetches atomic.Int32
	path, text := foreignText("popular", 5000)
	mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
		fetches.Add(1)
		time.Sleep(time.Second) // the other clients arrive meanwhile
		w.Write(text)
	})
	errs := make([]error, 1000)
	var clients sync.WaitGroup
	for i := range errs {
		clients.Go(func() { errs[i] = getForeign(c.nodes[i%3], path, text) })
	}
	clients.Wait()
	if err := errors.Join(errs...); err != nil || fetches.Load() != 1 {
		t.Errorf("1,000 clients cause %d fetches, want 1: %.500v", fetches.Load(), err)
	}
}

// TestUpstreamKill kills a node in the middle of a download. The file that it had cached before must survive.
func TestUpstreamKill(t *testing.T) {
	t.Parallel()
	c, mux := newCluster(t, 1, nil), http.NewServeMux()
	n := c.nodes[0]
	c.addUpstream("vendor", serveUpstream(t, mux))
	earlyPath, early := foreignText("early", 10)
	path, text := foreignText("large", 200_000)
	var earlyFetches, fetches atomic.Int32
	mux.HandleFunc(earlyPath, func(w http.ResponseWriter, _ *http.Request) {
		earlyFetches.Add(1)
		w.Write(early)
	})
	mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
		if fetches.Add(1) > 1 {
			w.Write(text)
			return
		}
		w.Write(text[:bytes.Index(text, []byte("PUBLIC 200000 "))]) // this part would be a valid file
		<-r.Context().Done()
	})
	if err := getForeign(n, earlyPath, early); err != nil {
		t.Fatal(err)
	}
	var client sync.WaitGroup
	client.Go(func() {
		if resp, err := once(n, path); err == nil {
			resp.Body.Close()
		}
	})
	downloads := filepath.Join(n.dir, "tmp", "upstream-*", "answer")
	eventually(t, "the download has begun", func() error {
		if files, _ := filepath.Glob(downloads); len(files) == 0 {
			return errors.New("no file")
		}
		return nil
	})
	n.kill()
	client.Wait()
	n.start()
	c.waitHealthy(1)
	cached, _ := filepath.Glob(filepath.Join(n.dir, "upstream", "*", "*"))
	if left, _ := filepath.Glob(downloads); len(cached) != 1 || len(left) != 0 {
		t.Errorf("after the kill the cache has %v and tmp has %v, want only the earlier file", cached, left)
	}
	if err := errors.Join(getForeign(n, path, text), getForeign(n, earlyPath, early)); err != nil || earlyFetches.Load() != 1 {
		t.Errorf("after the kill: %d fetches of the earlier file, want 1: %v", earlyFetches.Load(), err)
	}
}

// TestUpstreamBigFile passes a file of more than 2 GiB through its home node and another node.
func TestUpstreamBigFile(t *testing.T) {
	if os.Getenv("SYMKEEP_E2E_HUGE") == "" {
		t.Skip("it writes several gigabytes: set SYMKEEP_E2E_HUGE=1")
	}
	program, err := buildVariant(rig.Variant{}) // the race detector multiplies the memory that this test limits
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{t: t, dir: diskDir(t), bin: program}
	c.found(2, nil)
	file, err := os.Open(makeHugeELF(t, filepath.Join(c.dir, "huge.debug"), 2<<30))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	info, _ := file.Stat()
	id, _ := validate.Identify(file, info.Size(), "huge.debug")
	path := "/buildid/" + id.IDs[0].BuildID + "/debuginfo"
	c.addUpstream("vendor", serveUpstream(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, file.Name()) })), "--protocol", "debuginfod")
	rss := watchMemory(t, func() map[string]int {
		return map[string]int{"n1": c.nodes[0].cmd.Process.Pid, "n2": c.nodes[1].cmd.Process.Pid}
	})
	begun := time.Now()
	eventually(t, "the file is cached", func() error {
		resp, err := (&http.Client{Transport: singleUse}).Head(c.nodes[0].url() + path)
		if err != nil {
			return err
		}
		if resp.Body.Close(); resp.StatusCode != http.StatusOK {
			return errors.New(resp.Status)
		}
		return nil
	})
	t.Logf("%d bytes fetched in %v", info.Size(), time.Since(begun))
	for _, n := range c.nodes {
		download(t, n, path, file.Name(), info.Size())
	}
	for who, peak := range rss() {
		if t.Logf("peak RSS of %s: %d MiB", who, peak>>20); peak > 200<<20 {
			t.Errorf("peak RSS of %s: %d bytes, want at most 200 MiB", who, peak)
		}
	}
}
