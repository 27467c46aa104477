package peerv1

import (
	"context"
	"encoding/json"
	"net/http"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/symhttp"
)

// A PartCollector collects the parts of uploads.
type PartCollector interface {
	// PartsProgress returns how much of an upload this node has collected.
	PartsProgress(ctx context.Context, p upload.Part) (upload.Progress, error)
	// AddPart adds a part to its upload.
	AddPart(ctx context.Context, p upload.Part, body []byte) (upload.Progress, error)
	// Unproven returns those of some blobs that a package has not uploaded to this node in full.
	Unproven(ctx context.Context, blobs peerapi.PackageBlobs) (peerapi.PackageBlobs, error)
}

// Parts returns the routes that members use to find the node that collects an upload, and to forward parts to it.
func Parts(node PartCollector) symhttp.Group {
	add := func(rq *symhttp.Request) (upload.Progress, error) {
		var p upload.Part
		if err := json.Unmarshal(rq.QueryArgs().Peek("part"), &p); err != nil {
			return upload.Progress{}, symhttp.Refuse(http.StatusBadRequest, "invalid part parameter: %v", err)
		}
		body, err := rq.ReadBody(upload.MaxPartBytes)
		if err != nil { // the other member has checked the size, so the link has failed
			return upload.Progress{}, errmsg.Errorf(catalog.ErrUnavailable, "blob %s: %v", p.Digest, err)
		}
		p.Node = "" // never forward it again
		return node.AddPart(rq.Context(), p, body)
	}
	return group(
		route("POST", "/peer/v1/parts", symhttp.Answer(add), "add a part to an upload that this node is receiving"),
		route("POST", "/peer/v1/parts/progress", symhttp.Change(node.PartsProgress), "return how much of an upload this node has received"),
		route("POST", "/peer/v1/unproven", symhttp.Change(node.Unproven), "return the blobs that a package has not uploaded to this node"),
	)
}
