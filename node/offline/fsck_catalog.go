package offline

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	bolterrors "go.etcd.io/bbolt/errors"

	"symkeep/internal/api"
	"symkeep/internal/sys/durable"
	"symkeep/node/raftstore"
	"symkeep/raftfsm"
)

// recountingFile exists from before a repair changes the catalog until the snapshot has the change too.
const recountingFile = "recounting"

// catalog opens fsm.db, runs the checks of a backup, and compares all counters with the rows.
func (c *fsck) catalog(ctx context.Context) (err error) {
	c.fsm, err = raftfsm.OpenChecked(ctx, c.path("fsm.db"))
	if err == nil {
		err = c.fsm.CheckCounters(ctx)
	}
	if _, statErr := os.Stat(c.path(recountingFile)); err == nil && statErr == nil {
		err = fmt.Errorf("%w: their repair was interrupted", raftfsm.ErrMiscounted)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist) && c.report.ClusterID == "":
		return nil // the node was never in a cluster
	case errors.Is(err, bolterrors.ErrTimeout), errors.Is(err, raftfsm.ErrVersion), ctx.Err() != nil:
		return errors.Join(err, ctx.Err())
	case errors.Is(err, raftfsm.ErrMiscounted):
		c.miscounted = true
		c.add(api.FsckProblem{Check: "catalog", Found: err.Error(), Do: raftfsm.AdviceOnMiscount})
	case err != nil:
		c.add(api.FsckProblem{Check: "catalog", Found: err.Error(), Do: doRejoin})
	}
	if c.fsm == nil {
		return nil
	}
	info := c.fsm.Info()
	c.report.Applied = info.AppliedIndex
	if info.ClusterID != "" && info.ClusterID != c.report.ClusterID {
		c.add(api.FsckProblem{Check: "identity", Do: doIdentity,
			Found: fmt.Sprintf("cluster-id says %q, but the catalog belongs to cluster %s", c.report.ClusterID, info.ClusterID)})
	}
	return nil
}

// repairCounters corrects the counters of the catalog, and renews its snapshot. It leaves them alone if the log has a problem.
func (c *fsck) repairCounters(ctx context.Context) error {
	if !c.miscounted || slices.ContainsFunc(c.report.Problems, func(p api.FsckProblem) bool { return p.Check == "log" }) {
		return nil
	}
	if err := c.recount(ctx); err != nil {
		return fmt.Errorf("the repair of the catalog did not finish, so run it again: %w", err)
	}
	for i, p := range c.report.Problems {
		if p.Do == raftfsm.AdviceOnMiscount {
			c.report.Problems[i].Repaired = true
		}
	}
	return nil
}

func (c *fsck) recount(ctx context.Context) (err error) {
	fsm, err := raftfsm.Open(c.path("fsm.db"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, fsm.Close()) }()
	store, err := raftstore.Open(c.path("raft"), c.cfg.Logger)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	if err := durable.WriteFile(c.cfg.DataDir, recountingFile, nil); err != nil {
		return err
	}
	if err := fsm.RepairCounters(ctx); err != nil {
		return err
	}
	if err := store.RenewSnapshot(fsm); err != nil {
		return err
	}
	return os.Remove(c.path(recountingFile))
}
