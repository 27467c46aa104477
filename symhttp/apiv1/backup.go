package apiv1

import (
	"context"
	"errors"
	"io"
	"net/http"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/serve/deliver"
	"symkeep/internal/store/cab"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

// A BackupSource provides the catalog and the blobs for a backup.
type BackupSource interface {
	deliver.Blobs
	// OpenBackup begins a backup that contains all changes that were acknowledged before the call.
	OpenBackup(ctx context.Context) (BackupFile, error)
	// BlobStates returns the packed form of each blob, and the members that store it.
	BlobStates(ctx context.Context, digests []catalog.Digest) ([]api.BlobState, error)
}

// Backup returns the routes from which an operator downloads a backup.
func Backup(node BackupSource) symhttp.Group {
	h := backups{node}
	return group(
		symhttp.Route{Method: "GET", Path: "/api/v1/backup", Role: operator, Audit: symhttp.AuditRequest, Handler: download(h.backup), Summary: "download the catalog as a backup file"},
		symhttp.Get("/api/v1/blobs/*", operator, download(h.packedBlob, digestParam), "download a blob in its stored, compressed form"),
		symhttp.Post("/api/v1/blobs", operator, symhttp.AuditRefusal, symhttp.Change(h.blobStates), "show the hash of each compressed blob and the nodes that store it"),
	)
}

// SavedBackups returns the route at which a client reports a complete backup.
func SavedBackups(record func(context.Context) error) symhttp.Group {
	saved := symhttp.Show(func(ctx context.Context) (symhttp.Done, error) { return symhttp.Done{}, record(ctx) })
	return group(symhttp.Post("/api/v1/backup/saved", operator, symhttp.AuditRequest, saved, "record that a backup of the catalog and all blobs has completed"))
}

type backups struct{ node BackupSource }

// A BackupFile is a backup of the catalog that is ready to be written. The caller must call Close, also if WriteTo has failed.
type BackupFile interface {
	io.WriterTo
	Size() int64
	Close()
}

// download returns a handler whose answer is a file.
func download(send func(*symhttp.Request) error, params ...openapi.Param) symhttp.Handler {
	return symhttp.Handler{Handle: send, Call: openapi.Call{Answer: openapi.Content, Params: params}}
}

// backup streams a backup file. It disconnects a client that stops reading, because the catalog cannot reuse its pages
// during a backup.
func (h backups) backup(rq *symhttp.Request) error {
	ctx, cancel := rq.Call()
	defer cancel()
	b, err := h.node.OpenBackup(ctx)
	if err != nil {
		return err
	}
	rq.Server.Stamp(rq.RequestCtx)
	rq.SetContentType("application/octet-stream")
	rq.Response.Header.Set("Cache-Control", "no-store")
	rq.SetBodyStream(rq.Server.Config().Pace().NewBody(wholeBackup{b}, b.Size(), rq.Conn(), b.Close), int(b.Size()))
	return nil
}

// A wholeBackup makes a BackupFile the source of a body. The body only calls WriteTo.
type wholeBackup struct{ BackupFile }

var errWriteOnly = errors.New("a backup is written, never read")

// Read implements io.Reader.
func (wholeBackup) Read([]byte) (int, error) { return 0, errWriteOnly }

// packedBlob sends the packed file of a blob as it is stored. It verifies a local copy before it sends the first byte. The
// client has to verify a copy from another node.
func (h backups) packedBlob(rq *symhttp.Request) error {
	d, err := rq.Digest(0)
	if err != nil {
		return err
	}
	b, err := h.openVerified(rq, d)
	if err != nil {
		return err
	}
	rq.SendPacked(b, deliver.Span{N: b.Size()})
	return nil
}

// openVerified opens a blob. If the local copy is damaged, it reports the copy and opens another one.
func (h backups) openVerified(rq *symhttp.Request, d catalog.Digest) (deliver.Blob, error) {
	for range 2 {
		ctx, cancel := rq.Call()
		b, err := h.node.OpenBlob(ctx, d)
		cancel()
		if err != nil || b.File() == nil {
			return b, err
		}
		if _, err = cab.Verify(rq.Server.Context(), b, b.Size()); err == nil {
			return b, nil
		}
		b.Close()
		h.node.Suspect(d, err)
	}
	return nil, errmsg.Errorf(catalog.ErrUnavailable, "blob %s: this node's replica is corrupt and is being replaced", d)
}

func (h backups) blobStates(ctx context.Context, r api.BlobsRequest) (api.BlobsResponse, error) {
	if len(r.Digests) > api.MaxHave {
		return api.BlobsResponse{}, symhttp.Refuse(http.StatusBadRequest, "the request lists %d digests, but the limit is %d", len(r.Digests), api.MaxHave)
	}
	v, err := h.node.BlobStates(ctx, r.Digests)
	return api.BlobsResponse{Blobs: v}, err
}

// BlobRepair returns the route at which an operator uploads the packed file of a lost blob.
func BlobRepair(repair func(ctx context.Context, d catalog.Digest, packed io.Reader, size int64) error) symhttp.Group {
	put := func(rq *symhttp.Request) (symhttp.Done, error) {
		d, err := rq.Digest(0)
		if err != nil {
			return symhttp.Done{}, err
		}
		size := int64(rq.Request.Header.ContentLength())
		if size < 0 {
			return symhttp.Done{}, symhttp.Refuse(http.StatusLengthRequired, "blob %s: the request needs a Content-Length", d)
		}
		return symhttp.Receive(rq, "blob "+d.String(), size, func(body io.Reader) (symhttp.Done, error) {
			return symhttp.Done{}, repair(rq.Context(), d, body, size)
		})
	}
	anySize := func(*symhttp.Request) (answered bool, err error) { return false, nil }
	handler := symhttp.Content(put, anySize, digestParam)
	return group(symhttp.Put("/api/v1/blobs/*", operator, symhttp.AuditRequest, handler, "restore a lost blob by uploading its compressed form"))
}
