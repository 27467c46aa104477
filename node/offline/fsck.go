// Package offline has the commands of operators for the data directory of a stopped node: Fsck checks and repairs it,
// Recover makes its node the only voter after a majority was lost, and Restore creates it from a backup.
//
// The files themselves belong to node/internal/datadir, node/internal/cluster/raftstore, raftfsm and internal/store/blobstore. Package ops prints the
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
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/node/internal/datadir"
	"symkeep/raftfsm"
)

// maxProblems limits the number of problems that a report lists.
const maxProblems = 1000

// A FsckConfig says which directory to check.
type FsckConfig struct {
	DataDir string
	Repair  bool // move damaged blobs to quarantine, and rebuild the files that the others allow
	Logger  *slog.Logger
}

// Fsck reads everything in a data directory and compares its parts with each other. Without Repair it changes no content,
// but it still gives root's files back to the node's user. The report lists the problems. An error means that the check
// itself failed. No node may run on the directory.
func Fsck(ctx context.Context, cfg FsckConfig) (api.FsckReport, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	c := &fsck{cfg: cfg, report: api.FsckReport{DataDir: cfg.DataDir, Problems: []api.FsckProblem{}}}
	repair := command(cfg.DataDir, "fsck --repair")
	c.doIndex = "run " + repair + ", which rebuilds the index from the blobs; nothing is lost"
	c.doQuarantine = "run fsck --repair to quarantine the file, so that it can be replaced: " + repair
	if err := errors.Join(c.run(ctx), datadir.RestoreOwner(cfg.DataDir)); err != nil {
		return c.report, err
	}
	c.report.OK = c.report.More == 0 && !slices.ContainsFunc(c.report.Problems, func(p api.FsckProblem) bool { return !p.Repaired })
	return c.report, nil
}

type fsck struct {
	cfg    FsckConfig
	report api.FsckReport

	doIndex, doQuarantine string // advice, which is the same for many blobs

	alone         bool // the catalog lists no other member
	rebuildFailed bool // the snapshot and the log give a corrupt catalog

	mu      sync.Mutex                        // guards report and the fields below
	files   map[catalog.Digest]catalog.Packed // valid files in the blobs directory
	damaged map[catalog.Digest]string         // damaged files in the blobs directory, with the reason
	index   map[catalog.Digest]catalog.Packed // files that the local index lists
	rebuild bool                              // the index cannot be read

	needsReconcile bool // the node was interrupted, and adds unlisted files to the index at its next start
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

func (c *fsck) run(ctx context.Context) (err error) {
	if err := c.identity(); err != nil {
		return inUse(c.cfg.DataDir, err)
	}
	sv, err := c.checkStores(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, sv.close()) }()
	if err := c.blobs(ctx); err != nil {
		return inUse(c.cfg.DataDir, err)
	}
	c.compareIndex()
	if sv.fsm != nil && sv.catalogErr == nil {
		if err := c.compareCatalog(ctx, sv.fsm); err != nil {
			return err
		}
	}
	if !c.cfg.Repair {
		return nil
	}
	return c.repairBlobs()
}

// identity checks the files of node/internal/datadir.
func (c *fsck) identity() error {
	node, err := datadir.ReadNode(c.cfg.DataDir)
	if errors.Is(err, catalog.ErrNotFound) || errors.Is(err, fs.ErrPermission) {
		return err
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
	return nil
}

// blobs reads the local index and every packed file, several files at a time.
func (c *fsck) blobs(ctx context.Context) error {
	c.files, c.damaged, c.index = map[catalog.Digest]catalog.Packed{}, map[catalog.Digest]string{}, map[catalog.Digest]catalog.Packed{}
	var err error
	c.needsReconcile, err = blobstore.Inspect(c.cfg.DataDir, func(e blobstore.Entry) error {
		c.index[e.Digest] = e.Packed
		return nil
	})
	switch {
	case preventsCheck(err):
		return err
	case err != nil:
		c.rebuild = true
		c.add(api.FsckProblem{Check: "index", Found: fmt.Sprintf("local.db: %v", err), Do: c.doIndex})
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
		c.add(api.FsckProblem{Check: "blob", Blob: d, Found: err.Error(), Do: c.doQuarantine})
	}
	return nil
}

// compareIndex compares the packed files with the index.
func (c *fsck) compareIndex() {
	if c.rebuild {
		return
	}
	for _, d := range sortedDigests(c.files) {
		listed, isListed := c.index[d]
		interruptedCommit := !isListed && c.needsReconcile
		if listed != c.files[d] && !interruptedCommit {
			c.report.Unindexed++
			c.add(api.FsckProblem{Check: "index", Blob: d, Found: "the local index entry for this file is missing or incorrect", Do: c.doIndex})
		}
	}
	for _, d := range sortedDigests(c.index) {
		if _, there := c.files[d]; !there && c.damaged[d] == "" {
			c.report.Unindexed++
			c.add(api.FsckProblem{Check: "index", Blob: d, Found: "the local index lists a file that does not exist", Do: c.doIndex})
		}
	}
}

// compareCatalog compares the packed files with an intact catalog.
func (c *fsck) compareCatalog(ctx context.Context, fsm *raftfsm.FSM) error {
	known := map[catalog.Digest]bool{}
	for after, more := (catalog.Digest{}), true; more; {
		page, err := fsm.Blobs(after, 1000)
		if err != nil {
			return err
		}
		for _, b := range page {
			after, known[b.Digest] = b.Digest, true
			if slices.Contains(b.Holders, c.report.Node) {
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
		c.add(api.FsckProblem{Check: "blob", Blob: b.Digest, Do: c.doFetch(),
			Found: fmt.Sprintf("the compressed file has hash %s, but the catalog expects %s", packed.SHA256, b.Packed.SHA256)})
	case !there && c.damaged[b.Digest] == "":
		c.report.Missing++
		c.add(api.FsckProblem{Check: "blob", Blob: b.Digest, Found: "the catalog lists a replica on this node, but the file is missing", Do: c.doFetch()})
	}
}

// doFetch says how to replace a blob.
func (c *fsck) doFetch() string {
	if c.alone {
		return "start the node, which fetches the blob if the cluster has a bucket; otherwise, `symkeep package list --lost` lists the packages to push again or to repair from a backup"
	}
	return "start the node, and it will fetch a replica from another member"
}

// repairBlobs moves damaged files to quarantine, and builds the index from the other files.
func (c *fsck) repairBlobs() (err error) {
	if len(c.damaged) == 0 && c.report.Unindexed == 0 && !c.rebuild {
		return nil
	}
	if err := blobstore.ForgetIndex(c.cfg.DataDir); err != nil {
		return err
	}
	var kept string
	if c.rebuild { // the store would only replace a file that it cannot open
		if kept, err = setAside(c.path("local.db"), c.cfg.DataDir); err != nil {
			return err
		}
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
	for i := range c.report.Problems {
		switch p := &c.report.Problems[i]; {
		case p.Check == "index":
			p.Repaired, p.Outcome = true, outcome("rebuilt the index from the blobs"+nothingLost, kept)
		case p.Check == "blob" && c.damaged[p.Blob] != "":
			p.Repaired, p.Outcome = true, "moved the file to quarantine; "+c.doFetch()
		}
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
