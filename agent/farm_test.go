package agent_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/agent"
	"symkeep/internal/api"
	blob "symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/node/nodetest/realnode"
)

// twoParts is the size of a file that needs two parts if it is sent uncompressed.
const twoParts = blob.MaxPartBytes + 1000

// announce opens a package without an agent, and returns the first part of each file.
func announce(t *testing.T, n *realnode.Node, size int, digests ...catalog.Digest) []blob.Part {
	t.Helper()
	opened, err := n.Client.Open(t.Context(), api.OpenRequest{IdempotencyKey: rand.Text(), Product: "engine", Version: "1"})
	if err != nil {
		t.Fatal(err)
	}
	var request api.AddFilesRequest
	var parts []blob.Part
	for i, d := range digests {
		request.Files = append(request.Files, api.FileEntry{Path: fmt.Sprint(i, ".sym"), Size: int64(size), SHA256: d})
		parts = append(parts, blob.Part{Package: opened.Package, Digest: d, Encoding: blob.Raw})
	}
	if _, err := n.Client.AddFiles(t.Context(), opened.Package, request); err != nil {
		t.Fatal(err)
	}
	return parts
}

// beginUpload becomes the sender of a file, and sends its beginning.
func beginUpload(t *testing.T, n *realnode.Node, p blob.Part, beginning []byte) {
	t.Helper()
	if _, err := n.Client.FindParts(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	if _, err := n.Client.SendPart(t.Context(), p, api.PartBody{Reader: bytes.NewReader(beginning), Size: int64(len(beginning))}); err != nil {
		t.Fatal(err)
	}
}

// forwardOffset forwards a request for the upload offset, and returns the node's response.
func (p *proxy) forwardOffset(w http.ResponseWriter, r *http.Request) (progress blob.Progress) {
	response := httptest.NewRecorder()
	p.forward(response, r)
	if err := json.Unmarshal(response.Body.Bytes(), &progress); err != nil {
		p.cluster.t.Error(err)
	}
	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.Code)
	response.Body.WriteTo(w)
	return progress
}

// commitInBackground starts a push that must succeed, and does not wait for the verdict.
func (c *cluster) commitInBackground(pushes *sync.WaitGroup, cfg agent.Config) {
	cfg.NoWait = true
	servers := c.servers()
	pushes.Go(func() {
		if _, err := agent.Push(c.t.Context(), cfg, servers, &events{}); err != nil {
			c.t.Errorf("Push: %v", err)
		}
	})
}

// TestJobsShareOneUpload holds back all uploads until five jobs have asked about the same file or started to send it.
func TestJobsShareOneUpload(t *testing.T) {
	t.Parallel()
	// The limits allow for one lease that expires on a busy machine. The first job sends a small file without asking.
	for size, maxCopies := range map[int]int{twoParts: 2, 20_000: 3} {
		const jobs = 5
		c := newCluster(t, realnode.Shared(t), 1)
		var seen sync.Map
		var started atomic.Int32
		var gate freezer
		gate.freeze()
		arrived := func(r *http.Request) {
			_, repeated := seen.LoadOrStore(r.URL.Path, true)
			if !repeated && started.Add(1) == jobs {
				gate.resume()
			}
		}
		c.intercept = func(p *proxy, w http.ResponseWriter, r *http.Request) bool {
			switch stepOf(r) {
			case stepOffset:
				p.forward(w, r)
				arrived(r)
				return true
			case stepUpload:
				arrived(r)
				gate.waitWhileFrozen(t.Context())
			}
			return false
		}
		content := uniqueSym("a", size)
		cfg := symConfig(t, content)
		cfg.Raw = true
		var pushes sync.WaitGroup
		for range jobs {
			c.commitInBackground(&pushes, cfg)
		}
		pushes.Wait()
		if _, sent := c.uploaded(); sent > int64(maxCopies*len(content)) {
			t.Errorf("%d jobs sent %d bytes for a file of %d, want at most %d copies", jobs, sent, len(content), maxCopies)
		}
	}
}

