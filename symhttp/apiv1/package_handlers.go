package apiv1

import (
	"context"
	"errors"
	"reflect"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

var packageParam = openapi.InPath[catalog.PackageID]("id", "package ID")

// onPackage returns a handler that passes the package id in the path to f, and sends the result. f reads params from the request.
func onPackage[T any](f func(context.Context, *symhttp.Request, catalog.PackageID) (T, error), params ...openapi.Param) symhttp.Handler {
	return symhttp.Query(func(ctx context.Context, rq *symhttp.Request) (answer T, err error) {
		id, err := catalog.ParsePackageID(rq.Args[0])
		if err != nil {
			return answer, err
		}
		return f(ctx, rq, id)
	}, append([]openapi.Param{packageParam}, params...)...)
}

// changePackage is onPackage for an f that also gets the JSON body.
func changePackage[R, T any](f func(context.Context, *symhttp.Request, catalog.PackageID, R) (T, error)) symhttp.Handler {
	h := onPackage(func(ctx context.Context, rq *symhttp.Request, id catalog.PackageID) (answer T, err error) {
		var r R
		if err := rq.ReadJSON(&r); err != nil {
			return answer, err
		}
		return f(ctx, rq, id, r)
	})
	h.Request = reflect.TypeFor[R]()
	return h
}

// withoutBody converts a call that needs no body and has no result for onPackage.
func withoutBody(f func(context.Context, catalog.PackageID) error) func(context.Context, *symhttp.Request, catalog.PackageID) (symhttp.Done, error) {
	return func(ctx context.Context, _ *symhttp.Request, id catalog.PackageID) (symhttp.Done, error) {
		return symhttp.Done{}, f(ctx, id)
	}
}

// A changeFunc changes one package.
type changeFunc func(context.Context, catalog.PackageID, api.DeleteRequest) error

// withReason returns a handler for a change of a package. The body, which says who asks for the change and why, may be missing.
func withReason(f changeFunc, params ...openapi.Param) symhttp.Handler {
	return withOptionalBody(func(ctx context.Context, _ *symhttp.Request, id catalog.PackageID, r api.DeleteRequest) error {
		return f(ctx, id, r)
	}, params...)
}

// withPlan is withReason for a removal, whose plan may take any time.
func withPlan(f changeFunc) symhttp.Handler {
	return withOptionalBody(func(_ context.Context, rq *symhttp.Request, id catalog.PackageID, r api.DeleteRequest) error {
		return f(rq.WaitContext(), id, r)
	})
}

func withOptionalBody(f func(context.Context, *symhttp.Request, catalog.PackageID, api.DeleteRequest) error, params ...openapi.Param) symhttp.Handler {
	h := onPackage(func(ctx context.Context, rq *symhttp.Request, id catalog.PackageID) (symhttp.Done, error) {
		var r api.DeleteRequest
		if err := rq.ReadJSON(&r); err != nil && !errors.Is(err, symhttp.ErrEmptyBody) {
			return symhttp.Done{}, err
		}
		return symhttp.Done{}, f(ctx, rq, id, r)
	}, params...)
	h.Request, h.Optional = reflect.TypeFor[api.DeleteRequest](), true
	return h
}
