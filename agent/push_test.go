package agent_test

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/freeport"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/realnode"
)

// dial returns real clients.
func dial(t *testing.T, urls ...string) []agent.Server {
	t.Helper()
	var list []agent.Server
	for _, u := range urls {
		c, err := api.NewClient(u)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		list = append(list, c)
	}
	return list
}

func config(paths ...string) agent.Config {
	cfg := agent.DefaultConfig()
	cfg.Product, cfg.Version, cfg.Paths, cfg.Timeout = "app", "1.2.3", paths, time.Minute
	cfg.Probe = time.Minute // so that a busy machine causes no retries
	cfg.Labels = map[string]string{"branch": "main"}
	return cfg
}

// statuses maps the paths of a result to statuses.
func statuses(r api.Result) map[string]api.FileStatus {
	m := map[string]api.FileStatus{}
	for _, f := range r.Files {
		m[f.Path] = f.Status
	}
	return m
}

func codes(findings []catalog.Finding) []string {
	var cs []string
	for _, f := range findings {
		cs = append(cs, string(f.Severity)+" "+f.Code)
	}
	return cs
}

// TestExamplePush runs the example, which cannot run by itself because it needs a server.
func TestExamplePush(t *testing.T) {
	c := newCluster(t, realnode.Start(t), 1)
	t.Setenv("SYMKEEP_SERVER", c.proxies[0].URL)
	t.Setenv("SYMKEEP_TOKEN", requireToken(t, c.Node))
	t.Chdir(tree(t, map[string]string{"build/a.sym": string(uniqueSym("a", 0))}))
	ExamplePush() // it ends the process unless the verdict is good
	if bodies, _ := c.uploaded(); bodies != 1 {
		t.Errorf("the example uploaded %d files, want 1", bodies)
	}
}

// A policy goes with the push.
func TestPushPolicy(t *testing.T) {
	t.Parallel()
	c := newCluster(t, realnode.Start(t), 1)
	cfg := config(tree(t, map[string]string{"a.sym": "MODULE Linux x86_64 0123456789ABCDEF0123456789ABCDEF0 a\n"}))
	cfg.Policy = catalog.Policy{Allow: []string{"SYM-EMPTY"}}
	r, err := agent.Push(t.Context(), cfg, c.servers(), &events{})
	if err != nil || r.Verdict != catalog.Good || r.Judged == nil || !r.Judged.Equal(cfg.Policy) || r.Files[0].Findings[0].Policy != catalog.Allowed {
		t.Errorf("Push = %+v, %v, want good under the policy", r, err)
	}
}

func TestPushGood(t *testing.T) {
	c := newCluster(t, realnode.Shared(t), 1)
	files := map[string]string{"README.txt": "hi", "bin/copy.sym": ""}
	for i := range 8 { // more than one page of files
		files[fmt.Sprintf("bin/lib%d.sym", i)] = string(uniqueSym(fmt.Sprintf("lib%d", i), 1000))
	}
	files["bin/copy.sym"] = files["bin/lib3.sym"]
	dir := tree(t, files)
	var told events
	r, err := agent.Push(t.Context(), config(dir), c.servers(), &told)
	if err != nil || r.Verdict != catalog.Good || r.Package == "" || len(r.Files) != 10 {
		t.Fatalf("Push = %+v, %v, want a good package of 10 files", r, err)
	}
	st := statuses(r)
	if st["README.txt"] != api.FileIgnored || st["bin/lib0.sym"] != api.FileUploaded {
		t.Errorf("statuses = %v, want lib0 uploaded and README ignored", st)
	}
	if both := []api.FileStatus{st["bin/copy.sym"], st["bin/lib3.sym"]}; !slices.Contains(both, api.FileUploaded) || !slices.Contains(both, api.FileDeduplicated) {
		t.Errorf("statuses of equal files = %v, want one uploaded and one deduplicated", both)
	}
	for _, f := range r.Files {
		if f.Path == "bin/lib4.sym" && (f.Kind != catalog.KindBreakpad || len(f.Keys) != 1 || len(f.IDs) != 1) {
			t.Errorf("file = %+v, want what the server found", f)
		}
		if f.Path == "README.txt" && !slices.Equal(codes(f.Findings), []string{"info GEN-UNKNOWN"}) {
			t.Errorf("findings of an ignored file = %v, want one for information", f.Findings)
		}
		if f.Findings == nil || f.Keys == nil || f.IDs == nil {
			t.Errorf("file %s holds a null list: %+v", f.Path, f)
		}
	}
	if p := c.packages(); len(p) != 1 || p[0].Product != "app" || p[0].Version != "1.2.3" || p[0].Labels["branch"] != "main" || p[0].Files != 9 {
		t.Errorf("server has %+v, want the package as described", p)
	}
	if n, _ := c.uploaded(); n != 8 {
		t.Errorf("%d bodies were sent, want 8", n)
	}

	r, err = agent.Push(t.Context(), config(dir), c.servers(), &events{})
	if err != nil || r.Verdict != catalog.Good {
		t.Fatalf("second Push = %+v, %v, want good", r, err)
	}
	if n, _ := c.uploaded(); n != 8 || statuses(r)["bin/lib0.sym"] != api.FileDeduplicated {
		t.Errorf("second push sent %d bodies, want none", n-8)
	}
}

