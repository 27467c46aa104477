package symhttp

import (
	"cmp"
	"log/slog"

	"github.com/valyala/fasthttp"

	"symkeep/internal/access"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// NewLocal returns the server for the owner of the node's data directory. The owner needs no token to operate
// the cluster, and so can create the first token or replace a lost one.
func NewLocal(cfg Config, log *slog.Logger, node Node) (*Server, error) {
	s, err := newServer(cfg, log, node)
	if err != nil {
		return nil, err
	}
	a := &agents{Server: s, node: node}
	t := newTable(a.operatorRoutes()...)
	s.handle(func(rc *fasthttp.RequestCtx) {
		self := api.ParseClientInfo(string(rc.Request.Header.Peek(api.HeaderClient)))
		rc.SetUserValue(callerKey{}, &access.Caller{Origin: catalog.Origin{
			User: cmp.Or(self.User, "owner of the data directory"), Host: cmp.Or(self.Host, cfg.Node),
		}})
		s.serve(rc, t, rawPath(rc))
	})
	return s, nil
}
