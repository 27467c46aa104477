package offline

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"
	bolterrors "go.etcd.io/bbolt/errors"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/durable"
	"symkeep/node/internal/cluster/raftstore"
	"symkeep/node/internal/datadir"
	"symkeep/raftfsm"
)

const (
	// recoverGap is how many indexes a recovered log skips, so that it continues after all entries that other survivors may
	// have applied. Otherwise two members could have different entries at one index. Because of the gap, these members get
	// the whole catalog.
	recoverGap = 1 << 32
	// recoveringFile contains the index at which the log continues, until the recovery is complete.
	recoveringFile = "recovering"
)

// A RecoverConfig says which node becomes the only voter after the quorum was lost.
type RecoverConfig struct {
	DataDir string
	Do      bool // false: only return the plan
	Logger  *slog.Logger
}

// Recover makes the node of a data directory the only voter of its cluster, and treats every entry of its log as committed.
// It does not change the member table: members that start again get the catalog from this node, and later their votes. No
// node may run on the directory. If a recovery was interrupted, Recover completes it.
//
// If the catalog, the log or the snapshot is missing or corrupt, Recover uses what is intact, and keeps the corrupt files.
func Recover(ctx context.Context, cfg RecoverConfig) (plan api.RecoverPlan, err error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	plan = api.RecoverPlan{DataDir: cfg.DataDir}
	id, err := datadir.OpenUsed(cfg.DataDir)
	if err != nil {
		return plan, err
	}
	defer func() { err = errors.Join(err, datadir.RestoreOwner(cfg.DataDir)) }()
	sv, err := takeSurvey(ctx, cfg.DataDir, id.Node, cfg.Logger)
	if err != nil {
		return plan, err
	}
	defer func() { err = errors.Join(err, sv.close()) }()
	plan.ClusterID, plan.Node = id.Cluster, id.Node
	s := &survivor{survey: sv, plan: plan}
	if err := s.makePlan(); err != nil || !cfg.Do {
		return s.plan, err
	}
	if err := s.recover(ctx); err != nil {
		return s.plan, fmt.Errorf("recover %s: %w", cfg.DataDir, err)
	}
	s.plan.Done = true
	return s.plan, nil
}

// A survivor is the data directory from which the cluster is recovered.
type survivor struct {
	*survey
	timeline timeline
	plan     api.RecoverPlan
	resumeAt uint64 // index at which the log continues; 0: not chosen yet

	mayLosePins bool
}

// inUse explains the error for a file that a running node has locked, or that belongs to another user. It returns other errors unchanged.
func inUse(dir string, err error) error {
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return errmsg.New(catalog.ErrUnavailable, remedy.Say("stop its node first"), "data directory %s is in use: %v", dir, err)
	case errors.Is(err, fs.ErrPermission):
		return errmsg.Advise(err, remedy.Say("run this command as root, or as the user who owns %s", dir))
	}
	return err
}

// makePlan chooses the state from which the cluster continues, and describes it.
func (s *survivor) makePlan() (err error) {
	if s.fsm != nil && s.fsm.ClusterID() != "" && s.fsm.ClusterID() != s.plan.ClusterID {
		return errmsg.New(catalog.ErrConflict, remedy.Say("restore the cluster-id file"),
			"data directory %s: cluster-id says %q, but the catalog belongs to cluster %s", s.dir, s.plan.ClusterID, s.fsm.ClusterID())
	}
	if s.resumeAt, err = s.readResumeAt(); err != nil {
		return err
	}
	if s.resumeAt != s.applied() {
		s.resumeAt = 0
	}
	tl, found := s.bestTimeline()
	if !found {
		return errmsg.New(catalog.ErrConflict, remedy.Say("recover another surviving node; if there is none, %s", s.backupAdvice()),
			"data directory %s has no usable catalog, and its Raft log and snapshot cannot rebuild one", s.dir)
	}
	s.timeline = tl
	s.plan.Applied, s.plan.Snapshot = s.applied(), s.snapshotIndex()
	s.plan.LastIndex, s.plan.LastTerm, s.plan.Pending = tl.lastIndex, tl.lastTerm, tl.lastIndex-max(tl.baseIndex, min(s.applied(), tl.lastIndex))
	for _, damage := range []error{s.catalogErr, s.logErr, s.snapshotErr} {
		if damage != nil {
			s.plan.Damage = append(s.plan.Damage, damage.Error())
		}
	}
	if s.isAlone(tl) {
		s.plan.Lost = s.loss(tl)
	}
	s.mayLosePins = !s.isAlone(tl) || s.risk(tl) == losesLaterChanges
	s.listServers()
	return nil
}

