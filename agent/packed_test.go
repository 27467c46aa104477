package agent_test

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
	"symkeep/internal/testenv/fulltest"
)

// packedSize returns how large the packed file of content is.
func packedSize(t *testing.T, name string, content []byte) int64 {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "packed"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	w, err := cab.NewWriter(f, cab.Options{RawSize: int64(len(content)), Name: name})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(content); err != nil {
		t.Fatal(err)
	}
	info, err := w.Close()
	if err != nil {
		t.Fatal(err)
	}
	return info.PackedSize
}

// TestPushPacks: what goes over the line is the packed file, or the raw one where
// nobody takes the other.
func TestPushPacks(t *testing.T) {
	size := 100_000
	if fulltest.Enabled {
		size = 4 << 20 // from this size on, every server is asked first
	}
	for _, tt := range []struct {
		name    string
		prepare func(*testing.T, *cluster, *agent.Config)
		bodies  int
		raw     bool
		sentRaw bool // with a reason that is told
	}{
		{"packed", func(*testing.T, *cluster, *agent.Config) {}, 1, false, false},
		{"asked for raw", func(_ *testing.T, _ *cluster, cfg *agent.Config) { cfg.Raw = true }, 1, true, false},
		{"older nodes", func(_ *testing.T, c *cluster, _ *agent.Config) {
			for _, n := range c.proxies {
				n.rawOnly = true
			}
		}, 1, true, false},
		{"an older node behind the same URL", func(_ *testing.T, c *cluster, _ *agent.Config) {
			c.intercept = func(_ *proxy, _ http.ResponseWriter, r *http.Request) bool {
				if r.Method == "PUT" {
					r.Header.Del(api.HeaderUploadPacked)
				}
				return false
			}
		}, 1, true, true},
		{"no temporary directory", func(t *testing.T, _ *cluster, _ *agent.Config) {
			t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "none"))
		}, 1, true, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newCluster(t, sharedNode(t), wholeFiles, 2)
			content := uniqueSym("a", size)
			want := int64(len(content))
			if !tt.raw {
				want = packedSize(t, "a.sym", content)
			}
			dir := tree(t, map[string]string{"a.sym": string(content)})
			cfg := config(dir)
			tt.prepare(t, c, &cfg)
			var es events
			r, err := agent.Push(t.Context(), cfg, c.servers(), &es)
			if err != nil || r.Verdict != catalog.Good || statuses(r)["a.sym"] != api.FileUploaded {
				t.Fatalf("Push = %+v, %v, want good", r, err)
			}
			if n, bytes := c.uploaded(); n != tt.bodies || bytes != want {
				t.Errorf("%d bodies with %d bytes arrived, want %d with %d", n, bytes, tt.bodies, want)
			}
			if told := len(es.of(agent.EventSentRaw)) > 0; told != tt.sentRaw {
				t.Errorf("event %s = %v, want %v", agent.EventSentRaw, told, tt.sentRaw)
			}
			if r, err = agent.Push(t.Context(), cfg, c.servers(), &es); err != nil || statuses(r)["a.sym"] != api.FileDeduplicated {
				t.Fatalf("second Push = %+v, %v, want it deduplicated", r, err)
			}
			if n, _ := c.uploaded(); n != tt.bodies {
				t.Errorf("second push sent %d bodies, want none", n-tt.bodies)
			}
		})
	}
}

// TestPushFailsOverToAnOlderNode: the node that takes packed files stops in the middle
// of one.
func TestPushFailsOverToAnOlderNode(t *testing.T) {
	t.Parallel()
	for _, size := range []int{100_000, 4 << 20} {
		c := newCluster(t, sharedNode(t), wholeFiles, 2)
		content := uniqueSym("a", size)
		c.proxies[1].rawOnly = true
		c.intercept = func(n *proxy, _ http.ResponseWriter, r *http.Request) bool {
			if r.Method == "PUT" && n == c.proxies[0] {
				dropConnection()
			}
			return false
		}
		r, err := agent.Push(t.Context(), config(tree(t, map[string]string{"a.sym": string(content)})), c.servers(), &events{})
		if err != nil || r.Verdict != catalog.Good {
			t.Fatalf("Push = %+v, %v, want good", r, err)
		}
		if n, bytes := c.uploaded(); n != 1 || bytes != int64(len(content)) {
			t.Errorf("%d bodies with %d bytes arrived, want 1 with %d", n, bytes, len(content))
		}
	}
}

// TestPushAsksBeforePacking: a large file that somebody else has sent since it was
// announced is neither packed nor sent.
func TestPushAsksBeforePacking(t *testing.T) {
	eachProtocol(t, func(t *testing.T, proto protocol) {
		c, other := newCluster(t, sharedNode(t), proto, 1), newCluster(t, sharedNode(t), proto, 1)
		asksFrom := map[protocol]int{inParts: twoParts, wholeFiles: 4 << 20}
		cfg := symConfig(t, uniqueSym("a", asksFrom[proto]))
		var es events
		r, err := agent.Push(t.Context(), cfg, c.servers(), reporterFunc(func(e agent.Event) {
			es.Report(e)
			if e.Event == agent.EventLacking {
				other.pushGood(cfg)
			}
		}))
		if err != nil || r.Verdict != catalog.Good {
			t.Fatalf("Push = %+v, %v, want good", r, err)
		}
		if n, _ := c.uploaded(); n != 0 || len(es.of(agent.EventPacking)) > 0 {
			t.Errorf("%d bodies arrived, %d events of packing; want none", n, len(es.of(agent.EventPacking)))
		}
	})
}

// TestPushLeavesNoFiles: packed files are gone after a push.
func TestPushLeavesNoFiles(t *testing.T) {
	eachProtocol(t, testPushLeavesNoFiles)
}

func testPushLeavesNoFiles(t *testing.T, proto protocol) {
	c := newCluster(t, sharedNode(t), proto, 1)
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	dir := tree(t, map[string]string{"a.sym": string(uniqueSym("a", 100_000)), "b.sym": string(uniqueSym("b", 1000))})
	if _, err := agent.Push(t.Context(), config(dir), c.servers(), &events{}); err != nil {
		t.Fatal(err)
	}
	if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 {
		t.Errorf("%v is left, %v, want nothing", left, err)
	}
}
