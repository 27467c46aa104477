package upgrade

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/datadir"
	"symkeep/raftfsm"
)

// spareBytes is the free disk space that the raise needs on top of a quarter of the catalog's size. The raise indexes packages in
// one transaction, which copies every page that it changes.
const spareBytes = 16 << 20

// A Start describes a node that is about to open its data directory.
type Start struct {
	DataDir string
	Dial    api.DialFunc                                     // nil means TCP
	Usage   func(path string) (used, avail int64, err error) // returns bytes of a file system
	Logger  *slog.Logger
}

// stored is what a data directory says about its node and its legacy catalog.
type stored struct {
	self    catalog.NodeID
	cluster catalog.ClusterID
	level   int
	others  []catalog.Member
	bytes   int64 // of the catalog
}

// CheckStart returns an error if a node must not start on a legacy catalog, because older nodes are running or the disk is too
// full. It only reads the directory, so the older version can still use it afterwards.
func CheckStart(ctx context.Context, s Start) error {
	data, isLegacy := readLegacy(s.DataDir)
	if !isLegacy {
		return nil
	}
	if err := errors.Join(s.checkMembers(ctx, data), s.checkSpace(data)); err != nil {
		return fmt.Errorf("data directory %s was left unchanged: %w", s.DataDir, err)
	}
	s.Logger.Warn("upgrading old data, which cannot be undone: to roll back, you need a backup from before this start, and backup jobs need the new CLI",
		"dir", s.DataDir, "level", data.level)
	return nil
}

// readLegacy reports whether a directory contains a legacy catalog with data. It ignores errors, because the node reports them
// with advice when it opens the directory.
func readLegacy(dir string) (data stored, isLegacy bool) {
	path := filepath.Join(dir, "fsm.db")
	file, err := os.Stat(path)
	if err != nil || file.Size() == 0 {
		return data, false
	}
	if data.self, err = datadir.ReadNode(dir); err != nil {
		return data, false
	}
	fsm, err := raftfsm.OpenReadOnly(path)
	if err != nil {
		return data, false
	}
	defer fsm.Close()
	data.cluster, data.level, data.bytes = fsm.ClusterID(), fsm.FeatureLevel(), file.Size()
	data.others = slices.DeleteFunc(fsm.Members(), func(m catalog.Member) bool { return m.ID == data.self })
	return data, fsm.IsLegacy() && hasData(fsm)
}

// hasData distinguishes the catalog of an existing or restored cluster from that of a new one.
func hasData(fsm *raftfsm.FSM) bool { return fsm.MemberCount() > 0 || len(fsm.Counts().Packages) > 0 }

func (s Start) checkMembers(ctx context.Context, data stored) error {
	cluster := func() catalog.ClusterID { return data.cluster }
	keys, err := nodeauth.Load(filepath.Join(s.DataDir, "security"), data.self, cluster)
	if err != nil {
		return errmsg.Advise(err, remedy.Say("restore the file, or copy it from another member"))
	}
	peers := peerapi.NewClient(peerapi.Dialer{Cluster: cluster, Keys: keys, DialContext: s.Dial})
	defer peers.Close()
	addrOf := func(m catalog.Member) string { return peerapi.AddrOf(m.ID, m.PeerAddr) }
	old := outdated(ctx, data.others, func(ctx context.Context, m catalog.Member) (peerapi.Status, error) {
		return peers.Status(ctx, addrOf(m))
	})
	if len(old) == 0 {
		return nil
	}
	level, known := clusterLevel(ctx, peers, addrOf(old[0]), data.self)
	if onlyLags := known && level >= raftfsm.PreviousFeature; onlyLags {
		return nil
	}
	return mixingError(describe(old), max(level, data.level))
}

func (s Start) checkSpace(data stored) error {
	needs := []struct {
		dir   string
		bytes int64
	}{{s.DataDir, spareBytes + data.bytes/4}, {filepath.Join(s.DataDir, "raft"), spareBytes}} // the log may have a disk of its own
	for _, need := range needs {
		_, avail, err := s.Usage(need.dir)
		if err == nil && avail < need.bytes {
			return errmsg.New(catalog.ErrFull, remedy.Say("free or add disk space, and start the node again"),
				"the upgrade from feature level %d needs %s of free disk space in %s, but only %s is available", data.level, render.Size(need.bytes), need.dir, render.Size(avail))
		}
	}
	return nil
}
