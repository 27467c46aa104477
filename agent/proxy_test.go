package agent_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/node/nodetest/realnode"
)

// A cluster is a real node behind fault-injecting proxies. To the agent, each proxy is one server of the cluster.
type cluster struct {
	*realnode.Node
	t       *testing.T
	proxies []*proxy

	// intercept may change a request, or handle it and return true. Set it before the first request.
	intercept func(p *proxy, w http.ResponseWriter, r *http.Request) bool

	mu     sync.Mutex
	opened []catalog.PackageID
	bodies []uploadBody
}

// An uploadBody is the body of a PUT request that the node accepted.
type uploadBody struct {
	offset, size int64
	header       http.Header
}

// A proxy forwards requests to the node of its cluster.
type proxy struct {
	*httptest.Server
	freezer
	cluster *cluster
}

// newCluster starts proxies in front of a node, and stops them when the test ends.
func newCluster(t *testing.T, n *realnode.Node, proxies int) *cluster {
	c := &cluster{Node: n, t: t}
	for range proxies {
		p := &proxy{cluster: c}
		p.Server = n.Proxy(t, p.serve)
		c.proxies = append(c.proxies, p)
	}
	return c
}

// servers returns a new client for each proxy.
func (c *cluster) servers() []agent.Server {
	var servers []agent.Server
	for _, p := range c.proxies {
		servers = append(servers, c.NewClient(c.t, p.URL))
	}
	return servers
}

// pushGood pushes a package, and expects the verdict good.
func (c *cluster) pushGood(cfg agent.Config) (api.Result, *events) {
	c.t.Helper()
	reported := &events{}
	r, err := agent.Push(c.t.Context(), cfg, c.servers(), reported)
	if err != nil || r.Verdict != catalog.Good {
		c.t.Fatalf("Push = %+v, %v, want good", r, err)
	}
	return r, reported
}

// packages returns the packages that were opened through the proxies, as the node stores them.
func (c *cluster) packages() []catalog.Package {
	c.t.Helper()
	c.mu.Lock()
	ids := slices.Clone(c.opened)
	c.mu.Unlock()
	var packages []catalog.Package
	for _, id := range ids {
		status, err := c.Client.Package(c.t.Context(), id, 0)
		if err != nil {
			c.t.Fatal(err)
		}
		packages = append(packages, status.Package)
	}
	return packages
}

// uploads returns the bodies that the node has accepted.
func (c *cluster) uploads() []uploadBody {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.bodies)
}

// uploaded returns the number and the total size of the uploads.
func (c *cluster) uploaded() (bodies int, size int64) {
	uploads := c.uploads()
	for _, body := range uploads {
		size += body.size
	}
	return len(uploads), size
}

// serve responds to every request, because it records what the node accepts.
func (p *proxy) serve(w http.ResponseWriter, r *http.Request) bool {
	c := p.cluster
	p.waitWhileFrozen(c.t.Context())
	if c.intercept != nil && c.intercept(p, w, r) {
		return true
	}
	p.waitWhileFrozen(c.t.Context())
	p.forward(w, r)
	return true
}

