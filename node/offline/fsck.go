// Package offline has the commands of operators for the data directory of a stopped node: Fsck checks and repairs it,
// Recover makes its node the only voter after a majority was lost, and Restore creates it from a backup.
//
// The files themselves belong to node/datadir, node/raftstore, raftfsm and internal/store/blobstore. Package ops prints the
// results.
package offline

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"
	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/node/datadir"
	"symkeep/node/raftstore"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// maxProblems limits the number of problems that a report lists.
const maxProblems = 1000

// A FsckConfig says which directory to check.
type FsckConfig struct {
	DataDir string
	Repair  bool // move damaged blobs to quarantine, rebuild the local index, and correct the catalog's counters
	Logger  *slog.Logger
}

// Fsck reads everything in a data directory and compares its parts with each other. Without Repair it changes
// nothing. The report lists the problems. An error means that the check itself failed. No node may run
// on the directory.
func Fsck(ctx context.Context, cfg FsckConfig) (api.FsckReport, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	c := &fsck{cfg: cfg, report: api.FsckReport{DataDir: cfg.DataDir, Problems: []api.FsckProblem{}}}
	if err := c.run(ctx); err != nil {
		return c.report, inUse(cfg.DataDir, err)
	}
	c.report.OK = c.report.More == 0 && !slices.ContainsFunc(c.report.Problems, func(p api.FsckProblem) bool { return !p.Repaired })
	return c.report, nil
}

type fsck struct {
	cfg    FsckConfig
	report api.FsckReport
	fsm    *raftfsm.FSM // nil if it cannot be read

	miscounted bool // the counters are the only problem of the catalog

	mu      sync.Mutex                        // guards report and the fields below
	files   map[catalog.Digest]catalog.Packed // valid files in the blobs directory
	damaged map[catalog.Digest]string         // damaged files in the blobs directory, with the reason
	index   map[catalog.Digest]catalog.Packed // files that the local index lists
	rebuild bool                              // the index cannot be read
}

func (c *fsck) path(parts ...string) string {
	return filepath.Join(append([]string{c.cfg.DataDir}, parts...)...)
}

// add adds a problem to the report.
func (c *fsck) add(p api.FsckProblem) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.report.Problems) == maxProblems {
		c.report.More++
		return
	}
	c.report.Problems = append(c.report.Problems, p)
}

// Advice that applies to several problems.
const (
	doRejoin = "move the data directory aside and start the node with --join to copy all data from the " +
		"other members; if this is the cluster's last node, restore a backup"
	doRepair   = "run fsck --repair, or start the node to repair this automatically"
	doFetch    = "start the node, and it will fetch a replica from another member"
	doIdentity = "restore the file, or move the data directory aside and join as a new node"
)

func (c *fsck) run(ctx context.Context) error {
	if err := c.checkAll(ctx); err != nil || !c.cfg.Repair {
		return err
	}
	if err := c.repairBlobs(); err != nil {
		return err
	}
	return c.repairCounters(ctx)
}

func (c *fsck) checkAll(ctx context.Context) (err error) {
	node, err := c.identity()
	if err != nil {
		return err
	}
	defer func() {
		if c.fsm != nil {
			err = errors.Join(err, c.fsm.Close())
		}
	}()
	if err := c.runCheck("catalog", func() error { return c.catalog(ctx) }); err != nil {
		return err
	}
	if err := c.runCheck("log", func() error { return c.log(ctx) }); err != nil {
		return err
	}
	if err := c.runCheck("index", func() error { return c.blobs(ctx) }); err != nil {
		return err
	}
	return c.runCheck("catalog", func() error { return c.compare(ctx, node) })
}

// runCheck runs one check. A damaged file may make its reader panic, or end before a page to which it refers. Then runCheck
// adds a problem to the report.
func (c *fsck) runCheck(check string, f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			c.add(api.FsckProblem{Check: check, Found: fmt.Sprintf("the file cannot be read completely: %v", r), Do: doRejoin})
		}
	}()
	return f()
}

