package symhttp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/cab"
	"symkeep/internal/catalog"
	"symkeep/internal/deliver"
	"symkeep/symhttp/openapi"
)

// Backups gives what has to be kept elsewhere for the day everything is lost.
type Backups interface {
	// OpenBackup begins a backup of a state that holds all that was acknowledged
	// before the call.
	OpenBackup(ctx context.Context) (Backup, error)
	// BlobStates returns what the cluster knows of each blob.
	BlobStates(ctx context.Context, digests []catalog.Digest) ([]api.BlobState, error)
}

// A Backup is a backup file that is ready to be written. Close releases what it
// holds, also after WriteTo has failed.
type Backup interface {
	io.WriterTo
	Size() int64
	Close()
}

const backupRoute = "/api/v1/backup"

func (a *agents) backupRoutes() []route {
	return []route{
		{"GET", backupRoute, operator, handler{handle: a.backup, Call: openapi.Call{Answer: openapi.Content}}, "download the catalog as a backup file"},
		{"GET", "/api/v1/blobs/*", operator, handler{handle: a.packedBlob, Call: openapi.Call{Answer: openapi.Content}}, "download the packed bytes of a blob"},
		{"POST", "/api/v1/blobs", operator, change(a.Server, a.blobStates), "show the packed hash of blobs, and which members store them"},
	}
}

// backup streams a backup file. A client that stands still is cut: the catalog
// cannot reuse its pages meanwhile.
func (a *agents) backup(rc *fasthttp.RequestCtx, _ []string) {
	ctx, cancel := a.call(rc)
	defer cancel()
	b, err := a.node.OpenBackup(ctx)
	if err != nil {
		a.fail(rc, err)
		return
	}
	a.stamp(rc)
	rc.SetContentType("application/octet-stream")
	rc.Response.Header.Set("Cache-Control", "no-store")
	rc.SetBodyStream(a.cfg.pace().NewBody(wholeBackup{b}, b.Size(), rc.Conn(), b.Close), int(b.Size()))
}

// A wholeBackup is a Backup as the source of a body, which always finds WriteTo.
type wholeBackup struct{ Backup }

var errWriteOnly = errors.New("a backup is written, never read")

// Read implements io.Reader.
func (wholeBackup) Read([]byte) (int, error) { return 0, errWriteOnly }

// packedBlob sends the packed file of a blob as it is stored. A local copy is read
// through before its first byte goes out; one of a peer is the client's to check.
func (a *agents) packedBlob(rc *fasthttp.RequestCtx, args []string) {
	d, err := digest(args[0])
	if err != nil {
		a.fail(rc, err)
		return
	}
	b, err := a.soundBlob(rc, d)
	if err != nil {
		a.fail(rc, err)
		return
	}
	a.sendPacked(rc, b, deliver.Span{N: b.Size()})
}

// sendPacked answers with a part of a packed file as it is, and closes it.
func (s *Server) sendPacked(rc *fasthttp.RequestCtx, b Blob, part deliver.Span) {
	var src io.Reader = io.NewSectionReader(b, part.Off, part.N)
	newBody := s.cfg.pace().NewBody // a blob of another node has some blocks in memory
	if f := b.File(); f != nil {
		newBody = s.cfg.pace().NewFileBody
		if _, err := f.Seek(part.Off, io.SeekStart); err == nil {
			src = io.LimitReader(f, part.N) // by sendfile
		}
	}
	s.stamp(rc)
	rc.SetContentType("application/octet-stream")
	rc.SetBodyStream(newBody(src, part.N, rc.Conn(), func() { b.Close() }), int(part.N))
}

// soundBlob opens a blob; a local copy that is damaged is reported, and another one
// taken.
func (a *agents) soundBlob(rc *fasthttp.RequestCtx, d catalog.Digest) (Blob, error) {
	for range 2 {
		ctx, cancel := a.call(rc)
		b, err := a.node.OpenBlob(ctx, d)
		cancel()
		if err != nil || b.File() == nil {
			return b, err
		}
		if _, err = cab.Verify(a.base, b, b.Size()); err == nil {
			return b, nil
		}
		b.Close()
		a.node.Suspect(d, err)
	}
	return nil, fmt.Errorf("blob %s: the copy of this node is damaged, and the node fetches another copy: %w", d, catalog.ErrUnavailable)
}

func (a *agents) blobStates(ctx context.Context, r api.BlobsRequest) (api.BlobsResponse, error) {
	if len(r.Digests) > api.MaxHave {
		return api.BlobsResponse{}, refuse(http.StatusBadRequest, "%d digests, at most %d are accepted", len(r.Digests), api.MaxHave)
	}
	v, err := a.node.BlobStates(ctx, r.Digests)
	return api.BlobsResponse{Blobs: v}, err
}
