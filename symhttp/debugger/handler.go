// Package debugger answers the requests of debuggers, in the protocols of SymSrv, SSQP, Breakpad and debuginfod. It is responsible
// for status codes, headers, conditions, ranges and encodings. Package symid derives keys from paths, a Locator finds the file of a
// key, and package deliver sends the bytes. After a miss, the file may come from an upstream: see foreign.go.
// The requests of profilers need the same tokens, so they also arrive here: see profiler.go.
//
// A debugger gets one of three answers: the file (200, 206, 304), a miss that is certain (404), or a reset connection. In addition
// there are the statuses 302, 405, 406, 412 and 416, if the request asks for them. Other statuses are not allowed, because some
// clients remember a 401, 429 or 5xx like a miss, or stop asking this server. They repeat a request after a reset. Only a debugger
// that needs a token and does not remember a 401 gets this status: see access.go and embedded.go. If an upstream is still sending the file, the answer
// depends on the client: see foreign_wait.go. So does the end of a response that cannot be finished: see endingFor.
//
// All types are safe for concurrent use.
package debugger

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/files/embedded"
	"symkeep/internal/serve/deliver"
	"symkeep/internal/serve/misses"
	"symkeep/internal/serve/requestlog"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/symfile/fingerprint"
	"symkeep/internal/symid"
	"symkeep/internal/sys/quietlog"
	"symkeep/symhttp"
	"symkeep/symhttp/gate"
	"symkeep/symhttp/profiler"
)

// A Locator finds the file that is served for a key.
type Locator interface {
	// Locate returns the served file of the first key that has one. If the error wraps catalog.ErrNotFound, the miss is certain.
	// After any other error the server resets the connection, because no node can answer now.
	Locate(ctx context.Context, keys []symid.Key) (catalog.Candidate, error)
	// LocateNow is Locate without waiting for other nodes. After any error but catalog.ErrNotFound itself, the server calls Locate.
	LocateNow(keys []symid.Key) (catalog.Candidate, error)
	// LocateNowWithin is LocateNow for a request with a limited scope.
	LocateNowWithin(scope catalog.Scope, keys []symid.Key) (catalog.Candidate, error)
	// Version names the state of the catalog that LocateNow reads. While it stays the same, so does the file of each key.
	Version() uint64
	// StillMissing reports whether a miss that LocateNow returned at a version is still certain.
	StillMissing(version uint64) bool
	// Metadata answers the query of that name of debuginfod clients. The error wraps catalog.ErrInvalid for a key or value that
	// they do not send.
	Metadata(ctx context.Context, key, value string) (api.Metadata, error)
}

// Config holds what a Handler needs. Locator and Blobs are required.
type Config struct {
	Locator Locator
	Blobs   deliver.Blobs
	// Cache stores unpacked files on the disk. Default nil: they are not stored.
	Cache *blobstore.Cache
	// EmbedsSource searches a file for source code. Default nil: embedded.HasSource runs in this process.
	EmbedsSource func(ctx context.Context, r io.ReaderAt, size int64) (bool, error)
	// Verdicts and Results save most of those searches. Default nil: each file is searched once after a start.
	Verdicts Verdicts
	Results  ResultCache
	// Fingerprint hashes the code of a file. Only Handler.Fingerprint needs it.
	Fingerprint func(ctx context.Context, r io.ReaderAt, size int64) (fingerprint.Fingerprint, error)
	// Upstreams has the files of other symbol servers. Default nil: a miss of the Locator is final.
	Upstreams Upstreams
	// Profiler answers the requests for symbolication. Default nil: there are no such routes.
	Profiler *profiler.Handler
	// Origins lists the websites whose pages may read the answers. Default none.
	Origins Origins
	// Misses counts the keys that get 404. Default nil: they are not counted.
	Misses *misses.Counter
	// Refusals counts the keys that debuggers were not allowed to download. Default nil: they are not counted.
	Refusals *misses.Counter
	// Used is called with the package of each file that a debugger gets. Default nil.
	Used func(catalog.PackageID)
	// Requests stores the latest requests for people who test their settings. Default nil: they are not stored.
	Requests *requestlog.Requests
}