func TestPushOutcomes(t *testing.T) {
	t.Parallel()
	good := string(uniqueSym("foo", 0))
	for _, tt := range []struct {
		name   string
		files  map[string]string
		fault  string // of the validator
		noWait bool
		want   api.Result // Verdict and State
		codes  []string   // of a.pdb
		pushed int        // packages
	}{
		{"failed", map[string]string{"a.pdb": "garbage in a PDB", "b.sym": good}, "", false,
			api.Result{Verdict: catalog.Failed, State: catalog.StateFailed}, []string{"error GEN-UNKNOWN"}, 1},
		{"stuck", map[string]string{"b.sym": good}, "exit", false,
			api.Result{State: catalog.StateStuck}, nil, 1},
		{"no wait", map[string]string{"b.sym": good}, "", true, api.Result{State: catalog.StateCommitted}, nil, 1},
		{"an empty file cannot be stored", map[string]string{"a.pdb": "", "b.sym": good}, "", false,
			api.Result{Verdict: catalog.Failed}, []string{"error GEN-EMPTY"}, 0},
		{"an empty program is left out", map[string]string{"a.dll": "", "b.sym": good}, "", false,
			api.Result{Verdict: catalog.Good, State: catalog.StateGood}, nil, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := realnode.Shared(t)
			if tt.fault != "" {
				n = realnode.Start(t)
				n.BreakValidator(t, tt.fault)
			}
			c := newCluster(t, n, 1)
			cfg := config(tree(t, tt.files))
			cfg.NoWait = tt.noWait
			r, err := agent.Push(t.Context(), cfg, c.servers(), &events{})
			if err != nil || r.Verdict != tt.want.Verdict || r.State != tt.want.State {
				t.Fatalf("Push = %+v, %v, want %+v", r, err, tt.want)
			}
			if len(c.packages()) != tt.pushed || (r.Package != "") != (tt.pushed > 0) {
				t.Errorf("%d packages at the server, result names %q, want %d", len(c.packages()), r.Package, tt.pushed)
			}
			for _, f := range r.Files {
				if f.Path == "a.pdb" && !slices.Equal(codes(f.Findings), tt.codes) {
					t.Errorf("findings of a.pdb = %v, want %v", codes(f.Findings), tt.codes)
				}
			}
		})
	}
}

// TestPushTidies: the line ends of Windows are no part of a version.
func TestPushTidies(t *testing.T) {
	c := newCluster(t, realnode.Shared(t), 1)
	cfg := config(tree(t, map[string]string{"b.sym": string(uniqueSym("foo", 0))}))
	cfg.Product, cfg.Version, cfg.Comment, cfg.Labels = "app ", "1.2.3\r", "Fix it\r\n\r\nAt last\r\n", map[string]string{"branch": "main\r\n"}
	if _, err := agent.Push(t.Context(), cfg, c.servers(), &events{}); err != nil {
		t.Fatal(err)
	}
	got := c.packages()[0]
	if got.Product != "app" || got.Version != "1.2.3" || got.Comment != "Fix it\n\nAt last" || got.Labels["branch"] != "main" {
		t.Errorf("package is %q %q, %q, %q, want no carriage returns and blanks at the ends", got.Product, got.Version, got.Comment, got.Labels)
	}
}

