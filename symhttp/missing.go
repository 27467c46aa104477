package symhttp

import (
	"context"
	"net/http"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/symhttp/openapi"
)

// Missing lists the symbols that debuggers requested and no package has.
type Missing interface {
	ListMissing(ctx context.Context, q api.MissingQuery) (api.MissingSymbols, error)
	// IgnoreModules changes which names the list omits.
	IgnoreModules(ctx context.Context, r api.IgnoreRequest) (api.IgnoredModules, error)
}

// finishMiss counts a request of a debugger that came at a time and was answered with 404. If a person opened the address in a
// browser, the request does not count, and the answer explains why the symbol is not served. A path that is not a key has a lookup
// without keys.
func (h *public) finishMiss(rc *fasthttp.RequestCtx, r *resolution, at time.Time) {
	switch {
	case rc.Response.StatusCode() != http.StatusNotFound || len(r.lookup.Keys) == 0:
	case !fromBrowser(rc):
		from, _ := h.cfg.Proxies.client(rc)
		h.cfg.Misses.Add(&r.symbol, from, at)
	case h.pages != nil:
		h.explainMiss(rc)
	}
}

// missingRoutes are the routes of /api/v1/missing.
func (a *agents) missingRoutes() []route {
	return []route{
		{"GET", "/api/v1/missing", reader, query(a.Server, a.listMissing, missingParams...), "list symbols that debuggers requested and no package has"},
		{"POST", "/api/v1/missing/ignore", operator, change(a.Server, a.node.IgnoreModules), "change which names the list of missing symbols ignores"},
	}
}

var missingParams = []openapi.Param{
	queryParam[string]("name", "part of a file name, or a pattern such as `app*.pdb`"),
	queryParam[string]("since", "first day whose requests count, such as 2026-12-31; 30 days ago by default"),
	queryParam[string]("until", "last day whose requests count; today by default"),
	queryParam[int]("limit", "1 to 1000 symbols, 100 by default"),
	queryParam[bool]("ignored", "also list symbols with ignored names"),
}

func (a *agents) listMissing(ctx context.Context, rc *fasthttp.RequestCtx) (api.MissingSymbols, error) {
	q := api.MissingQuery{Name: string(rc.QueryArgs().Peek("name")), Ignored: rc.QueryArgs().GetBool("ignored")}
	var err error
	for name, day := range map[string]*time.Time{"since": &q.Since, "until": &q.Until} {
		text := string(rc.QueryArgs().Peek(name))
		if text == "" {
			continue
		}
		if *day, err = time.Parse(time.DateOnly, text); err != nil {
			return api.MissingSymbols{}, refuse(http.StatusBadRequest, "%s %q: wanted a day such as 2026-12-31", name, clip(text))
		}
	}
	if q.Limit, err = number(rc, "limit", api.DefaultMissing, 1, api.MaxMissing); err != nil {
		return api.MissingSymbols{}, err
	}
	return a.node.ListMissing(ctx, q)
}