// identity checks the files of node/datadir.
func (c *fsck) identity() (catalog.NodeID, error) {
	node, err := datadir.ReadNode(c.cfg.DataDir)
	if errors.Is(err, catalog.ErrNotFound) {
		return "", err
	} else if err != nil {
		c.add(api.FsckProblem{Check: "identity", Found: err.Error(), Do: doIdentity})
	}
	cluster, err := datadir.ReadCluster(c.cfg.DataDir)
	if err != nil {
		c.add(api.FsckProblem{Check: "identity", Found: err.Error(), Do: doIdentity})
	}
	c.report.Node, c.report.ClusterID = node, cluster
	if err := datadir.CheckDiverged(c.cfg.DataDir); err != nil {
		c.add(api.FsckProblem{Check: "identity", Found: err.Error(), Do: doRejoin})
	}
	return c.report.Node, nil
}

// log reads the newest snapshot and every entry of the raft log. Like a node at its start, it compares their indexes with
// the catalog.
func (c *fsck) log(ctx context.Context) error {
	if c.report.ClusterID == "" {
		return nil
	}
	bad := func(format string, args ...any) {
		c.add(api.FsckProblem{Check: "log", Found: fmt.Sprintf(format, args...), Do: doRejoin})
	}
	store, err := raftstore.OpenReadOnly(c.path("raft"), c.cfg.Logger)
	if errors.Is(err, bolt.ErrTimeout) {
		return err
	}
	if err != nil {
		bad("%v", err)
		return nil
	}
	defer store.Close()
	if err := store.CheckPages(); err != nil {
		bad("%v", err)
		return nil
	}
	if err := c.snapshot(store.Snapshots, bad); err != nil {
		return err
	}
	return c.entries(ctx, store, bad)
}

func (c *fsck) snapshot(snaps raft.SnapshotStore, bad func(string, ...any)) error {
	list, err := snaps.List()
	if err != nil || len(list) == 0 {
		return err
	}
	c.report.Snapshot = list[0].Index
	_, r, err := snaps.Open(list[0].ID)
	if err != nil {
		bad("snapshot %s: %v", list[0].ID, err)
		return nil
	}
	defer r.Close()
	if _, err := raftfsm.VerifySnapshot(r); err != nil {
		bad("snapshot %s: %v", list[0].ID, err)
	}
	return nil
}

