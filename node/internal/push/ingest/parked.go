package ingest

import (
	"cmp"
	"context"
	"crypto/sha256"
	"io"
	"os"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/cluster/members"
)

// parkedSearch is how long members may take to say whether they have a file.
const parkedSearch = 10 * time.Second

// ParkFile stores one file for an open package on this node, for a protocol that names the file in a later request. It replaces an
// earlier file. The node removes the file when the package is committed or expires, and when it stops.
func (g *Ingester) ParkFile(ctx context.Context, id catalog.PackageID, r io.Reader) error {
	p, err := g.openPackage(ctx, id)
	if err := cmp.Or(err, g.refuses()); err != nil {
		return err
	}
	if _, err := g.parked.Expect(id, parkedName(id)); err != nil {
		return err
	}
	marked, err := g.markIncoming(ctx, p)
	if err != nil {
		return err
	}
	err = g.parked.Put(parkedName(id), requestBody{r})
	if marked && isRefusal(err) {
		g.unmarkIncoming(ctx, id)
	}
	return err
}

// ReadParkedFile calls read with the file of ParkFile, from the member that has it. The error wraps catalog.ErrConflict if every
// member says that it has none.
func (g *Ingester) ReadParkedFile(ctx context.Context, id catalog.PackageID, read func(io.Reader) error) error {
	if file, _, err := g.OpenParkedFile(id); err == nil {
		defer file.Close()
		return read(file)
	}
	addr, err := g.findParkedFile(ctx, id)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, catalog.PackageLease)
	defer cancel()
	body, err := g.peers.ParkedFile(ctx, addr, id)
	if err != nil {
		return errmsg.New(catalog.ErrUnavailable, remedy.Say("upload the file again"), "package %s: %v", id, err)
	}
	defer body.Close()
	return read(body)
}

// findParkedFile returns the peer address of a member that has the parked file of a package.
func (g *Ingester) findParkedFile(ctx context.Context, id catalog.PackageID) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, parkedSearch)
	defer cancel()
	ask := func(ctx context.Context, m catalog.Member) (bool, error) {
		return g.peers.HasParkedFile(ctx, g.cluster.PeerAddr(m.ID), id)
	}
	kind := catalog.ErrConflict
	for a := range members.Ask(ctx, g.fsm.Members(), ask) {
		if a.Value {
			return g.cluster.PeerAddr(a.Member.ID), nil
		}
		if a.Err != nil {
			kind = catalog.ErrUnavailable
		}
	}
	return "", errmsg.New(kind, remedy.Say("upload the file again"),
		"package %s: the file was never uploaded, or the node that received it has stopped", id)
}

// OpenParkedFile opens the file of ParkFile on this node. The error wraps catalog.ErrNotFound if there is none.
func (g *Ingester) OpenParkedFile(id catalog.PackageID) (file *os.File, size int64, err error) {
	return g.parked.Open(parkedName(id))
}

func parkedName(id catalog.PackageID) catalog.Digest { return sha256.Sum256([]byte(id)) }
