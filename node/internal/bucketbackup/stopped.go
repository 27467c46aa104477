package bucketbackup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync/atomic"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/bucketbackup/savedcatalog"
	"symkeep/node/internal/datadir"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

// This file answers the question whether the cluster's pushes are backed up, and what to do if they are not.

const adviceEvery = time.Minute

// notBackingUp returns why the cluster saves no backups, or nil if it does.
func (s *Service) notBackingUp(b catalog.Bucket) *api.NotBackingUp {
	state := lostOwnership(b)
	conflict := s.conflict.Load()
	corruption := s.catalogCorruption()
	switch {
	case b.URL == "":
		return nil
	case corruption != nil && s.leading.Load():
		state = s.adviseOnCorruption()
	case s.replacementDirectory(b) != "":
		state.Before, state.Command = awaitCopiesAdvice, setDirectoryCommand(s.ownDirectory())
	case state != nil:
		s.adviseOnOtherBackups(b, state)
	case conflict != nil:
		state = new(*conflict)
	default:
		return nil
	}
	state.UnsavedPushes = s.sinceBackup.anyAfter(s.Catalog, b.BackedUpIndex())
	return state
}

// lostOwnership returns why the catalog says that this cluster does not own the bucket, or nil.
func lostOwnership(b catalog.Bucket) *api.NotBackingUp {
	switch {
	case b.ReadOnly:
		return api.NeedsTakeOver("this cluster was restored, so it uses the backup location in read-only mode")
	case b.Chain.DisplacedBy != "":
		return api.NeedsTakeOver("another cluster or a copy of this one has taken over the backup location or saved a newer backup (" + b.Chain.DisplacedBy + ")")
	}
	return nil
}

const awaitCopiesAdvice = "wait until `symkeep cluster check` shows that the nodes have all files"

// replacementDirectory returns this node's backup directory if the cluster was restored from another one, such as an off-site copy. It
// cannot take that one over.
func (s *Service) replacementDirectory(b catalog.Bucket) string {
	restoredFrom, err := bucket.Parse(b.URL)
	if err != nil || !b.ReadOnly || s.Link.Access.CheckWritable(restoredFrom) == nil {
		return ""
	}
	return s.ownDirectory()
}

func setDirectoryCommand(dir string) string { return "symkeep bucket set " + datadir.Quote(dir) }

// noteConflict takes the result of reconcileChain, and remembers a conflict with another cluster that the catalog does not record.
func (s *Service) noteConflict(err error) {
	switch {
	case err == nil, errors.Is(err, repo.ErrNotBackingUp):
		s.conflict.Store(nil)
	case errors.Is(err, repo.ErrOtherOwner):
		s.conflict.Store(api.NeedsTakeOver("the backup location belongs to another cluster"))
	}
}

// adviseOnCorruption returns the state for a leader whose catalog is corrupt. It recommends transferring leadership, or a repair
// if this is the only node.
func (s *Service) adviseOnCorruption() *api.NotBackingUp {
	reason := "the catalog on node " + s.Members.NameOf(s.Self) + " is corrupt"
	if len(s.Members.Others()) > 0 { // their catalogs have every push, and a backup may not
		return &api.NotBackingUp{Reason: reason, Before: "make sure that the other nodes are running", Command: "symkeep cluster transfer-leader"}
	}
	return &api.NotBackingUp{Reason: reason, Before: "stop the node", Command: datadir.Command(s.Blobs.Dir(), "fsck --repair")}
}

// restoreCommand returns the command line that restores from the bucket with this node's credential flags.
func (s *Service) restoreCommand(b catalog.Bucket) string {
	if b.IsDirectory() {
		return "symkeep backup restore " + datadir.Quote(b.URL) + " --data-dir NEW-DIR"
	}
	access := "--bucket-role"
	if file := s.Link.Access.CredentialsFile; file != "" {
		access = `--bucket-credentials-file "` + file + `"`
	}
	if file := s.Link.Access.CAFile; file != "" {
		access += ` --bucket-ca-file "` + file + `"`
	}
	return fmt.Sprintf(`symkeep backup restore "%s" %s --data-dir NEW-DIR`, b.URL, access)
}

