package symhttp_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"runtime"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
)

// Stacks returns one empty stack for each thread.
func (w *world) Stacks(_ context.Context, c *api.Crash) (api.Stacks, error) {
	return api.Stacks{ThreadCount: len(c.Threads), Notes: c.Notes}, w.called("stacks %s %s %d, %d bytes", c.Product, c.Version, c.Context, c.StackBytes())
}

// EachCrash finds a crash, a damaged crash and keys in a file that has these words.
func (w *world) EachCrash(ctx context.Context, f api.CrashFile, body io.Reader, visit func(string, dumps.Content) error) error {
	b, err := io.ReadAll(body)
	if err != nil {
		return err
	}
	c := dumps.Content{NoCrash: "no crash", Other: true}
	switch {
	case string(b) == "endless":
		<-ctx.Done()
		return w.called("stopped: %v", context.Cause(ctx))
	case strings.Contains(string(b), "crash"):
		c = dumps.Content{Crash: &api.Crash{Threads: make([]api.CrashThread, 1)}}
	case strings.Contains(string(b), "damaged"):
		c = dumps.Content{NoCrash: "damaged"}
	}
	if f.Find && strings.Contains(string(b), "keys") {
		c.Keys = &dumps.Subject{Queries: []api.FindQuery{{Q: "i/1/i"}}}
	} else if f.Find {
		c.NoKeys = "no keys"
	}
	return visit(f.Name, c)
}

// wantRefusal sends a body of 33 MiB before it reads the answer, as browsers and Python do. The buffers of the sockets are smaller.
func wantRefusal(t *testing.T, addr, path string, status int, lines ...string) answer {
	t.Helper()
	const size, part = 33 << 20, 1 << 20
	c := dial(t, addr)
	defer c.Close()
	c.send(t, request("POST", path, append(lines, fmt.Sprint("Content-Length: ", size))...))
	blanks := strings.Repeat(" ", part)
	for range size / part {
		c.send(t, blanks)
	}
	a, err := c.receive("POST")
	if err != nil || a.StatusCode != status {
		t.Errorf("POST %s with a large body = %+v, %v, want %d", path, a.Response, err, status)
	}
	return a
}

func TestSymbolicateStopsWhenClientLeaves(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells")
	}
	w := newWorld(t)
	c := dial(t, start(t, testConfig(), w.public(t)))
	c.send(t, request("POST", "/api/v1/symbolicate/file", "Content-Length: 7")+"endless")
	c.Close()
	for deadline := time.Now().Add(time.Minute); w.last() != "stopped: the client has closed the connection"; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("the last call is %q, want the work stopped", w.last())
		}
	}
}

// TestSymbolicate accepts a crash that is larger than other JSON bodies may be.
func TestSymbolicate(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	cfg := testConfig()
	cfg.JSONBytes = 64 << 10
	addr := start(t, cfg, w.public(t))
	crash := api.Crash{Product: "app", Threads: []api.CrashThread{{Stack: make([]byte, 100_000)}, {}}}
	if s, err := client(t, addr).Symbolicate(t.Context(), crash); err != nil || s.ThreadCount != 2 || w.last() != "stacks app  0, 100000 bytes" {
		t.Errorf("Symbolicate = %+v, %v, with the call %q", s, err, w.last())
	}
	crash = api.Crash{Threads: []api.CrashThread{{Name: `"[` + strings.Repeat(",", 220_000)}}}
	if _, err := client(t, addr).Symbolicate(t.Context(), crash); err != nil {
		t.Errorf("Symbolicate with commas in a name: %v", err)
	}
	resp, err := http.Post("http://"+addr+"/api/v1/symbolicate", "", strings.NewReader(`{"threads":[`+strings.Repeat("0,", 220_000)+"0]}"))
	if err != nil || resp.Body.Close() != nil || resp.StatusCode != 413 {
		t.Errorf("crash with too many threads = %+v, %v, want 413", resp, err)
	}
	for length, status := range map[int]int{api.MaxCrashBody: 100, api.MaxCrashBody + 1: 413} {
		if a := ask(t, addr, "POST", "/api/v1/symbolicate", fmt.Sprint("Content-Length: ", length), "Expect: 100-continue"); a.StatusCode != status {
			t.Errorf("crash of %d bytes = %d %s, want %d", length, a.StatusCode, a.body, status)
		}
	}
}