func (c *fsck) entries(ctx context.Context, store *raftstore.Store, bad func(string, ...any)) error {
	first, err := store.FirstIndex()
	if err != nil {
		return err
	}
	if c.report.LastIndex, err = store.LastIndex(); err != nil {
		return err
	}
	for i := first; i <= c.report.LastIndex && i > 0; i++ {
		var l raft.Log
		err := store.ReadEntry(i, &l)
		if errors.Is(err, raft.ErrLogNotFound) && i < c.report.Snapshot {
			i = c.report.Snapshot // a snapshot that a leader sent replaces these entries
			continue
		}
		if err == nil && l.Type == raft.LogCommand {
			_, err = raftfsm.Decode(l.Data)
		}
		if err != nil {
			bad("log index %d: %v", i, err)
			break
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	if c.fsm == nil {
		return nil
	}
	if _, err := store.CanReplay(c.fsm.Info()); err != nil {
		bad("%v", err)
	}
	return nil
}

// blobs reads the local index and every packed file, several files at a time.
func (c *fsck) blobs(ctx context.Context) error {
	c.files, c.damaged, c.index = map[catalog.Digest]catalog.Packed{}, map[catalog.Digest]string{}, map[catalog.Digest]catalog.Packed{}
	err := blobstore.Inspect(c.cfg.DataDir, func(e blobstore.Entry) error {
		c.index[e.Digest] = e.Packed
		return nil
	})
	switch {
	case errors.Is(err, bolt.ErrTimeout):
		return err
	case err != nil:
		c.rebuild = true
		c.add(api.FsckProblem{Check: "index", Found: fmt.Sprintf("local.db: %v", err), Do: doRepair})
	}
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(max(2, runtime.NumCPU()))
	err = blobstore.Walk(c.cfg.DataDir, func(d catalog.Digest, path string) error {
		g.Go(func() error { return c.file(gctx, d, path) })
		return gctx.Err()
	}, func(path string) error {
		c.add(api.FsckProblem{Check: "blob", Found: path + ": unexpected file in the blob directory", Do: "remove the file"})
		return nil
	})
	if gerr := g.Wait(); gerr != nil {
		return gerr
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// file verifies one packed file.
func (c *fsck) file(ctx context.Context, d catalog.Digest, path string) error {
	packed, err := blobstore.VerifyPath(ctx, path, d)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	c.mu.Lock()
	c.report.Blobs++
	c.report.Bytes += packed.Size
	if err == nil {
		c.files[d] = packed
	} else {
		c.damaged[d] = err.Error()
		c.report.Damaged++
	}
	c.mu.Unlock()
	if err != nil {
		c.add(api.FsckProblem{Check: "blob", Blob: d, Found: err.Error(), Do: "run fsck --repair to quarantine the file, so that the node fetches a new replica"})
	}
	return nil
}

// compare compares the packed files with the index and with the catalog.
func (c *fsck) compare(ctx context.Context, node catalog.NodeID) error {
	for _, d := range sortedDigests(c.files) {
		if c.index[d] != c.files[d] && !c.rebuild {
			c.report.Unindexed++
			c.add(api.FsckProblem{Check: "index", Blob: d, Found: "the local index entry for this file is missing or incorrect", Do: doRepair})
		}
	}
	for _, d := range sortedDigests(c.index) {
		if _, there := c.files[d]; !there && c.damaged[d] == "" {
			c.report.Unindexed++
			c.add(api.FsckProblem{Check: "index", Blob: d, Found: "the local index lists a file that does not exist", Do: doRepair})
		}
	}
	if c.fsm == nil {
		return nil
	}
	known := map[catalog.Digest]bool{}
	for after, more := (catalog.Digest{}), true; more; {
		page, err := c.fsm.Blobs(after, 1000)
		if errors.Is(err, schema.ErrDamaged) {
			return nil // the check of the catalog has reported it
		}
		if err != nil {
			return err
		}
		for _, b := range page {
			after, known[b.Digest] = b.Digest, true
			if slices.Contains(b.Holders, node) {
				c.checkCopy(b)
			}
		}
		more = len(page) == 1000
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	for d := range c.files {
		if !known[d] {
			c.report.Orphans++
		}
	}
	return nil
}

// checkCopy reports a blob if this node does not have the copy that the catalog lists.
func (c *fsck) checkCopy(b catalog.Blob) {
	packed, there := c.files[b.Digest]
	switch {
	case there && packed != b.Packed:
		c.add(api.FsckProblem{Check: "blob", Blob: b.Digest, Do: doFetch,
			Found: fmt.Sprintf("the compressed file has hash %s, but the catalog expects %s", packed.SHA256, b.Packed.SHA256)})
	case !there && c.damaged[b.Digest] == "":
		c.report.Missing++
		c.add(api.FsckProblem{Check: "blob", Blob: b.Digest, Found: "the catalog lists a replica on this node, but the file is missing", Do: doFetch})
	}
}

// repairBlobs moves damaged files to quarantine, and builds the index from the other files.
func (c *fsck) repairBlobs() error {
	if len(c.damaged) == 0 && c.report.Unindexed == 0 && !c.rebuild {
		return nil
	}
	if err := blobstore.ForgetIndex(c.cfg.DataDir); err != nil {
		return err
	}
	s, err := blobstore.Open(blobstore.Config{Dir: c.cfg.DataDir, Logger: c.cfg.Logger})
	if err != nil {
		return err
	}
	for _, d := range sortedDigests(c.damaged) {
		if err := s.Quarantine(d, c.damaged[d]); err != nil {
			return errors.Join(err, s.Close())
		}
	}
	for i, p := range c.report.Problems {
		c.report.Problems[i].Repaired = p.Check == "index" || p.Check == "blob" && c.damaged[p.Blob] != ""
	}
	return s.Close()
}

func sortedDigests[V any](m map[catalog.Digest]V) []catalog.Digest {
	list := make([]catalog.Digest, 0, len(m))
	for d := range m {
		list = append(list, d)
	}
	slices.SortFunc(list, func(a, b catalog.Digest) int { return slices.Compare(a[:], b[:]) })
	return list
}
