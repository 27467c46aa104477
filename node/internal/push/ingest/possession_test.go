package ingest

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"syscall"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

// TestOnlyAnUploadProvesPossession lists the source file of another product, while the other member is alive but refuses connections.
func TestOnlyAnUploadProvesPossession(t *testing.T) {
	c := clustertest.New(t)
	source, binary := catalog.Digest{1}, catalog.Digest{2}
	owner := catalog.NewPackageID(time.UnixMilli(1))
	c.Apply(raftfsm.OpenPackage{ID: owner, IdempotencyKey: "owner", Product: "secret", Version: "1", LeaseMillis: 1000})
	c.Apply(raftfsm.AddFiles{Package: owner, Files: []raftfsm.FileEntry{
		{Path: "main.c", Source: "/src/main.c", Size: 10, SHA256: source},
		{Path: "app", Size: 10, SHA256: binary},
	}})
	refuse := func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }
	peers := peerapi.NewClient(peerapi.Dialer{Cluster: c.FSM.ClusterID, DialContext: refuse})
	defer peers.Close()
	g := New(Config{Self: clustertest.Self, Catalog: c.FSM, Cluster: c, Peers: peers, Logger: slog.New(slog.DiscardHandler)})

	scoped := catalog.Package{ID: catalog.NewPackageID(time.UnixMilli(2)), LimitedTo: catalog.Limit{"app"}}
	wantUnproven := func(what string, p catalog.Package, want ...catalog.Digest) {
		t.Helper()
		if got, err := g.unprovenAnywhere(t.Context(), p, []catalog.Digest{source, binary}); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: has to upload %v, %v, want %v", what, got, err, want)
		}
	}
	wantUnproven("an unscoped push", catalog.Package{ID: scoped.ID})
	wantUnproven("a scoped push", scoped, source)
	g.proofs.add(owner, source)
	wantUnproven("after another package's upload", scoped, source)
	g.proofs.add(scoped.ID, source)
	wantUnproven("after its own upload", scoped)
}
