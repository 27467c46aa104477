package offline

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/durable"
	"symkeep/node/internal/cluster/raftstore"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// recountingFile exists from before a repair changes the catalog until the snapshot has the change too.
const recountingFile = "recounting"

// A repair fixes one problem if it can, and reports whether it has changed a file. It may close the survey.
type repair func(context.Context, *survey) (changed bool, err error)

// checkStores checks the catalog, the log and the snapshot, and repairs them if it should. The caller closes the survey.
func (c *fsck) checkStores(ctx context.Context) (*survey, error) {
	sv, err := c.takeSurvey(ctx)
	if err != nil {
		return nil, err
	}
	c.checkContent(ctx, sv)
	if sv.fsm != nil && sv.catalogErr == nil && sv.fsm.ClusterID() != "" && sv.fsm.ClusterID() != c.report.ClusterID {
		c.add(api.FsckProblem{Check: "identity", Do: doIdentity,
			Found: fmt.Sprintf("cluster-id says %q, but the catalog belongs to cluster %s", c.report.ClusterID, sv.fsm.ClusterID())})
	}
	var repairs []repair
	if identityIsSound := len(c.report.Problems) == 0; c.cfg.Repair && identityIsSound {
		repairs = []repair{c.repairCatalog, c.repairSnapshot, c.repairCounters}
	}
	for _, repair := range repairs {
		changed, err := repair(ctx, sv)
		if err != nil {
			return nil, errors.Join(errmsg.New(nil, remedy.Say("fix the cause and run it again"), "the repair did not finish: %w", err), sv.close())
		}
		if !changed {
			continue
		}
		if err := sv.close(); err != nil {
			return nil, err
		}
		if sv, err = c.takeSurvey(ctx); err != nil {
			return nil, err
		}
	}
	c.reportStores(sv)
	return sv, nil
}

func (c *fsck) takeSurvey(ctx context.Context) (*survey, error) {
	sv, err := takeSurvey(ctx, c.cfg.DataDir, c.report.Node, c.cfg.Logger)
	if err == nil && c.report.ClusterID == "" { // the node was never in a cluster
		sv.logErr = nil
		if errors.Is(sv.catalogErr, fs.ErrNotExist) {
			sv.catalogErr = nil
		}
	}
	return sv, err
}

// checkContent finds corruption within the values of a single server's catalog. Other members compare their catalogs while they run.
func (c *fsck) checkContent(ctx context.Context, sv *survey) {
	if sv.applied() == 0 || errors.Join(sv.catalogErr, sv.miscount, sv.logErr, sv.snapshotErr) != nil {
		return
	}
	tl := sv.logTimeline()
	if !tl.complete || !sv.isAlone(tl) {
		return
	}
	switch err := sv.compareWithLog(ctx, tl); {
	case errors.Is(err, errDiffers):
		sv.catalogErr = err
	case err != nil:
		c.report.Warnings = append(c.report.Warnings, fmt.Sprintf("the catalog was not compared with the Raft log, which needs room for a copy of fsm.db: %v", err))
	}
}

// reportStores adds the problems that remain.
func (c *fsck) reportStores(sv *survey) {
	c.report.Applied, c.report.Snapshot, c.report.LastIndex = sv.applied(), sv.snapshotIndex(), sv.last
	c.alone = sv.fsm != nil && sv.fsm.MemberCount() <= 1
	if sv.miscount != nil {
		do := "run " + command(sv.dir, "fsck --repair")
		if !c.alone {
			do += " on all members at once if all report this, and otherwise replace this node"
		}
		c.add(api.FsckProblem{Check: "catalog", Found: sv.miscount.Error(), Do: do})
	}
	if errors.Join(sv.catalogErr, sv.logErr, sv.snapshotErr) == nil {
		return
	}
	r, tl := sv.wayOut()
	if c.rebuildFailed {
		r = byBackup
	}
	for _, p := range []struct {
		check string
		err   error
	}{{"catalog", sv.catalogErr}, {"log", sv.logErr}, {"log", sv.snapshotErr}} {
		if p.err != nil {
			c.add(api.FsckProblem{Check: p.check, Found: p.err.Error(), Do: sv.advice(r, tl)})
		}
	}
}