func TestPushErrors(t *testing.T) {
	t.Parallel()
	dir := tree(t, map[string]string{"b.sym": string(uniqueSym("foo", 0))})
	fail := func(status error) func(*proxy, http.ResponseWriter, *http.Request) bool {
		return func(_ *proxy, w http.ResponseWriter, _ *http.Request) bool {
			realnode.Fail(w, status)
			return true
		}
	}
	for _, tt := range []struct {
		name      string
		intercept func(*proxy, http.ResponseWriter, *http.Request) bool
		cfg       func(*agent.Config)
		is        error
		text      string
	}{
		{"permission", fail(api.ErrRefused), nil, api.ErrRefused, "refused"},
		{"unavailable", fail(fmt.Errorf("no leader: %w", catalog.ErrUnavailable)), nil, catalog.ErrUnavailable, "no leader"},
		{"full", fail(fmt.Errorf("12 GiB left, 20 GiB reserved: %w", catalog.ErrFull)), nil, catalog.ErrUnavailable, "12 GiB left"},
		{"invalid", fail(fmt.Errorf("product is banned: %w", catalog.ErrInvalid)), nil, catalog.ErrInvalid, "product is banned"},
		{"no product", nil, func(c *agent.Config) { c.Product = " " }, agent.ErrUsage, "product is empty"},
		{"everything at once", nil, func(c *agent.Config) { c.Version, c.Timeout, c.Uploads = "", 0, 1000 }, agent.ErrUsage, "version is empty\ntimeout 0s"},
		{"a long label", nil, func(c *agent.Config) { c.Labels = map[string]string{"k": strings.Repeat("x", 2000)} }, agent.ErrUsage, "label k"},
		{"no files", nil, func(c *agent.Config) { c.Paths = nil }, agent.ErrUsage, "no PATH"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newCluster(t, realnode.Shared(t), 1)
			c.intercept = tt.intercept
			cfg := config(dir)
			cfg.Timeout = time.Second
			if tt.cfg != nil {
				tt.cfg(&cfg)
			}
			_, err := agent.Push(t.Context(), cfg, c.servers(), &events{})
			if !errors.Is(err, tt.is) || !strings.Contains(errmsg.Line(err), tt.text) {
				t.Errorf("Push = %v, want %q", err, tt.text)
			}
		})
	}
}

// TestPushFailsOver takes each node away at another step.
func TestPushFailsOver(t *testing.T) {
	t.Parallel()
	for _, at := range []step{stepOpen, stepAnnounce, stepOffset, stepUpload, stepCommit, stepVerdict} {
		t.Run(string(at), func(t *testing.T) {
			c := newCluster(t, realnode.Shared(t), 3)
			var victim atomic.Pointer[proxy]
			c.intercept = func(n *proxy, w http.ResponseWriter, r *http.Request) bool {
				if stepOf(r) == at {
					victim.CompareAndSwap(nil, n)
				}
				if victim.Load() == n {
					realnode.DropConnection() // the connection drops; it never answers again
				}
				return false
			}
			size := 1000
			if at == stepOffset {
				size = 1_100_000 // a file that fits into one part needs no offset
			}
			dir := tree(t, map[string]string{"a.sym": string(uniqueSym("a", size)), "b.sym": string(uniqueSym("b", 100))})
			var told events
			r, err := agent.Push(t.Context(), config(dir), c.servers(), &told)
			if err != nil || r.Verdict != catalog.Good {
				t.Fatalf("Push = %+v, %v, want good", r, err)
			}
			if victim.Load() == nil || len(told.of(agent.EventRetry)) == 0 {
				t.Error("no server failed, so nothing was proved")
			}
			if len(c.packages()) != 1 {
				t.Errorf("%d packages were opened, want 1", len(c.packages()))
			}
		})
	}
}