// TestSymbolicateRefused gets the reason why a node refuses a large crash, although the node does not read it.
func TestSymbolicateRefused(t *testing.T) {
	t.Parallel()
	var expect atomic.Value
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		expect.Store(r.Header.Get("Expect"))
		w.Header().Set(api.HeaderNode, "old")
		http.NotFound(w, r)
	}))
	defer old.Close()
	_, err := client(t, old.Listener.Addr().String()).Symbolicate(t.Context(), api.Crash{Threads: []api.CrashThread{{Stack: make([]byte, 64<<10)}}})
	if !errors.Is(err, catalog.ErrNotFound) || expect.Load() != "100-continue" {
		t.Errorf("Symbolicate with Expect %q: %v, want ErrNotFound", expect.Load(), err)
	}
}

// TestLargeBodyWithoutToken expects the refusal instead of a reset, and that the node does not read a huge body.
func TestLargeBodyWithoutToken(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.access.API = true
	p := w.public(t)
	p.Pages = func(*api.Client) http.Handler { return http.RedirectHandler("/ui/login", http.StatusSeeOther) }
	addr := start(t, testConfig(), p)
	wantRefusal(t, addr, "/api/v1/symbolicate", 401)
	wantRefusal(t, addr, "/api/v1/symbolicate/file", 401, bearer("wrong"))
	wantRefusal(t, addr, "/ui/find", 303)
	c := dial(t, addr)
	c.send(t, request("POST", "/api/v1/symbolicate/file", "Content-Length: 5000000000")+"x")
	if a := must(c.receive("POST")); a.StatusCode != 401 {
		t.Errorf("answer to the start of a huge body = %d, want 401", a.StatusCode)
	}
}

func TestSymbolicateFile(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	addr := start(t, testConfig(), w.public(t))
	if a := wantRefusal(t, addr, "/api/v1/symbolicate/file", 400, "Content-Type: multipart/form-data; boundary=b"); !strings.Contains(string(a.body), "--data-binary") {
		t.Errorf("answer to a form = %s, want the right flag of curl", a.body)
	}
	c := client(t, addr)
	for _, tt := range []struct {
		file string
		find bool
		want string
	}{
		{"crash keys", false, "stacks"},
		{"crash keys", true, "stacks find frames"},
		{"crash", true, "stacks frames"},
		{"keys", true, "find"},
		{"damaged keys", true, "file: damaged find"},
		{"keys", false, "invalid: file: no crash"},
		{"damaged", false, "invalid: file: damaged"},
		{"damaged", true, "file: damaged"},
		{"nothing", true, "invalid: no keys"},
	} {
		f := api.CrashFile{Size: -1, Product: "a b", Version: "1&2", Context: 3, Find: tt.find}
		out, err := c.SymbolicateFile(t.Context(), f, strings.NewReader(tt.file))
		got := out.NoStacks
		if out.Stacks != nil && w.last() == "stacks a b 1&2 3, 0 bytes" {
			got += " stacks"
		}
		if out.Find != nil {
			got += " find"
		}
		if out.Crash != nil {
			got += " frames"
		}
		if e := (*api.Error)(nil); errors.As(err, &e) && errors.Is(err, catalog.ErrInvalid) {
			got = "invalid: " + strings.TrimSuffix(e.Message, ": "+catalog.ErrInvalid.Error())
		}
		if got = strings.TrimSpace(got); got != tt.want {
			t.Errorf("SymbolicateFile(%q, find %v) = %q, %v, want %q", tt.file, tt.find, got, err, tt.want)
		}
	}
}