// TestStalledSenderIsReplaced lets a job of another product stop in the middle of a file. A push with a scoped token must send
// only the rest.
func TestStalledSenderIsReplaced(t *testing.T) {
	t.Parallel()
	c := newCluster(t, realnode.Start(t), 1)
	content := uniqueSym("a", 50_000)
	cfg := symConfig(t, content)
	cfg.Raw = true
	cfg.Token = requireToken(t, c.Node)
	stalled := announce(t, c.Node, len(content), sha256.Sum256(content))[0]
	beginUpload(t, c.Node, stalled, content[:30_000])
	var toldToWait atomic.Bool
	c.intercept = func(p *proxy, w http.ResponseWriter, r *http.Request) bool {
		if stepOf(r) != stepOffset {
			return false
		}
		toldToWait.Store(p.forwardOffset(w, r).OtherSender)
		return true
	}

	_, reported := c.pushGood(cfg)
	if toldToWait.Load() {
		t.Error("the push gave up waiting, want the node to replace the stalled sender")
	}
	if _, sent := c.uploaded(); sent != int64(len(content)-30_000) {
		t.Errorf("the push sent %d bytes, want the remaining %d", sent, len(content)-30_000)
	}
	if retries := reported.of(agent.EventRetry); len(retries) > 0 {
		t.Errorf("waiting for another job caused the retries %+v", retries)
	}
}

// TestSlowSenderStepsBack tells a push after its first part that another one has taken over. It must ask again before it continues.
func TestSlowSenderStepsBack(t *testing.T) {
	t.Parallel()
	c := newCluster(t, realnode.Shared(t), 1)
	var asked atomic.Int32
	var toldToWait atomic.Bool
	c.intercept = func(p *proxy, w http.ResponseWriter, r *http.Request) bool {
		if stepOf(r) == stepOffset {
			asked.Add(1)
		}
		isFirstPart := stepOf(r) == stepUpload && uploadOffset(r) == 0
		if !isFirstPart || toldToWait.Swap(true) {
			return false
		}
		p.forward(httptest.NewRecorder(), r)
		respondAsProxy(w, r, http.StatusOK, `{"offset": 1000000, "other_sender": true}`)
		return true
	}
	cfg := symConfig(t, uniqueSym("a", twoParts))
	cfg.Raw = true
	cfg.Uploads = 1
	c.pushGood(cfg)
	if asked.Load() != 2 {
		t.Errorf("the push asked for the offset %d times, want 2", asked.Load())
	}
}

// TestBusyNodeMakesUploadsWait exhausts each of a node's two upload limits, and expects that a push sends nothing twice.
func TestBusyNodeMakesUploadsWait(t *testing.T) {
	t.Parallel()
	const limit = 64
	n := realnode.Start(t)
	var digests []catalog.Digest
	for i := range byte(limit) {
		digests = append(digests, catalog.Digest{1, i})
	}
	others := announce(t, n, twoParts, digests...)

	t.Run("requests", func(t *testing.T) {
		var requests sync.WaitGroup
		defer requests.Wait()
		rest, writer := io.Pipe()
		defer writer.Close()
		for _, p := range others {
			body := io.MultiReader(bytes.NewReader(make([]byte, 10_000)), rest)
			requests.Go(func() { n.Client.SendPart(t.Context(), p, api.PartBody{Reader: body, Size: 20_000}) })
		}
		realnode.Eventually(t, "all upload slots are taken", func() bool { return hasMetric(n, fmt.Sprint("symkeep_http_uploads ", limit)) })
		c := newCluster(t, n, 1)
		var puts atomic.Int32
		c.intercept = func(_ *proxy, _ http.ResponseWriter, r *http.Request) bool {
			if stepOf(r) == stepUpload {
				puts.Add(1)
				time.AfterFunc(300*time.Millisecond, func() { writer.Close() }) // gives the node time to reject it
			}
			return false
		}
		c.pushGood(symConfig(t, uniqueSym("a", 0)))
		if puts.Load() != 1 {
			t.Errorf("the file was sent %d times, want once", puts.Load())
		}
	})

	t.Run("large files", func(t *testing.T) {
		for _, p := range others {
			p.Offset = 1 // an early part opens a session without allocating its buffers
			beginUpload(t, n, p, []byte("a"))
		}
		c := newCluster(t, n, 1)
		var asked, puts atomic.Int32
		c.intercept = func(_ *proxy, _ http.ResponseWriter, r *http.Request) bool {
			if stepOf(r) == stepUpload {
				puts.Add(1)
			}
			if stepOf(r) == stepOffset && asked.Add(1) == 3 {
				// Complete one of the other files. Its digest is wrong, but that frees its session too.
				for _, offset := range []int64{0, twoParts / 2} {
					p := others[0]
					p.Offset = offset
					n.Client.SendPart(t.Context(), p, api.PartBody{Reader: bytes.NewReader(make([]byte, twoParts/2)), Size: twoParts / 2})
				}
			}
			return false
		}
		c.pushGood(config(tree(t, map[string]string{"large.sym": string(uniqueSym("a", twoParts)), "small.sym": string(uniqueSym("b", 0))})))
		if puts.Load() != 2 {
			t.Errorf("two files were sent in %d requests, want 2", puts.Load())
		}
	})
}