func TestPushDeadServers(t *testing.T) {
	t.Parallel()
	dead := "http://127.0.0.1:" + freeport.Port(t)
	c := newCluster(t, realnode.Shared(t), 1)
	dir := tree(t, map[string]string{"a.sym": string(uniqueSym("a", 0))})
	r, err := agent.Push(t.Context(), config(dir), dial(t, dead, c.proxies[0].URL), &events{})
	if err != nil || r.Verdict != catalog.Good {
		t.Errorf("Push with one dead server = %+v, %v, want good", r, err)
	}
	// TestGivesUp checks how soon this error comes.
	_, err = agent.Push(t.Context(), config(dir), dial(t, dead), &events{})
	if !errors.Is(err, catalog.ErrUnavailable) || !strings.Contains(err.Error(), "cannot connect to any server") {
		t.Errorf("Push with dead servers only = %v, want ErrUnavailable because no server accepts connections", err)
	}
}

func TestPushRefusesOtherCluster(t *testing.T) {
	t.Parallel()
	one, two := newCluster(t, realnode.Shared(t), 1), newCluster(t, realnode.Start(t), 1)
	dir := tree(t, map[string]string{"a.sym": string(uniqueSym("a", 0))})
	_, err := agent.Push(t.Context(), config(dir), dial(t, one.proxies[0].URL, two.proxies[0].URL), &events{})
	if !errors.Is(err, agent.ErrOtherCluster) || !strings.Contains(err.Error(), string(one.ClusterID)) || !strings.Contains(err.Error(), string(two.ClusterID)) {
		t.Errorf("Push = %v, want ErrOtherCluster with both ids", err)
	}
	n1, _ := one.uploaded()
	n2, _ := two.uploaded()
	if n1+n2 != 0 {
		t.Errorf("%d files were sent, want none", n1+n2)
	}
}

// TestPushCommitLacks tells the agent that the cluster has a blob, which the commit then finds missing.
func TestPushCommitLacks(t *testing.T) {
	c := newCluster(t, realnode.Shared(t), 1)
	var commits atomic.Int32
	c.intercept = func(p *proxy, w http.ResponseWriter, r *http.Request) bool {
		if stepOf(r) == stepCommit {
			commits.Add(1)
		}
		if stepOf(r) != stepAnnounce {
			return false
		}
		p.forward(httptest.NewRecorder(), r)
		json.NewEncoder(w).Encode(api.AddFilesResponse{})
		return true
	}
	r, _ := c.pushGood(symConfig(t, uniqueSym("a", 0)))
	if statuses(r)["a.sym"] != api.FileUploaded || commits.Load() != 2 {
		t.Errorf("Push = %+v after %d commits, want an uploaded file after 2", r, commits.Load())
	}
}

// TestPushSameFileTogether holds the uploads of two pushes until both send the same file. The proxy hides the node's advice to wait,
// which a client may ignore.
func TestPushSameFileTogether(t *testing.T) {
	t.Parallel()
	c := newCluster(t, realnode.Shared(t), 1)
	var started atomic.Int32
	var gate freezer
	gate.freeze()
	c.intercept = func(_ *proxy, w http.ResponseWriter, r *http.Request) bool {
		if stepOf(r) == stepOffset {
			respondAsProxy(w, r, http.StatusOK, `{"offset": 0}`)
			return true
		}
		if stepOf(r) != stepUpload {
			return false
		}
		if uploadOffset(r) == 0 && started.Add(1) == 2 {
			gate.resume()
		}
		gate.waitWhileFrozen(t.Context())
		return false
	}
	cfg := symConfig(t, uniqueSym("a", 1_100_000))
	cfg.Raw = true
	var pushes sync.WaitGroup
	for range 2 {
		servers := c.servers()
		pushes.Go(func() {
			r, err := agent.Push(t.Context(), cfg, servers, &events{})
			if err != nil || r.Verdict != catalog.Good {
				t.Errorf("Push = %+v, %v, want good", r, err)
			}
		})
	}
	pushes.Wait()
}

