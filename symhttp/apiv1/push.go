package apiv1

import (
	"context"
	"encoding/json"
	"io"
	"net/http"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/symhttp"
	"symkeep/symhttp/gate"
	"symkeep/symhttp/openapi"
)

// An Ingester accepts packages and the bytes of their files.
type Ingester interface {
	OpenPackage(ctx context.Context, r api.OpenRequest) (api.OpenResponse, error)
	AddFiles(ctx context.Context, id catalog.PackageID, r api.AddFilesRequest) (api.AddFilesResponse, error)
	CommitPackage(ctx context.Context, id catalog.PackageID, r api.CommitRequest) (api.CommitResponse, error)
	RenewLease(ctx context.Context, id catalog.PackageID) error
	// UploadState returns how much of the blob is acknowledged. The server calls it before it reads the body. The error wraps
	// catalog.ErrNotFound or ErrConflict if the package does not accept the blob, and ErrFull if the disk is full.
	UploadState(ctx context.Context, u upload.Blob) (upload.State, error)
	// Upload appends body, u.Size bytes, at u.Offset. It returns when enough members have stored the blob. Bytes that arrived before
	// an error stay acknowledged. Any offset but the acknowledged one is an *upload.OffsetError, unless u.Anew is set.
	Upload(ctx context.Context, u upload.Blob, body io.Reader) (catalog.Receipt, error)
	// FindParts returns the node and the offset with which an upload in parts begins or continues.
	FindParts(ctx context.Context, p upload.Part) (upload.Progress, error)
	// AddPart adds a part to its upload, on the node that the part names.
	AddPart(ctx context.Context, p upload.Part, body []byte) (upload.Progress, error)
	// AddBatch returns when enough members have stored all blobs of a batch.
	AddBatch(ctx context.Context, b upload.Batch) (upload.BatchResult, error)
	// ArchiveState returns nil if AddArchive would accept the archive now. It has the same errors as UploadState.
	ArchiveState(ctx context.Context, a upload.Archive) error
	// AddArchive reads body, a.Size bytes, and adds all useful files in it to the package, or none. The error wraps
	// catalog.ErrInvalid if the archive is at fault. Repeating the call changes nothing.
	AddArchive(ctx context.Context, a upload.Archive, body io.Reader) (api.ArchiveResponse, error)
}

// Push returns the routes with which a build pushes a package.
func Push(node Ingester) symhttp.Group {
	h := pushes{node}
	put := orPart(symhttp.Content(h.upload, h.earlyUpload, uploadParams...), h.addPart, partParam, nodeParam)
	state := orPart(symhttp.Handler{Handle: h.uploadState, Call: openapi.Call{Params: uploadStateParams}}, h.findParts, partParam)
	return group(
		symhttp.Post("/api/v1/packages", pusher, symhttp.AuditBody, h.openPackage(), "open a package").NonDestructive(),
		symhttp.Post("/api/v1/packages/*/files", pusher, symhttp.AuditRefusal, changePackage(h.addFiles), "add files to a package, and return which blobs to upload").NonDestructive(),
		symhttp.Put("/api/v1/packages/*/blobs/*", pusher, symhttp.AuditRefusal, put, "upload the contents of a file").NonDestructive(),
		symhttp.Get("/api/v1/packages/*/blobs/*", pusher, state, "return the offset from which to resume an interrupted upload").NonDestructive(),
		symhttp.Put("/api/v1/packages/*/blobs", pusher, symhttp.AuditRefusal, symhttp.Content(h.addBatch, nil, packageParam, encodingParam), "upload the contents of several small files").NonDestructive(),
		symhttp.Put("/api/v1/packages/*/archives/*", pusher, symhttp.AuditRefusal, symhttp.Content(h.addArchive, h.earlyArchive, archiveParams...), "add the files in an archive to a package").NonDestructive(),
		symhttp.Post("/api/v1/packages/*/commit", pusher, symhttp.AuditRefusal, changePackage(h.commitPackage), "commit a package after its files are uploaded").NonDestructive(),
		symhttp.Post("/api/v1/packages/*/lease", pusher, symhttp.AuditRefusal, onPackage(withoutBody(node.RenewLease)), "renew the lease of an open package, so that it does not expire").NonDestructive(),
	)
}

type pushes struct{ node Ingester }

// openPackage opens a package if the token is valid for its product.
func (h pushes) openPackage() symhttp.Handler {
	open := symhttp.Change(func(ctx context.Context, r api.OpenRequest) (api.OpenResponse, error) {
		if err := gate.AuthorizeProduct(ctx, r.Product); err != nil {
			return api.OpenResponse{}, err
		}
		return h.node.OpenPackage(ctx, r)
	})
	open.AuditPart = productAndVersion
	return open
}

// productAndVersion returns the fields of an api.OpenRequest that the audit log shows.
func productAndVersion(body []byte) []byte {
	var r struct {
		Product string `json:"product"`
		Version string `json:"version"`
	}
	if json.Unmarshal(body, &r) != nil {
		return nil
	}
	part, _ := json.Marshal(r) // it cannot fail for two strings
	return part
}

func (h pushes) addFiles(ctx context.Context, _ *symhttp.Request, id catalog.PackageID, r api.AddFilesRequest) (api.AddFilesResponse, error) {
	if n := len(r.Files); n > api.MaxFilesPerRequest {
		return api.AddFilesResponse{}, symhttp.Refuse(http.StatusBadRequest, "the request lists %d files, but the limit is %d", n, api.MaxFilesPerRequest)
	}
	return h.node.AddFiles(ctx, id, r)
}

// commitPackage has more time than other calls.
func (h pushes) commitPackage(_ context.Context, rq *symhttp.Request, id catalog.PackageID, r api.CommitRequest) (api.CommitResponse, error) {
	ctx, cancel := context.WithTimeout(rq.Context(), symhttp.CallTimeout+api.CommitTime(r.Files))
	defer cancel()
	return h.node.CommitPackage(ctx, id, r)
}