// A Handler answers debuggers. It implements symhttp.Debuggers.
type Handler struct {
	cfg          Config
	server       *symhttp.Server
	base         context.Context // of the server
	gate         *gate.Gate
	proxies      gate.Proxies
	reachTimeout time.Duration
	quiet        *slog.Logger // for warnings that may occur at every request

	store    *deliver.Store
	foreign  *deliver.Store // for files from upstreams
	resolved *resolved
	waiting  atomic.Int32 // requests that have waited for an upstream longer than firstHold

	embeddings      blobMemo[bool]
	scanSlots       chan struct{}
	fingerprints    blobMemo[fingerprint.Fingerprint]
	fingerprintSlot chan struct{}

	counts    lookupCounts
	totals    totals
	sentBytes prometheus.Counter
}

// Mount creates the handler for debuggers, and mounts it on a public server.
func Mount(s *symhttp.Server, cfg Config) (*Handler, error) {
	if cfg.Locator == nil || cfg.Blobs == nil {
		return nil, errors.New("debugger handler: a locator and a blob source are required")
	}
	if err := cfg.Origins.Validate(); err != nil {
		return nil, err
	}
	if cfg.EmbedsSource == nil {
		cfg.EmbedsSource = embedded.HasSource
	}
	limits := s.Config()
	sending := deliver.Config{ReachTimeout: limits.ReachTimeout, StreamBytes: limits.StreamBytes}
	store := deliver.New(s.Context(), sending, cfg.Blobs, cfg.Cache)
	d := &Handler{
		cfg: cfg, server: s, base: s.Context(), gate: s.Gate(), proxies: limits.Proxies, reachTimeout: limits.ReachTimeout, quiet: quietlog.Omit(s.Log()),
		store:     store,
		foreign:   store.Secondary(cfg.Upstreams),
		resolved:  newResolved(),
		sentBytes: prometheus.NewCounter(prometheus.CounterOpts{Name: "symkeep_http_sent_bytes_total", Help: "Total Content-Length of the files sent to debuggers, in bytes."}),
	}
	d.scanSlots, d.fingerprintSlot = make(chan struct{}, maxScans), make(chan struct{}, 1)
	s.MountDebuggers(d, &d.counts, d.sentBytes, deliveryMetrics{store, cfg.Cache})
	return d, nil
}

// Erase removes the cached answers and files of the blobs that retired selects.
func (d *Handler) Erase(retired func(catalog.Digest) bool) {
	d.store.Erase(retired)
	d.foreign.Erase(retired)
}

// AnswerCached implements symhttp.Debuggers.
func (d *Handler) AnswerCached(rc *fasthttp.RequestCtx, secret string) bool {
	r := d.known(rc)
	if r == nil || !rc.IsGet() && !rc.IsHead() {
		return false
	}
	if d.authorize(rc, secret) {
		start := time.Now()
		r = d.inScope(rc, r)
		d.answer(rc, r, start)
		d.finish(rc, r, start)
	}
	d.record(rc)
	return true
}

// Answer implements symhttp.Debuggers.
func (d *Handler) Answer(rc *fasthttp.RequestCtx, path, secret string) {
	switch {
	case !rc.IsGet() && !rc.IsHead() && d.TakesBody(path):
		d.answerProfiler(rc, path, secret)
	case !rc.IsGet() && !rc.IsHead():
		d.otherMethod(rc, path)
	case path == "/" && d.server.RedirectToPages(rc):
	case !d.authorize(rc, secret):
	case isMetadata(path):
		d.metadata(rc)
	case isRoot(path):
		symhttp.Text(rc, http.StatusOK, "symkeep "+d.server.Config().Version+"\n")
	default:
		start := time.Now()
		d.finish(rc, d.lookup(rc, path, start), start)
	}
	d.record(rc)
}

// isRoot reports whether clients request the path to find out whether the server runs. Ghidra needs 200 there. index2.txt is not
// such a path, because symsrv reads a 404 for it as "one level of folders".
func isRoot(path string) bool {
	path = strings.TrimRight(symid.WithoutPrefix(path), "/")
	return path == "" || path == "pingme.txt"
}

// isMetadata reports whether a path is that of debuginfod's metadata query.
func isMetadata(path string) bool { return symid.WithoutPrefix(path) == "metadata" }
