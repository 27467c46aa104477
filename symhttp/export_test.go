package symhttp

import (
	"context"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
)

// CallTimeout is that of most calls.
const CallTimeout = callTimeout

// MaxFileKeys is maxFileKeys.
const MaxFileKeys = maxFileKeys

var (
	AcceptsGzip = acceptsGzip
	MatchesETag = matchesETag
	ListsETag   = listsETag
)

// Handler is what the server does with one request.
func (s *Server) Handler() fasthttp.RequestHandler { return s.http.Handler }

// FindAll answers queries as a new server does.
func FindAll(ctx context.Context, cfg Config, p Public, r api.FindRequest) (api.FindAnswers, error) {
	h, err := newPublic(cfg, p)
	if err != nil {
		return api.FindAnswers{}, err
	}
	return h.agents.findAll(ctx, r)
}

// Routes returns the routes of /api/v1, each as method, path and role.
func Routes(n Node) [][3]string {
	return listed((&agents{Server: &Server{}, node: n, gate: &gate{}}).routes())
}

// PeerRoutes returns the routes of /peer/v1 like Routes.
func PeerRoutes(n Member) [][3]string { return listed((&peers{&Server{}, n}).routes()) }

func listed(t table) (all [][3]string) {
	for _, r := range t.routes {
		all = append(all, [3]string{r.method, r.path, string(r.role)})
	}
	return all
}

// Login is what a failed one costs: whether its answer waits.
func Login() func(from string, now time.Time) (waits bool, addresses int) {
	var f failures
	return func(from string, now time.Time) (bool, int) {
		waits := f.add(netip.MustParseAddr(from), now)
		return waits, len(f.counts)
	}
}

// LookupCounts returns the metrics for requests of debuggers that took so long, half of them hits and half of them misses.
func LookupCounts(took ...time.Duration) prometheus.Collector {
	c := &lookupCounts{}
	for i, d := range took {
		c.add(routeStore, lookupResult(i%2), time.Now().Add(-d))
	}
	return c
}
