package apiv1

import (
	"bytes"
	"context"
	"encoding/json"
	"math"
	"net/http"
	"reflect"

	"symkeep/internal/api"
	"symkeep/internal/render/remedy"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

// A ReleaseChecker lists products and versions, and finds their gaps.
type ReleaseChecker interface {
	Releases(ctx context.Context, q api.ReleasesQuery) (api.ReleasesPage, error)
	CheckRelease(ctx context.Context, r api.ReleaseRequest) (api.Release, error)
	UnfixedFailures(ctx context.Context) (api.UnfixedFailures, error)
}

// Releases returns the routes of /api/v1/releases.
func Releases(node ReleaseChecker) symhttp.Group {
	h := releases{node}
	check := symhttp.Query(h.check)
	check.Request = reflect.TypeFor[api.ReleaseRequest]()
	return selectionGroup(
		symhttp.Get("/api/v1/releases", reader, symhttp.Query(h.list, releasesParams...), "list products with their latest version, or the versions of one product").Filtered().MetadataOnly(),
		symhttp.Post("/api/v1/releases/check", reader, symhttp.AuditRefusal, check, "show the platforms and gaps of a version").Filtered().MetadataOnly(),
		symhttp.Get("/api/v1/releases/failures", reader, symhttp.Show(node.UnfixedFailures), "list recent failed packages that no later push has fixed").Filtered().MetadataOnly(),
	)
}

type releases struct{ node ReleaseChecker }

var releasesParams = []openapi.Param{
	openapi.InQuery[string]("product", "list the versions of this product"),
	openapi.InQuery[string]("search", "part of the listed product or version (case-insensitive)"),
	openapi.InQuery[int]("offset", "the `next` value from the previous page"),
}

func (h releases) list(ctx context.Context, rq *symhttp.Request) (api.ReleasesPage, error) {
	offset, err := rq.Number("offset", 0, 0, math.MaxInt32)
	if err != nil {
		return api.ReleasesPage{}, err
	}
	return h.node.Releases(ctx, api.ReleasesQuery{Product: rq.Query("product"), Search: rq.Query("search"), Offset: offset})
}

// maxReleaseValues bounds the values in the JSON of a check, because "{}," needs a hundred times its size in memory.
const maxReleaseValues = 25 * api.MaxShippedFiles

func (h releases) check(ctx context.Context, rq *symhttp.Request) (api.Release, error) {
	r, err := readReleaseRequest(rq)
	if err != nil {
		return api.Release{}, err
	}
	return h.node.CheckRelease(ctx, r)
}

// readReleaseRequest reads the body itself, because the shipped files may exceed the usual limit for JSON.
func readReleaseRequest(rq *symhttp.Request) (out api.ReleaseRequest, err error) {
	body, err := rq.ReadBody(api.MaxReleaseRequest)
	if err != nil {
		return out, err
	}
	if n := bytes.Count(body, []byte(",")); n > maxReleaseValues {
		return out, symhttp.RefuseWith(http.StatusRequestEntityTooLarge, remedy.Say("check fewer files at once"),
			"the request contains %d values, but the limit is %d", n, maxReleaseValues)
	}
	if err := json.Unmarshal(body, &out); err != nil {
		return out, symhttp.Refuse(http.StatusBadRequest, "body is not the expected JSON object: %v", err)
	}
	return out, nil
}
