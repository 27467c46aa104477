package ingest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
	"symkeep/node/members"
)

const (
	parkedPrefix = "parked-"        // of the names in tmp; the id of the package follows
	parkedSweep  = 5 * time.Second  // how often the files of packages that are no longer open are removed
	parkedSearch = 10 * time.Second // how long members may take to say whether they have a file
)

// ParkFile stores one file for an open package on this node, for a protocol that names the file in a later request. It replaces an
// earlier file. The node removes the file when the package is committed or expires, and when it starts.
func (g *Ingester) ParkFile(ctx context.Context, id catalog.PackageID, r io.Reader) error {
	if _, err := g.openPackage(ctx, id); err != nil {
		return err
	}
	if err := g.refuses(); err != nil {
		return err
	}
	d := g.newDraft()
	defer d.close()
	return g.whileRenewing(ctx, id, func(ctx context.Context) error {
		local, _, err := d.receive(r, catalog.MaxFileBytes)
		if err != nil {
			return err
		}
		return diskError(os.Rename(local, g.parkedPath(id)))
	})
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
		return fmt.Errorf("package %s: upload the file again: %v: %w", id, err, catalog.ErrUnavailable)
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
	return "", fmt.Errorf("package %s: its file was not sent, or the node that received it has stopped: upload the file again: %w", id, kind)
}

// OpenParkedFile opens the file of ParkFile on this node. The error wraps catalog.ErrNotFound if there is none.
func (g *Ingester) OpenParkedFile(id catalog.PackageID) (file *os.File, size int64, err error) {
	if file, err = os.Open(g.parkedPath(id)); errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("parked file of package %s: %w", id, catalog.ErrNotFound)
	}
	if err != nil {
		return nil, 0, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, 0, errors.Join(err, file.Close())
	}
	return file, info.Size(), nil
}

func (g *Ingester) parkedPath(id catalog.PackageID) string {
	return filepath.Join(g.tmpDir(), parkedPrefix+string(id))
}

// runParked removes the parked files that are no longer needed, until ctx ends.
func (g *Ingester) runParked(ctx context.Context) error {
	for sleep.For(ctx, parkedSweep) {
		entries, _ := os.ReadDir(g.tmpDir()) // the disk watch reports a disk that fails
		for _, e := range entries {
			name, parked := strings.CutPrefix(e.Name(), parkedPrefix)
			if !parked {
				continue
			}
			id := catalog.PackageID(name)
			if p, err := g.fsm.Package(id); err == nil && p.State == catalog.StateOpen {
				continue
			}
			if err := os.Remove(g.parkedPath(id)); err != nil {
				g.log.Warn("uploaded file not removed", "package", name, "err", err)
			}
		}
	}
	return nil
}