// readResumeAt returns the index that an interrupted recovery has chosen, or 0.
func (s *survivor) readResumeAt() (uint64, error) {
	path := filepath.Join(s.dir, recoveringFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseUint(strings.TrimSpace(string(b)), 10, 64)
	if err != nil {
		return 0, errmsg.New(catalog.ErrInvalid, remedy.Say("remove the file"), "%s: %.40q is not a valid log index", path, b)
	}
	return n, nil
}

// listServers adds the servers of the newest Raft configuration to the plan.
func (s *survivor) listServers() {
	for _, srv := range s.timeline.servers {
		r := api.RecoverServer{ID: catalog.NodeID(srv.ID), Addr: string(srv.Address), Voter: srv.Suffrage == raft.Voter, Self: srv.ID == raft.ServerID(s.node)}
		if s.fsm != nil {
			m, _ := s.fsm.Member(r.ID) // the catalog may be behind the log
			r.Name = m.Name
		}
		if r.Self {
			s.plan.Name = r.Name
		}
		s.plan.Voters = append(s.plan.Voters, r)
	}
	slices.SortFunc(s.plan.Voters, func(a, b api.RecoverServer) int { return strings.Compare(a.Name, b.Name) })
}

// recover brings the catalog to the end of the timeline, and moves it to the index at which the log continues. Then it replaces the log by
// a new one, in which this node is the only voter.
func (s *survivor) recover(ctx context.Context) (err error) {
	fsm, err := s.updateCatalog(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, fsm.Close()) }()
	if s.resumeAt == 0 {
		s.resumeAt = max(s.timeline.lastIndex, fsm.AppliedIndex()) + recoverGap
		if err := durable.WriteFile(s.dir, recoveringFile, strconv.AppendUint(nil, s.resumeAt, 10)); err != nil {
			return err
		}
	}
	var voted uint64
	if s.store != nil {
		if voted, err = s.store.Term(); err != nil {
			return err
		}
	}
	term := max(s.timeline.lastTerm, voted, fsm.Info().AppliedTerm) + 1
	if s.mayLosePins { // before the catalog looks current to another attempt
		if err := fsm.PauseRetention(); err != nil {
			return err
		}
	}
	s.plan.RetentionPaused = fsm.RetentionRounds().IsPaused()
	if err := fsm.AdvanceIndex(s.resumeAt, term, freezeTime.Milliseconds()); err != nil {
		return err
	}
	if err := s.replaceLog(fsm, term); err != nil {
		return err
	}
	s.plan.GoesOn = s.resumeAt
	return os.Remove(filepath.Join(s.dir, recoveringFile))
}

// updateCatalog applies all entries that the catalog lacks, and returns it open for writing.
func (s *survivor) updateCatalog(ctx context.Context) (*raftfsm.FSM, error) {
	if s.timeline.base != fromCatalog {
		acceptAny := func(string) error { return nil } // nothing better is left
		kept, err := s.rebuildCatalog(ctx, s.timeline, acceptAny)
		s.keep(kept)
		if err != nil {
			return nil, err
		}
		return raftfsm.Open(s.catalogPath())
	}
	if err := s.closeCatalog(); err != nil {
		return nil, err
	}
	fsm, err := raftfsm.Open(s.catalogPath())
	if err != nil {
		return nil, inUse(s.dir, err)
	}
	if err := s.replay(ctx, fsm, s.timeline); err != nil {
		return nil, errors.Join(err, fsm.Close())
	}
	return fsm, nil
}

// replaceLog keeps a corrupt log and snapshot, and starts a new log after a snapshot of the catalog.
func (s *survivor) replaceLog(fsm *raftfsm.FSM, term uint64) (err error) {
	if err := s.closeLog(); err != nil {
		return err
	}
	if s.logErr != nil {
		kept, err := setAside(filepath.Join(s.raftDir(), "raft.db"), s.raftDir())
		if err != nil {
			return err
		}
		s.keep(kept)
	}
	if s.snapshotErr != nil {
		kept, err := s.setSnapshotsAside()
		if err != nil {
			return err
		}
		s.keep(kept...)
	}
	store, err := raftstore.Open(s.raftDir(), s.log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	if err := store.Reset(fsm, s.resumeAt, term, s.soleVoter(s.timeline)); err != nil {
		return err
	}
	return errors.Join(durable.Sync(s.raftDir()), durable.Sync(s.dir))
}

func (s *survivor) keep(paths ...string) {
	for _, path := range paths {
		if path != "" {
			s.plan.Kept = append(s.plan.Kept, path)
		}
	}
}
