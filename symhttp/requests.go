package symhttp

import (
	"context"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
)

// A Watcher shows people whether the requests of their debugger reach the cluster.
type Watcher interface {
	// WatchRequests returns the latest requests that debuggers sent from an address to any member, latest
	// first. All members store further requests from this address for a while.
	WatchRequests(ctx context.Context, from netip.Addr) (api.DebuggerRequests, error)
}

// debuggerRequests returns the requests from the address of the client. People who share an address see each
// other's requests.
func (a *agents) debuggerRequests(ctx context.Context, rc *fasthttp.RequestCtx) (api.DebuggerRequests, error) {
	from, _ := a.cfg.Proxies.client(rc)
	return a.node.WatchRequests(ctx, from)
}

func (h *peers) debuggerRequests(_ context.Context, rc *fasthttp.RequestCtx) ([]api.DebuggerRequest, error) {
	text := string(rc.QueryArgs().Peek("from"))
	from, err := netip.ParseAddr(text)
	if err != nil {
		return nil, refuse(http.StatusBadRequest, "address %q: %v", clip(text), err)
	}
	return h.node.OwnRequests(from), nil
}

// routeAndRecord answers a request. It records requests of debuggers while somebody watches them.
func (h *public) routeAndRecord(rc *fasthttp.RequestCtx) {
	h.route(rc)
	if h.cfg.Requests.Watching() {
		h.record(rc)
	}
}

func (h *public) record(rc *fasthttp.RequestCtx) {
	path := rawPath(rc)
	if strings.HasPrefix(path, "/api/") || isPage(path) || path == "/livez" || path == "/readyz" || path == "/metrics" {
		return
	}
	q := api.DebuggerRequest{Time: time.Now().UTC(), Node: h.cfg.Node, Client: clip(string(rc.UserAgent())), Method: callMethod(rc), Path: path[:min(len(path), maxQuery)]}
	if !rc.Hijacked() { // otherwise the connection was reset, and there is no status
		q.Status = rc.Response.StatusCode()
	}
	from, _ := h.cfg.Proxies.client(rc)
	h.cfg.Requests.Add(from, q)
}
