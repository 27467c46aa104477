//go:build linux

package main

import (
	"context"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
)

// vendorPrefix begins the names of the upstream's modules. Nodes ask it for no others, so a miss of the catalog stays a plain 404.
const vendorPrefix = "vendor"

// A vendor is an upstream with Breakpad files. It pauses in the middle of each file, so that faults hit running downloads.
type vendor struct {
	server *httptest.Server
	midway func(l load, addr string)

	mu     sync.Mutex
	files  []*foreign
	byPath map[string]*foreign
}

// A foreign is a file for which clients ask the upstream.
type foreign struct {
	*file
	sent  *file // nil for a miss, and another file for a wrong answer
	pause time.Duration
	cut   bool // the next download ends in the middle; guarded by vendor.mu
}

// exists reports whether the upstream has the file. Otherwise no node may serve anything for its key.
func (f *foreign) exists() bool { return f.sent == f.file }

// allowed returns the contents that a node may serve for the key.
func (f *foreign) allowed() []*file {
	if f.exists() {
		return []*file{f.file}
	}
	return nil
}

// startVendor starts an upstream, and adds it to the cluster. The caller closes its server.
func startVendor(ctx context.Context, c *crew) (*vendor, error) {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(c.rig.Outside(), "0"))
	if err != nil {
		return nil, err
	}
	v := &vendor{midway: c.midway, byPath: map[string]*foreign{}}
	v.server = &httptest.Server{Listener: l, Config: &http.Server{Handler: v, ReadTimeout: readLimit, WriteTimeout: readLimit}}
	v.server.Start()
	u := catalog.Upstream{Name: "vendor", URL: v.server.URL, Protocol: catalog.ProtocolBreakpad, Only: []string{vendorPrefix + "*"}}
	err = c.operate(ctx, func(ctx context.Context, at *api.Client) error {
		_, err := at.AddUpstream(ctx, api.AddUpstreamRequest{Upstream: u})
		return err
	})
	if err != nil {
		v.server.Close()
		return nil, err
	}
	return v, nil
}

// ServeHTTP implements http.Handler.
func (v *vendor) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	v.mu.Lock()
	f := v.byPath[r.URL.Path]
	cut := f != nil && f.cut
	if cut {
		f.cut = false
	}
	v.mu.Unlock()
	if f == nil || f.sent == nil {
		http.NotFound(w, r)
		return
	}
	b := f.sent.bytes()
	w.Header().Set("Content-Length", strconv.Itoa(len(b)))
	w.Write(b[:len(b)/2])
	_ = http.NewResponseController(w).Flush()
	sleep.For(r.Context(), f.pause)
	v.midway(loadUpstream, r.RemoteAddr)
	if !cut {
		w.Write(b[len(b)/2:])
	}
}

// add returns a file that no node has fetched yet.
func (v *vendor) add(r *rand.Rand) *foreign {
	f := &foreign{file: newFile(r), pause: 20 * time.Millisecond << r.IntN(6)}
	f.name = vendorPrefix + f.name
	f.sent = f.weigh()
	switch r.IntN(15) {
	case 0:
		f.sent = nil
	case 1:
		f.sent = newFile(r)
	case 2:
		f.cut = true
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.files, v.byPath[f.path()] = append(v.files, f), f
	return f
}

// draw returns a new file or an earlier one.
func (v *vendor) draw(r *rand.Rand) *foreign {
	if all := v.snapshot(); len(all) > 0 && r.IntN(2) == 0 {
		return all[r.IntN(len(all))]
	}
	return v.add(r)
}

func (v *vendor) snapshot() []*foreign {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Clone(v.files)
}

// readSomethingForeign is a debugger that asks for a file of the upstream.
func (c *client) readSomethingForeign(ctx context.Context) {
	c.readForeign(ctx, c.anyURL(), c.vendor.draw(c.random), mode(c.random.IntN(int(modes))))
}

// readForeign asks one node for a file of the upstream, and checks the bytes. It returns 200, 404, or 0 if a retry may help. During a
// fault, a 404 is no violation, because its promise covers only the catalog.
func (c *client) readForeign(ctx context.Context, base string, f *foreign, m mode) int {
	q := query{mode: m, file: f.file, from: f.size / 3, to: f.size - 2}
	req, err := q.request(ctx, base)
	if err != nil {
		c.tally.check(err)
		return 0
	}
	var body []byte
	resp, err := c.fresh.Do(req) // follows the redirects with which a node lets a client wait
	if err == nil {
		defer resp.Body.Close()
		body, err = io.ReadAll(resp.Body)
	}
	if err != nil {
		c.tally.count("upstream reads", "no answer")
		return 0
	}
	outcome := strconv.Itoa(resp.StatusCode)
	if !f.exists() {
		outcome += " for a missing or wrong file"
	}
	c.tally.count("upstream reads", outcome)
	switch resp.StatusCode {
	case http.StatusOK, http.StatusPartialContent:
		if err := q.compare(resp, body, f.allowed()); err != nil {
			c.tally.bug("%s %s: %v", req.Method, req.URL, err)
		}
		return http.StatusOK
	case http.StatusNotFound:
		if resp.Header.Get(api.HeaderUpstreamDown) == "" {
			return http.StatusNotFound
		}
	case http.StatusServiceUnavailable, http.StatusInsufficientStorage:
	default:
		c.tally.bug("%s %s: status %d: %.200s", req.Method, req.URL, resp.StatusCode, body)
	}
	return 0
}

// readAllForeign expects every file of the upstream from every node. So no fault may have left a part of a file, or a remembered miss.
func (a *audit) readAllForeign(ctx context.Context) error {
	files := slices.DeleteFunc(a.vendor.snapshot(), func(f *foreign) bool { return !f.exists() })
	var wg sync.WaitGroup
	for i, node := range a.nodes {
		wg.Go(func() {
			first := i * len(files) / len(a.nodes) // so that the nodes wait for different downloads
			for _, f := range slices.Concat(files[first:], files[:first]) {
				if !a.expectForeign(ctx, node.url, f) {
					return
				}
			}
		})
	}
	wg.Wait()
	a.tally.say("audit: %d files of the upstream read from each node", len(files))
	return ctx.Err()
}

func (a *audit) expectForeign(ctx context.Context, base string, f *foreign) bool {
	status := 0
	served := retry(ctx, func() bool {
		status = a.readForeign(ctx, base, f, modeWhole)
		return status == http.StatusOK
	})
	if status == http.StatusNotFound && !a.unhealthy {
		a.tally.bug("audit: GET %s%s: 404 for %v, but the upstream has the file", base, f.path(), retryLimit)
	} else if !served {
		a.tally.late("audit: GET %s%s: the file of the upstream has not arrived after %v", base, f.path(), retryLimit)
	}
	return served
}