// TestPushInterrupted stops a push during its second upload; the same command
// then sends what is missing.
func TestPushInterrupted(t *testing.T) {
	c := newCluster(t, realnode.Shared(t), 1)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	large, small := uniqueSym("large", 500_000), uniqueSym("small", 200_000)
	smallDigest := catalog.Digest(sha256.Sum256(small)).String()
	largeStored := make(chan struct{})
	c.intercept = func(_ *proxy, _ http.ResponseWriter, r *http.Request) bool {
		if stepOf(r) == stepUpload && strings.HasSuffix(r.URL.Path, smallDigest) && ctx.Err() == nil {
			select {
			case <-largeStored:
			case <-ctx.Done():
			}
			cancel()
			realnode.DropConnection()
		}
		return false
	}
	cfg := config(tree(t, map[string]string{"large.sym": string(large), "small.sym": string(small)}))
	cfg.Uploads = 1
	r, err := agent.Push(ctx, cfg, c.servers(), stopper{agent.EventUploaded, func() { close(largeStored) }})
	var stopped *agent.Interrupted
	if !errors.As(err, &stopped) || !errors.Is(err, context.Canceled) || stopped.Committed || stopped.Package != r.Package || stopped.Done != int64(len(large)) {
		t.Fatalf("Push = %+v, %v, want an Interrupted that counts the large file alone", r, err)
	}
	realnode.Eventually(t, "the catalog lists the large file", func() bool { // receipts are recorded in the background
		_, complete, err := c.Client.UploadOffset(t.Context(), r.Package, sha256.Sum256(large))
		return err == nil && complete
	})
	_, before := c.uploaded()
	r, err = agent.Push(t.Context(), cfg, c.servers(), &events{})
	if err != nil || r.Verdict != catalog.Good || statuses(r)["large.sym"] != api.FileDeduplicated {
		t.Fatalf("second Push = %+v, %v, want good without the large file", r, err)
	}
	if _, after := c.uploaded(); after-before > int64(len(small)) {
		t.Errorf("second push sent %d bytes, want at most %d", after-before, len(small))
	}
}

// TestInterruptedText: bytes are counted once there are some to send.
func TestInterruptedText(t *testing.T) {
	const again = "interrupted: nothing was published; run the same command again"
	for _, tt := range []struct {
		total int64
		want  string
	}{{0, again}, {2 << 10, again + " to upload the rest (0 B of 2.0 KiB already uploaded)"}} {
		if got := (&agent.Interrupted{Package: "p", Total: tt.total}).Error(); got != tt.want {
			t.Errorf("text with %d bytes to send = %q, want %q", tt.total, got, tt.want)
		}
	}
}

// A stopper cancels, or does something else, at an event.
type stopper struct {
	at     agent.EventKind
	cancel context.CancelFunc
}

func (s stopper) Report(e agent.Event) {
	if e.Event == s.at {
		s.cancel()
	}
}

func TestPushInterruptedLate(t *testing.T) {
	dir := tree(t, map[string]string{"a.sym": string(uniqueSym("a", 0))})
	for _, tt := range []struct {
		name      string
		at        agent.EventKind
		intercept bool // at the commit
		text      string
	}{
		{"scanned", agent.EventScanned, false, "nothing was uploaded"},
		{"opened", agent.EventOpened, false, "run the same command again"},
		{"committing", "", true, "interrupted while committing package"},
		{"committed", agent.EventCommitted, false, "is committed and will be validated"},
	} {
		c := newCluster(t, realnode.Shared(t), 1)
		ctx, cancel := context.WithCancel(t.Context())
		c.intercept = func(_ *proxy, _ http.ResponseWriter, r *http.Request) bool {
			if !tt.intercept || !strings.HasSuffix(r.URL.Path, "/commit") {
				return false
			}
			io.Copy(io.Discard, r.Body)
			cancel()
			<-r.Context().Done()
			return true
		}
		_, err := agent.Push(ctx, config(dir), c.servers(), stopper{tt.at, cancel})
		cancel()
		var stopped *agent.Interrupted
		if !errors.As(err, &stopped) || !strings.Contains(err.Error(), tt.text) {
			t.Errorf("Push stopped when %s = %v, want %q", tt.name, err, tt.text)
		}
	}
}