// A backupComparison records that the bucket has backups with packages that this cluster never had.
type backupComparison struct {
	chainEnd   catalog.ChainLink
	ownerSince time.Time // catalog.Bucket.Since, which a take-over changes
	index      uint64    // of the local log when the comparison began
	others     []savedcatalog.Difference
}

// adviseOnOtherBackups replaces the default advice if a plain take-over would be rejected.
func (s *Service) adviseOnOtherBackups(b catalog.Bucket, state *api.NotBackingUp) {
	c := s.comparison.Load()
	if c == nil || !c.ownerSince.Equal(b.Since) || len(c.others) == 0 {
		return
	}
	other := c.others[0]
	state.Reason += fmt.Sprintf("; %s contains %s that this cluster never had", other.Key, render.Count(other.Count, "package"))
	if s.restoreLosesNothing(c) {
		state.Before = "that backup includes all of this cluster's packages; if the cluster that saved it is gone, stop this cluster"
		state.Command = s.restoreCommand(b)
		return
	}
	state.Before = "to keep both that backup and this cluster's pushes, stop any other cluster that uses the backup location"
	state.Command = "symkeep bucket take-over --yes --despite-newer"
}

// restoreLosesNothing reports whether restoring the other cluster's backup would lose no push: it is the only such backup, it is
// the newest and complete, and it contains all of this cluster's packages.
func (s *Service) restoreLosesNothing(c *backupComparison) bool {
	if len(c.others) != 1 || c.others[0].MissingOwn {
		return false
	}
	isNewestAndComplete := c.others[0].Key == c.chainEnd.Key && c.chainEnd.Lacks == 0
	return isNewestAndComplete && !s.sinceComparison.anyAfter(s.Catalog, c.index)
}

// watchOtherBackups compares a cluster that is not backing up with each new backup in the bucket, until ctx ends.
func (s *Service) watchOtherBackups(ctx context.Context) {
	for pause := firstRetry; sleep.For(ctx, pause); {
		b := s.Catalog.Bucket()
		if b.URL == "" || b.Writable() {
			pause = firstRetry
			continue
		}
		began := time.Now()
		if err := s.updateComparison(ctx, b); err != nil && ctx.Err() == nil {
			s.Logger.Warn("could not compare the cluster with the backups in the backup location", "err", err)
		}
		pause = adviceEvery + 10*time.Since(began)
	}
}

// updateComparison compares this cluster with the newer backups in the bucket, and caches the result in s.comparison. It skips the
// work if there has been no new backup or take-over since the last time.
func (s *Service) updateComparison(ctx context.Context, b catalog.Bucket) error {
	store, err := s.Link.Current()
	if err != nil {
		return err
	}
	chain, err := repo.ReadChain(ctx, store.Bucket)
	if err != nil {
		return err
	}
	last := s.comparison.Load()
	if last != nil && last.ownerSince.Equal(b.Since) && last.chainEnd.Is(chain.Newest) {
		return nil
	}
	plan, err := s.planTakeOver(ctx, store, b)
	if err != nil {
		return err
	}
	s.comparison.Store(&plan.backupComparison)
	return nil
}

// A pushSearch looks for recent pushes. It caches its result until a package changes state, because it may scan all packages.
type pushSearch struct {
	last atomic.Pointer[pushSearchResult]
}

type pushSearchResult struct {
	index  uint64
	states map[catalog.State]int
	found  bool
}

// anyAfter reports whether the cluster accepted a push after a log index. If the catalog cannot be read, it assumes so.
func (p *pushSearch) anyAfter(fsm *raftfsm.FSM, index uint64) bool {
	result := &pushSearchResult{index: index, states: fsm.Counts().Packages}
	last := p.last.Load()
	if last != nil && last.index == index && maps.Equal(last.states, result.states) {
		return last.found
	}
	for pkg, err := range fsm.EachPackage(context.Background(), view.PackageFilter{}, "") {
		if err != nil || (pkg.CommittedIndex > index && savedcatalog.IsAccepted(pkg)) {
			result.found = true
			break
		}
	}
	p.last.Store(result)
	return result.found
}

// errIfStopped returns an error with the reason and the remedy if the cluster is not backing up, and nil otherwise.
func (s *Service) errIfStopped() error {
	if state := s.notBackingUp(s.Catalog.Bucket()); state != nil {
		return errmsg.Errorf(catalog.ErrConflict, "%s", state)
	}
	return nil
}