// hasMetric reports whether the node's metrics contain a line.
func hasMetric(n *realnode.Node, line string) bool {
	resp, err := http.Get(n.URL + "/metrics")
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return strings.Contains(string(text), "\n"+line+"\n")
}

func TestTwoNodes(t *testing.T) {
	t.Parallel()
	first := realnode.Start(t)
	second := realnode.Start(t, first)
	t.Run("one node collects a contended file", func(t *testing.T) { testOneCollector(t, first, second) })
	t.Run("the queue advances on the other node", func(t *testing.T) { testRemoteQueueProgress(t, first, second) })
}

// testOneCollector expects that a job is directed to the node where another job has asked first, even before any data has arrived.
func testOneCollector(t *testing.T, first, second *realnode.Node) {
	const size = 8 << 20 // for such a file, a node waits 2 seconds for its peers
	var attempt byte
	realnode.Eventually(t, "the second job is told to wait for the first", func() bool { // on a busy machine, the nodes' timeouts may expire
		attempt++
		d := catalog.Digest{2, attempt}
		early := announce(t, first, size, d)[0]
		late := announce(t, second, size, d)[0]
		sending, err := first.Client.FindParts(t.Context(), early)
		if err != nil || sending.OtherSender {
			t.Fatalf("FindParts of the first job = %+v, %v, want permission to send", sending, err)
		}
		waiting, err := second.Client.FindParts(t.Context(), late)
		if err != nil || attempt > 30 {
			t.Fatalf("FindParts of the second job = %+v, %v, want it to wait for node %s", waiting, err, sending.Node)
		}
		return waiting.OtherSender && waiting.Node == sending.Node
	})
}

// A queueObserver passes the queue status that a waiting push receives to a function.
type queueObserver struct {
	*api.Client
	observe func(api.QueueProgress)
}

func (o *queueObserver) Package(ctx context.Context, id catalog.PackageID, wait time.Duration) (api.PackageStatus, error) {
	status, err := o.Client.Package(ctx, id, wait)
	if err == nil {
		o.observe(status.Queue)
	}
	return status, err
}

// testRemoteQueueProgress waits for a verdict on one node while the other node validates an earlier package. TestQueueIsProgress
// checks that such progress extends the timeout.
func testRemoteQueueProgress(t *testing.T, first, second *realnode.Node) {
	first.BreakValidator(t, "count")
	second.BreakValidator(t, "count")
	cfg := symConfig(t, uniqueSym("earlier", 0))
	cfg.NoWait = true
	earlier, err := agent.Push(t.Context(), cfg, []agent.Server{first.Client}, &events{})
	if err != nil {
		t.Fatal(err)
	}
	var claim *catalog.Claim
	realnode.Eventually(t, "a node validates the earlier package", func() bool {
		status, _ := first.Client.Package(t.Context(), earlier.Package, 0)
		claim = status.Claim
		return claim != nil
	})
	idle := first
	if claim.Node == first.ID {
		idle = second
	}
	idle.BreakValidator(t, "hang") // so that the later package makes no progress of its own

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	counts := map[int]bool{}
	server := &queueObserver{idle.Client, func(queue api.QueueProgress) {
		if queue.Ahead == 1 && queue.Checked > 0 {
			counts[queue.Checked] = true
		}
		if len(counts) == 2 {
			cancel()
		}
	}}
	_, err = agent.Push(ctx, symConfig(t, uniqueSym("later", 0)), []agent.Server{server}, &events{})
	if len(counts) < 2 {
		t.Errorf("Push = %v after seeing the file counts %v, want it to see the earlier package advance", err, counts)
	}
}