// forward passes a request to the node, even if the agent has disconnected. If the body breaks off, the node receives its beginning.
func (p *proxy) forward(w http.ResponseWriter, r *http.Request) {
	c := p.cluster
	out := r.Clone(c.t.Context())
	if r.ContentLength > 0 {
		body, err := io.ReadAll(r.Body)
		out.Body = io.NopCloser(bytes.NewReader(body))
		if err != nil {
			truncateBody(out, int64(len(body)))
		}
	}
	if stepOf(r) == stepFindings {
		query := out.URL.Query()
		query.Set("limit", "3") // so that small packages have several pages
		out.URL.RawQuery = query.Encode()
	}
	resp, err := c.RoundTrip(out)
	if err != nil {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	defer resp.Body.Close()
	maps.Copy(w.Header(), resp.Header)
	w.Header().Del("Content-Length")
	w.WriteHeader(resp.StatusCode)
	succeeded := resp.StatusCode < http.StatusMultipleChoices
	if succeeded && stepOf(r) == stepOpen {
		c.forwardOpenResponse(w, resp.Body)
		return
	}
	if succeeded && stepOf(r) == stepUpload && r.ContentLength > 0 {
		c.mu.Lock()
		c.bodies = append(c.bodies, uploadBody{uploadOffset(r), r.ContentLength, r.Header})
		c.mu.Unlock()
	}
	io.Copy(w, resp.Body)
}

// forwardOpenResponse records the package.
func (c *cluster) forwardOpenResponse(w io.Writer, body io.Reader) {
	var opened api.OpenResponse
	if json.NewDecoder(body).Decode(&opened) != nil {
		realnode.DropConnection()
	}
	if !opened.Parts {
		c.t.Error(`the response lacks "parts": true, which the API reference tells clients to check`)
	}
	c.mu.Lock()
	if !slices.Contains(c.opened, opened.Package) {
		c.opened = append(c.opened, opened.Package)
	}
	c.mu.Unlock()
	json.NewEncoder(w).Encode(opened)
}

// A step is a kind of request in a push.
type step string

const (
	stepOpen     step = "open"
	stepAnnounce step = "announce"
	stepOffset   step = "offset"
	stepUpload   step = "upload"
	stepCommit   step = "commit"
	stepVerdict  step = "verdict"
	stepFindings step = "findings"
)

// stepOf returns "" for other requests, such as liveness probes.
func stepOf(r *http.Request) step {
	path := r.URL.Path
	switch {
	case r.Method == http.MethodPost && path == "/api/v1/packages":
		return stepOpen
	case r.Method == http.MethodPost && strings.HasSuffix(path, "/files"):
		return stepAnnounce
	case r.Method == http.MethodPut:
		return stepUpload
	case strings.Contains(path, "/blobs/"):
		return stepOffset
	case strings.HasSuffix(path, "/commit"):
		return stepCommit
	case r.URL.Query().Has("wait"):
		return stepVerdict
	case strings.HasSuffix(path, "/files"):
		return stepFindings
	}
	return ""
}

func uploadOffset(r *http.Request) int64 {
	offset, _ := strconv.ParseInt(r.Header.Get(api.HeaderUploadOffset), 10, 64) // a missing header means 0
	return offset
}

// truncateBody makes the body of a request break off.
func truncateBody(r *http.Request, after int64) {
	r.Body = io.NopCloser(io.MultiReader(io.LimitReader(r.Body, after), iotest.ErrReader(io.ErrUnexpectedEOF)))
}

// respondAsProxy sends a response that lacks the headers of a node.
func respondAsProxy(w http.ResponseWriter, r *http.Request, status int, body string) {
	io.Copy(io.Discard, r.Body) // an unread body would reset the connection
	w.Header().Set("Location", "/maintenance")
	w.WriteHeader(status)
	io.WriteString(w, body)
}

// A freezer makes a server behave like a process after SIGSTOP: it accepts connections, but does not respond.
type freezer struct {
	resumed atomic.Pointer[chan struct{}] // nil unless frozen
}

func (f *freezer) freeze() {
	resumed := make(chan struct{})
	f.resumed.CompareAndSwap(nil, &resumed)
}

func (f *freezer) resume() {
	resumed := f.resumed.Swap(nil)
	if resumed != nil {
		close(*resumed)
	}
}

func (f *freezer) waitWhileFrozen(ctx context.Context) {
	resumed := f.resumed.Load()
	if resumed == nil {
		return
	}
	select {
	case <-*resumed:
	case <-ctx.Done():
		realnode.DropConnection()
	}
}

var lastSymID atomic.Uint64

// uniqueSym returns a Breakpad file of at least size bytes with a new debug ID. It compresses very well. Push only such files to
// the shared node.
func uniqueSym(name string, size int) []byte {
	id := fmt.Appendf(nil, "F%031X", lastSymID.Add(1))
	return bytes.Replace(sym(name, 0, size), bytes.Repeat([]byte("0"), len(id)), id, 1)
}

// noisySym is uniqueSym for a file that compresses only to about three quarters of its size.
func noisySym(name string, size int) []byte {
	content := uniqueSym(name, 0)
	random := rand.NewChaCha8([32]byte{})
	noise := make([]byte, 900)
	for len(content) < size {
		random.Read(noise)
		content = fmt.Appendf(content, "PUBLIC 2000 0 f%s\n", base64.StdEncoding.EncodeToString(noise))
	}
	return content
}

// symConfig returns the configuration for a push of one file, a.sym.
func symConfig(t *testing.T, content []byte) agent.Config {
	return config(tree(t, map[string]string{"a.sym": string(content)}))
}
