package symhttp

import (
	"context"
	"net/http"
	"net/url"
	"reflect"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/symhttp/openapi"
)

// moduleRoutes are the routes for statistics and disk use, and for files by name.
func (a *agents) moduleRoutes() []route {
	return []route{
		{"GET", "/api/v1/statistics", reader, show(a.Server, a.node.Statistics), "count packages by day and product"},
		{"GET", "/api/v1/usage", reader, show(a.Server, a.node.Usage), "show what uses disk space, and when the disks will be full"},
		{"GET", "/api/v1/modules", reader, query(a.Server, a.listModules, modulesParams...), "list names of files"},
		{"GET", "/api/v1/modules/*", reader, handler{handle: a.showModule, Call: openapi.Call{Answer: reflect.TypeFor[api.ModulePage](), Params: moduleParams}}, "list the builds of a file name, the newest first"},
	}
}

// maxNames bounds the names in one answer.
const maxNames = 500

var modulesParams = []openapi.Param{
	queryParam[string]("prefix", "beginning of the names"),
	queryParam[int]("limit", "1 to 500 names, 20 by default"),
}

func (a *agents) listModules(ctx context.Context, rc *fasthttp.RequestCtx) (api.ModuleNames, error) {
	limit, err := number(rc, "limit", 20, 1, maxNames)
	if err != nil {
		return api.ModuleNames{}, err
	}
	return a.node.ListModules(ctx, string(rc.QueryArgs().Peek("prefix")), limit)
}

var moduleParams = []openapi.Param{
	queryParam[catalog.PackageID]("before", "`next` of the previous page"),
	queryParam[int]("limit", "1 to 500 builds, 50 by default"),
}

func (a *agents) showModule(rc *fasthttp.RequestCtx, args []string) {
	query(a.Server, func(ctx context.Context, rc *fasthttp.RequestCtx) (page api.ModulePage, err error) {
		var q api.ModuleQuery
		if q.Name, err = url.PathUnescape(args[0]); err != nil {
			return page, refuse(http.StatusBadRequest, "file name %q: %v", clip(args[0]), err)
		}
		if q.Limit, err = number(rc, "limit", 50, 1, maxPage); err != nil {
			return page, err
		}
		if before := rc.QueryArgs().Peek("before"); len(before) > 0 {
			if q.Before, err = catalog.ParsePackageID(string(before)); err != nil {
				return page, err
			}
		}
		return a.node.ShowModule(ctx, q)
	}).handle(rc, args)
}
