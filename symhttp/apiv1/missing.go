package apiv1

import (
	"context"
	"net/http"
	"time"

	"symkeep/internal/api"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

// MissingSymbols lists the symbols that debuggers requested and no package has.
type MissingSymbols interface {
	ListMissing(ctx context.Context, q api.MissingQuery) (api.MissingSymbols, error)
	// IgnoreModules changes which names the list omits.
	IgnoreModules(ctx context.Context, r api.IgnoreRequest) (api.IgnoredModules, error)
}

// Missing returns the routes of /api/v1/missing.
func Missing(node MissingSymbols) symhttp.Group {
	h := missing{node}
	return group(
		symhttp.Get("/api/v1/missing", reader, symhttp.Query(h.listMissing, missingParams...), "list missing symbols that debuggers have requested").ForAllProducts(),
		symhttp.Post("/api/v1/missing/ignore", operator, symhttp.AuditBody, symhttp.Change(node.IgnoreModules), "change which names the list of missing symbols ignores"),
	)
}

type missing struct{ node MissingSymbols }

var missingParams = []openapi.Param{
	openapi.InQuery[string]("name", "part of a file name, or a pattern such as `app*.pdb`"),
	openapi.InQuery[string]("since", "first day to include, such as 2026-12-31; 30 days ago by default"),
	openapi.InQuery[string]("until", "last day to include; today by default"),
	openapi.InQuery[int]("limit", "maximum number of symbols, 100 by default"),
	openapi.InQuery[bool]("ignored", "also list symbols with ignored names"),
}

func (h missing) listMissing(ctx context.Context, rq *symhttp.Request) (api.MissingSymbols, error) {
	q := api.MissingQuery{Name: rq.Query("name"), Ignored: rq.QueryArgs().GetBool("ignored")}
	var err error
	for name, day := range map[string]*time.Time{"since": &q.Since, "until": &q.Until} {
		text := rq.Query(name)
		if text == "" {
			continue
		}
		if *day, err = time.Parse(time.DateOnly, text); err != nil {
			return api.MissingSymbols{}, symhttp.Refuse(http.StatusBadRequest, "%s %q: expected a date such as 2026-12-31", name, symhttp.Clip(text))
		}
	}
	if q.Limit, err = rq.Number("limit", api.DefaultMissing, 1, api.MaxMissing); err != nil {
		return api.MissingSymbols{}, err
	}
	return h.node.ListMissing(ctx, q)
}