// repairCatalog rebuilds the catalog of a single server from the snapshot and the log. All entries of such a log count as committed.
func (c *fsck) repairCatalog(ctx context.Context, sv *survey) (bool, error) {
	if sv.catalogErr == nil {
		return false, nil
	}
	r, tl := sv.wayOut()
	if r != byRepair {
		return false, nil
	}
	kept, err := sv.rebuildCatalog(ctx, tl, func(path string) error {
		fsm, err := raftfsm.OpenChecked(ctx, path)
		if errors.Is(err, raftfsm.ErrMiscounted) { // the next repair corrects that
			err = nil
		}
		if fsm != nil {
			err = errors.Join(err, fsm.Close())
		}
		return err
	})
	if errors.Is(err, schema.ErrDamaged) || errors.Is(err, raftfsm.ErrSnapshot) { // the snapshot was taken from the corrupt catalog
		c.rebuildFailed = true
		c.report.Warnings = append(c.report.Warnings, fmt.Sprintf("the catalog cannot be rebuilt, because the snapshot is corrupt too: %v", err))
		return false, nil
	}
	if err != nil {
		return false, err
	}
	did := fmt.Sprintf("rebuilt the catalog from the Raft log and its snapshot, up to log index %d; if raft.db is an old copy, later changes are lost", tl.lastIndex)
	c.addRepaired("catalog", sv.catalogErr, did, kept)
	return true, nil
}

// repairSnapshot takes a new snapshot of a single server's catalog.
func (c *fsck) repairSnapshot(_ context.Context, sv *survey) (changed bool, err error) {
	if sv.snapshotErr == nil || sv.catalogErr != nil {
		return false, nil
	}
	r, tl := sv.wayOut()
	if r != byRepair {
		return false, nil
	}
	if err := sv.closeLog(); err != nil {
		return false, err
	}
	store, err := raftstore.Open(sv.raftDir(), sv.log)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	kept, err := sv.setSnapshotsAside()
	if err != nil {
		return false, err
	}
	info := sv.fsm.Info()
	alone := raft.Configuration{Servers: []raft.Server{sv.soleVoter(tl)}}
	meta := raft.SnapshotMeta{Index: info.AppliedIndex, Term: info.AppliedTerm, Configuration: alone, ConfigurationIndex: info.AppliedIndex}
	if err := store.WriteSnapshot(sv.fsm, meta); err != nil {
		return false, err
	}
	c.addRepaired("log", sv.snapshotErr, "took a new snapshot of the catalog"+nothingLost, kept...)
	return true, nil
}

// repairCounters corrects the counters of the catalog, and renews its snapshot. It leaves them alone if the log has a problem.
func (c *fsck) repairCounters(ctx context.Context, sv *survey) (bool, error) {
	if sv.miscount == nil || sv.logErr != nil || sv.snapshotErr != nil {
		return false, nil
	}
	hasOtherMembers := sv.fsm.MemberCount() > 1
	if err := sv.close(); err != nil {
		return false, err
	}
	if err := sv.recount(ctx); err != nil {
		return false, err
	}
	c.addRepaired("catalog", sv.miscount, "corrected the counters"+nothingLost)
	if hasOtherMembers {
		c.report.Warnings = append(c.report.Warnings, recountWarning)
	}
	return true, nil
}

func (sv *survey) recount(ctx context.Context) (err error) {
	fsm, err := raftfsm.Open(sv.catalogPath())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, fsm.Close()) }()
	store, err := raftstore.Open(sv.raftDir(), sv.log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	if err := durable.WriteFile(sv.dir, recountingFile, nil); err != nil {
		return err
	}
	if err := fsm.RepairCounters(ctx); err != nil {
		return err
	}
	if err := store.RenewSnapshot(fsm); err != nil {
		return err
	}
	return os.Remove(filepath.Join(sv.dir, recountingFile))
}

func (c *fsck) addRepaired(check string, found error, did string, kept ...string) {
	c.add(api.FsckProblem{Check: check, Found: found.Error(), Do: "run " + command(c.cfg.DataDir, "fsck --repair"), Repaired: true, Outcome: outcome(did, kept...)})
}

// nothingLost ends the description of a repair that has only recomputed derived data.
const nothingLost = "; nothing was lost"

// outcome describes a repair. kept has the new paths of corrupt files, which are empty for missing ones.
func outcome(did string, kept ...string) string {
	if kept = slices.DeleteFunc(kept, func(path string) bool { return path == "" }); len(kept) > 0 {
		did += "; kept the corrupt data as " + strings.Join(kept, " and ")
	}
	return did
}
