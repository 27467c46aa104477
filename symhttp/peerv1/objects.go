package peerv1

import (
	"context"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/serve/deliver"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

// Objects returns the routes that let another member access the bucket through this node. The contexts passed to run and open have
// no deadline. They are canceled as soon as shutdown begins, because the member can use another node.
func Objects[B deliver.Blob](run func(context.Context, peerapi.ObjectTask) (peerapi.ObjectTaskResult, error), open func(context.Context, catalog.Digest) (B, error)) symhttp.Group {
	task := func(rq *symhttp.Request) (peerapi.ObjectTaskResult, error) {
		var t peerapi.ObjectTask
		if err := rq.ReadJSON(&t); err != nil {
			return peerapi.ObjectTaskResult{}, err
		}
		return run(rq.WaitContext(), t)
	}
	read := func(rq *symhttp.Request) error {
		d, err := digestOf(rq)
		if err != nil {
			return err
		}
		b, err := open(rq.WaitContext(), d)
		if err != nil {
			return err
		}
		return send(rq, b)
	}
	return group(
		route("POST", "/peer/v1/objects", symhttp.Answer(task), "upload, verify, fetch or delete a blob in the bucket"),
		route("GET", "/peer/v1/objects/*", symhttp.Handler{Handle: read, Call: openapi.Call{Params: []openapi.Param{digestParam}}}, "download a blob from the bucket"),
	)
}