// TestPushSeesChange lets a file change after the scan, the second time without a trace.
func TestPushSeesChange(t *testing.T) {
	then := time.Now().Add(-time.Hour)
	for name, after := range map[string][]byte{"longer": uniqueSym("a", 5000), "as long and as old": uniqueSym("a", 1000)} {
		c := newCluster(t, realnode.Shared(t), 1)
		dir := tree(t, map[string]string{"a.sym": string(uniqueSym("a", 1000))})
		file := filepath.Join(dir, "a.sym")
		os.Chtimes(file, then, then)
		c.intercept = func(_ *proxy, _ http.ResponseWriter, r *http.Request) bool {
			if strings.HasSuffix(r.URL.Path, "/files") {
				os.WriteFile(file, after, 0o644)
				os.Chtimes(file, then, then)
			}
			return false
		}
		_, err := agent.Push(t.Context(), config(dir), c.servers(), &events{})
		if !errors.Is(err, agent.ErrChanged) || !strings.Contains(err.Error(), "a.sym") {
			t.Errorf("%s: Push = %v, want ErrChanged that names a.sym", name, err)
		}
		if n, _ := c.uploaded(); n != 0 {
			t.Errorf("%s: %d bodies were accepted, want none", name, n)
		}
	}
}

// TestIgnoredMayGo removes an ignored file after the scan.
func TestIgnoredMayGo(t *testing.T) {
	c := newCluster(t, realnode.Shared(t), 1)
	for name, run := range map[string]func(agent.Config, agent.Reporter) (api.Result, error){
		"Check": func(cfg agent.Config, r agent.Reporter) (api.Result, error) { return agent.Check(t.Context(), cfg, r) },
		"Push": func(cfg agent.Config, r agent.Reporter) (api.Result, error) {
			return agent.Push(t.Context(), cfg, c.servers(), r)
		},
	} {
		dir := tree(t, map[string]string{"a.sym": string(uniqueSym("a", 0)), "b.log": "hi"})
		r, err := run(config(dir), stopper{agent.EventScanned, func() { os.Remove(filepath.Join(dir, "b.log")) }})
		if err != nil || r.Verdict != catalog.Good || len(r.Files) != 2 {
			t.Fatalf("%s = %+v, %v, want two files and good", name, r, err)
		}
		if f := r.Files[1]; f.Status != api.FileIgnored || !slices.Equal(codes(f.Findings), []string{"info GEN-UNKNOWN"}) {
			t.Errorf("%s: ignored file = %+v, want the reason", name, f)
		}
	}
}

// TestPushPackageGone deletes the package before the agent has seen its verdict.
func TestPushPackageGone(t *testing.T) {
	c := newCluster(t, realnode.Shared(t), 1)
	deletePackage := func() {
		id := c.packages()[0].ID
		realnode.Eventually(t, "the package is deleted", func() bool { return c.Client.Delete(t.Context(), id, api.DeleteRequest{By: "test"}) == nil })
	}
	_, err := agent.Push(t.Context(), symConfig(t, uniqueSym("a", 0)), c.servers(), stopper{agent.EventCommitted, deletePackage})
	if err == nil || !strings.Contains(err.Error(), "is trashed, so there is no verdict") {
		t.Errorf("Push = %v, want an error about the state", err)
	}
}

func TestPushOverdue(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t, realnode.Simulate(t), 1)
		c.intercept = func(_ *proxy, w http.ResponseWriter, r *http.Request) bool {
			if stepOf(r) != stepVerdict {
				return false
			}
			time.Sleep(100 * time.Millisecond)
			realnode.Rewrite(c.Node, w, r, func(status *api.PackageStatus) { status.State = catalog.StateCommitted })
			return true
		}
		cfg := config(tree(t, map[string]string{"a.sym": string(sym("a", 1, 0))}))
		cfg.Timeout = time.Second
		r, err := agent.Push(t.Context(), cfg, c.servers(), &events{})
		if !errors.Is(err, catalog.ErrUnavailable) || !strings.Contains(err.Error(), "no verdict") || r.Package == "" {
			t.Errorf("Push = %+v, %v, want ErrUnavailable about the package", r, err)
		}
	})
}

