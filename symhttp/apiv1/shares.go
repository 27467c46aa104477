package apiv1

import (
	"context"
	"net/http"
	"strconv"

	"symkeep/internal/api"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

// Shares returns the route that looks up a transaction number of the file shares.
func Shares(find func(ctx context.Context, number int) (api.ShareTransaction, error)) symhttp.Group {
	handle := func(ctx context.Context, rq *symhttp.Request) (api.ShareTransaction, error) {
		number, err := strconv.Atoi(rq.Args[0])
		if err != nil || number < 1 {
			return api.ShareTransaction{}, symhttp.Refuse(http.StatusBadRequest, "invalid transaction number %q: expected a positive integer", symhttp.Clip(rq.Args[0]))
		}
		return find(ctx, number)
	}
	number := openapi.InPath[int]("number", "a transaction ID in the 000Admin directory of a file share")
	return group(symhttp.Get("/api/v1/shares/transactions/*", reader, symhttp.Query(handle, number), "show which package has a transaction number on the file shares").FilteredForPushers())
}
