package bucketbackup_test

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/machinetest"
)

// requestOutage is longer than a node needs to conclude that an object is unreadable.
const requestOutage = 20 * time.Second

// A requestFault replaces the response to a request. send passes the request to the bucket.
type requestFault struct {
	name    string
	respond func(send func() (*http.Response, error)) (*http.Response, error)
}

var truncatedResponse = requestFault{"truncated", func(send func() (*http.Response, error)) (*http.Response, error) {
	resp, err := send()
	if err == nil {
		resp.Body = io.NopCloser(iotest.ErrReader(io.ErrUnexpectedEOF))
	}
	return resp, err
}}

var requestFaults = []requestFault{
	truncatedResponse,
	{"response-lost", func(send func() (*http.Response, error)) (*http.Response, error) {
		if resp, err := send(); err == nil {
			resp.Body.Close()
		}
		return nil, errors.New("connection reset by peer")
	}},
	{"500", refusal(http.StatusInternalServerError, "InternalError")},
	{"503", refusal(http.StatusServiceUnavailable, "SlowDown")},
}

func refusal(status int, code string) func(func() (*http.Response, error)) (*http.Response, error) {
	return func(func() (*http.Response, error)) (*http.Response, error) {
		w := httptest.NewRecorder()
		buckettest.Refuse(w, status, code)
		return w.Result(), nil
	}
}

// A requestPoint is the nth request with a method and key.
type requestPoint struct {
	request string
	n       int
}

// changingKey matches the keys that differ between runs.
var changingKey = regexp.MustCompile(`(catalog|check)/.+`)

func describeRequest(r *http.Request) string {
	method, key := r.Method, r.URL.Path
	if query := r.URL.Query(); query.Has("prefix") {
		method, key = "LIST", query.Get("prefix")
	}
	_, key, _ = strings.Cut(key, buckettest.Prefix+"/")
	return fmt.Sprintf("%s-%.24s", method, strings.ReplaceAll(changingKey.ReplaceAllString(key, "$1/N"), "/", ":"))
}

// A failingRequest is a link to the bucket on which one request fails for requestOutage, beginning at a point. All others succeed.
type failingRequest struct {
	next   http.RoundTripper
	target requestPoint
	fault  requestFault

	mu     sync.Mutex
	counts map[string]int // nil until the backup begins
	points []requestPoint
	until  time.Time // zero until the point is reached
}

func (f *failingRequest) arm() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.counts = map[string]int{}
}

func (f *failingRequest) fails(request string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.counts == nil {
		return false
	}
	f.counts[request]++
	point := requestPoint{request, f.counts[request]}
	f.points = append(f.points, point)
	if point == f.target {
		f.until = time.Now().Add(requestOutage)
	}
	return request == f.target.request && time.Now().Before(f.until)
}

func (f *failingRequest) RoundTrip(r *http.Request) (*http.Response, error) {
	send := func() (*http.Response, error) { return f.next.RoundTrip(r) }
	if f.fails(describeRequest(r)) {
		return f.fault.respond(send)
	}
	return send()
}

// backUpThrough starts a cluster with a cold file and a backup. Then it arms the link, and backs up a new package.
func backUpThrough(t *testing.T, link *failingRequest) (*machinetest.Machine, []machinetest.File) {
	m, files := machinetest.New(t, buckettest.NewMemory()), []machinetest.File{machinetest.NewFile(1, 300), machinetest.NewFile(2, 300)}
	m.Server.Versioning.Store(true)
	link.next = m.Link
	m.Transport = link
	m.Boot()
	m.Must(m.Backups.SetBucket(t.Context(), api.SetBucketRequest{URL: machinetest.BucketURL}))
	m.Push("cold", files[0])
	m.KeepLocal(time.Second)
	m.AwaitCopies(files[0], 0)
	m.KeepLocal(time.Hour)
	m.BackUp()
	link.arm()
	m.Push("new", files[1])
	m.BackUp()
	return m, files
}

// TestBucketFailingRequests makes each request of a backup fail for a while. The backup has to finish without an operator, and the
// cluster must not conclude that it has a rival or has lost an object. Without the tag slow, the seed picks a sample.
func TestBucketFailingRequests(t *testing.T) {
	t.Parallel()
	var recorder failingRequest
	now := time.Now()
	synctest.Test(t, func(t *testing.T) { // unlike Simulate, it returns when it has finished
		time.Sleep(time.Until(now))
		t.Cleanup(func() { time.Sleep(time.Minute) })
		backUpThrough(t, &recorder)
	})
	slices.SortFunc(recorder.points, func(a, b requestPoint) int { return cmp.Or(cmp.Compare(a.request, b.request), a.n-b.n) })
	var links []*failingRequest
	for _, point := range recorder.points {
		for _, fault := range requestFaults {
			links = append(links, &failingRequest{target: point, fault: fault})
		}
	}
	t.Logf("%d requests, %d faults each", len(recorder.points), len(requestFaults))
	for _, i := range rand.New(rand.NewPCG(*firstSeed, 3)).Perm(len(links))[:fulltest.SimulationLength(4, len(links))] {
		link := links[i]
		t.Run(fmt.Sprintf("%s#%d/%s", link.target.request, link.target.n, link.fault.name), func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				m, files := backUpThrough(t, link)
				time.Sleep(requestOutage)
				wantRecovered(m, files)
			})
		})
	}
}

// wantRecovered expects that the cluster keeps backing up, and that it and a restored cluster serve all files.
func wantRecovered(m *machinetest.Machine, files []machinetest.File) {
	m.T.Helper()
	if chain := m.FSM.Bucket().Chain; chain.DisplacedBy != "" || chain.Objector != "" || len(m.List(repo.ObjectionKey)) > 0 {
		m.T.Fatalf("the cluster takes itself for a rival: %+v", chain)
	}
	m.Until("no problem", func(api.BucketStatus) bool { return m.IsOK() })
	for _, f := range files {
		m.Serves(f)
	}
	m.Halt()
	if _, result, served := m.RestoreAndServe(files); result.Lacks() || served != len(files) {
		m.T.Errorf("restore = %+v serving %d files, want %d", result, served, len(files))
	}
}

type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// TestBucketTruncatedMisses truncates every response "no such key", so the end of the chain is unknown. The cluster must delete
// nothing meanwhile, and resume by itself.
func TestBucketTruncatedMisses(t *testing.T) {
	fulltest.Only(t)
	memnet.Simulate(t, func(t *testing.T) {
		m, kept := machinetest.WithBucket(t), machinetest.NewFile(1, 300)
		var truncating atomic.Bool
		m.Halt()
		m.Transport = roundTripFunc(func(r *http.Request) (*http.Response, error) {
			resp, err := m.Link.RoundTrip(r)
			if err == nil && resp.StatusCode == http.StatusNotFound && truncating.Load() {
				return truncatedResponse.respond(func() (*http.Response, error) { return resp, nil })
			}
			return resp, err
		})
		m.Boot().Push("kept", kept)
		purged := m.Push("purged", machinetest.NewFile(2, 300))
		m.BackUp()
		m.Purge(purged)
		time.Sleep(catalog.PurgeBackupDelay + 15*time.Second)

		truncating.Store(true)
		time.Sleep(catalog.ObjectionTime + time.Minute)
		m.WantObjects(2)
		truncating.Store(false)
		m.Until("the deletion", func(api.BucketStatus) bool { return len(m.List(catalog.BlobPrefix)) == 1 })
		m.BackUp()
		wantRecovered(m, []machinetest.File{kept})
	})
}