// TestPushKnown loses all servers once the package is committed: what is known of it is told.
func TestPushKnown(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := realnode.Simulate(t)
		dir := tree(t, map[string]string{"a.sym": string(sym("a", 1, 0))})
		for _, tt := range []struct{ at, text string }{
			{"", "is committed, but its verdict could not be retrieved (see `symkeep package show "},
			{"/files", "is good, but its findings could not be retrieved (see `symkeep package show "},
		} {
			c := newCluster(t, n, 1)
			c.intercept = func(_ *proxy, w http.ResponseWriter, r *http.Request) bool {
				lost := r.Method == http.MethodGet && strings.HasPrefix(r.URL.Path, "/api/v1/packages/") && strings.HasSuffix(r.URL.Path, tt.at)
				if lost {
					realnode.Fail(w, fmt.Errorf("no leader: %w", catalog.ErrUnavailable))
				}
				return lost
			}
			cfg := config(dir)
			cfg.Timeout = 10 * time.Second
			_, err := agent.Push(t.Context(), cfg, c.servers(), &events{})
			if !errors.Is(err, catalog.ErrUnavailable) || !strings.Contains(err.Error(), tt.text) {
				t.Errorf("Push without answers to GET %q = %v, want ErrUnavailable, %q", tt.at, err, tt.text)
			}
		}
	})
}

func TestCheck(t *testing.T) {
	good := string(sym("foo", 1, 0))
	for _, tt := range []struct {
		name  string
		files map[string]string
		want  catalog.Verdict
		codes map[string][]string
	}{
		{"good", map[string]string{"b.sym": good, "notes.txt": "hi"}, catalog.Good, map[string][]string{"notes.txt": {"info GEN-UNKNOWN"}}},
		{"failed", map[string]string{"b.sym": good, "a.dll": "<html>login</html>"}, catalog.Failed, map[string][]string{"a.dll": {"error GEN-HTML"}}},
		{"empty", map[string]string{"b.sym": good, "a.pdb": ""}, catalog.Failed, map[string][]string{"a.pdb": {"error GEN-EMPTY"}}},
		{"empty program", map[string]string{"b.sym": good, "a.dll": ""}, catalog.Good, map[string][]string{"a.dll": {"warning GEN-EMPTY"}}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r, err := agent.Check(t.Context(), agent.Config{Paths: []string{tree(t, tt.files)}}, &events{})
			if err != nil || r.Verdict != tt.want || r.Package != "" || r.State != "" {
				t.Fatalf("Check = %+v, %v, want %s", r, err, tt.want)
			}
			for _, f := range r.Files {
				if !slices.Equal(codes(f.Findings), tt.codes[f.Path]) && !(len(f.Findings) == 0 && tt.codes[f.Path] == nil) {
					t.Errorf("findings of %s = %v, want %v", f.Path, codes(f.Findings), tt.codes[f.Path])
				}
			}
			if st := statuses(r); st["b.sym"] != api.FileChecked || (tt.name == "good" && st["notes.txt"] != api.FileIgnored) {
				t.Errorf("statuses = %v, want checked and ignored", st)
			}
		})
	}
}

// TestPushToken: every request of a push comes with the token.
func TestPushToken(t *testing.T) {
	t.Parallel()
	c := newCluster(t, realnode.Start(t), 1)
	secret := requireToken(t, c.Node)
	cfg := config(tree(t, map[string]string{"a.sym": string(sym("a", 1, 1000))}))
	if _, err := agent.Push(t.Context(), cfg, c.servers(), &events{}); !agent.IsRefused(err) || !strings.Contains(errmsg.Line(err), "SYMKEEP_TOKEN") {
		t.Errorf("Push without a token = %v, want a refusal that names SYMKEEP_TOKEN", err)
	}
	cfg.Token = secret[:20]
	if _, err := agent.Push(t.Context(), cfg, c.servers(), &events{}); !errors.Is(err, agent.ErrUsage) {
		t.Errorf("Push with a part of a token = %v, want ErrUsage", err)
	}
	cfg.Token = secret
	if r, err := agent.Push(t.Context(), cfg, c.servers(), &events{}); err != nil || r.Verdict != catalog.Good {
		t.Errorf("Push with a token = %+v, %v", r, err)
	}
}
