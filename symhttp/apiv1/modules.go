package apiv1

import (
	"cmp"
	"context"
	"net/http"
	"net/url"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

// A ModuleIndex finds files by their names and ids.
type ModuleIndex interface {
	// ListModules returns names of files that begin with a prefix, and ShowModule the files with a name.
	ListModules(ctx context.Context, q api.SearchQuery) (api.ModuleNames, error)
	ShowModule(ctx context.Context, q api.ModuleQuery) (api.ModulePage, error)
	SearchFiles(ctx context.Context, q api.SearchQuery) (api.FileMatches, error)
}

// Modules returns the routes that list the names of files, and the builds of each name.
func Modules(node ModuleIndex) symhttp.Group {
	h := modules{node}
	return selectionGroup(
		symhttp.Get("/api/v1/modules", reader, symhttp.Query(h.listModules, modulesParams...), "list file names").Filtered(),
		symhttp.Get("/api/v1/modules/*", reader, symhttp.Query(h.showModule, moduleParams...), "list the builds of a file, newest first").Filtered(),
		symhttp.Get("/api/v1/files", reader, symhttp.Query(h.searchFiles, searchParams...), "search for files by partial name, ID prefix or SHA-256 prefix").Filtered(),
	)
}

type modules struct{ node ModuleIndex }

// Bounds of the names in one answer, and of those before it.
const maxNames, maxOffset = 500, 10_000_000

var offsetParam = openapi.InQuery[int]("offset", "results to skip, as the previous page says")

func searchQuery(rq *symhttp.Request, textParam string) (api.SearchQuery, error) {
	limit, limitErr := rq.Number("limit", 20, 1, maxNames)
	offset, offsetErr := rq.Number(offsetParam.Name, 0, 0, maxOffset)
	return api.SearchQuery{Text: rq.Query(textParam), Offset: offset, Limit: limit}, cmp.Or(limitErr, offsetErr)
}

var modulesParams = []openapi.Param{
	openapi.InQuery[string]("prefix", "file name prefix"),
	offsetParam,
	openapi.InQuery[int]("limit", "1 to 500 names, 20 by default"),
}

func (h modules) listModules(ctx context.Context, rq *symhttp.Request) (api.ModuleNames, error) {
	q, err := searchQuery(rq, "prefix")
	if err != nil {
		return api.ModuleNames{}, err
	}
	return h.node.ListModules(ctx, q)
}

var moduleParams = []openapi.Param{
	openapi.InPath[string]("name", "name of an executable or library"),
	openapi.InQuery[catalog.PackageID]("before", "the `next` value from the previous page"),
	openapi.InQuery[int]("limit", "1 to 500 builds, 50 by default"),
}

func (h modules) showModule(ctx context.Context, rq *symhttp.Request) (page api.ModulePage, err error) {
	var q api.ModuleQuery
	if q.Name, err = url.PathUnescape(rq.Args[0]); err != nil {
		return page, symhttp.Refuse(http.StatusBadRequest, "file name %q: %v", symhttp.Clip(rq.Args[0]), err)
	}
	if q.Limit, err = rq.Number("limit", 50, 1, maxPage); err != nil {
		return page, err
	}
	if before := rq.QueryArgs().Peek("before"); len(before) > 0 {
		if q.Before, err = catalog.ParsePackageID(string(before)); err != nil {
			return page, err
		}
	}
	return h.node.ShowModule(ctx, q)
}

var searchParams = []openapi.Param{
	openapi.InQuery[string]("search", "part of a name, or at least the first 4 digits of an ID or 8 of a SHA-256 (case-insensitive)"),
	offsetParam,
	openapi.InQuery[int]("limit", "1 to 500 names and files, 20 by default"),
}

func (h modules) searchFiles(ctx context.Context, rq *symhttp.Request) (api.FileMatches, error) {
	q, err := searchQuery(rq, "search")
	if err != nil {
		return api.FileMatches{}, err
	}
	return h.node.SearchFiles(ctx, q)
}
