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
	bolt "go.etcd.io/bbolt"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/durable"
	"symkeep/node/datadir"
	"symkeep/node/raftstore"
	"symkeep/raftfsm"
)

const (
	// recoverGap is how many indexes a recovered log skips, so that it continues after all entries that other survivors may
	// have applied. Otherwise two members could have different entries at one index. Because of the gap, these members get
	// the whole catalog.
	recoverGap = 1 << 32
	// recoveringFile contains the index at which the log continues, until the recovery is complete.
	recoveringFile = "recovering"
	replayBatch    = 256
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
func Recover(ctx context.Context, cfg RecoverConfig) (plan api.RecoverPlan, err error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	s, err := openSurvivor(cfg)
	if err != nil {
		return api.RecoverPlan{DataDir: cfg.DataDir}, err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	if err := s.inspect(); err != nil || !cfg.Do {
		return s.plan, err
	}
	if err := s.recover(ctx); err != nil {
		return s.plan, fmt.Errorf("recover %s: %w", cfg.DataDir, err)
	}
	s.plan.Done = true
	return s.plan, nil
}

// A survivor is the data directory from which the cluster is recovered, with its open files.
type survivor struct {
	cfg   RecoverConfig
	id    *datadir.Identity
	fsm   *raftfsm.FSM
	store *raftstore.Store

	plan     api.RecoverPlan
	addr     string // of this node, for the configuration
	first    uint64 // index of the log's first entry
	restore  bool   // the catalog is older than the newest snapshot
	resumeAt uint64 // index at which the log continues; 0: not chosen yet
}

// inUse explains the error for a file that a running node has locked. It returns other errors unchanged.
func inUse(dir string, err error) error {
	if !errors.Is(err, bolt.ErrTimeout) {
		return err
	}
	return fmt.Errorf("data directory %s is in use: stop its node first: %v: %w", dir, err, catalog.ErrUnavailable)
}

func openSurvivor(cfg RecoverConfig) (s *survivor, err error) {
	s = &survivor{cfg: cfg}
	if s.id, err = datadir.OpenUsed(cfg.DataDir); err != nil {
		return nil, err
	}
	if s.fsm, err = raftfsm.Open(filepath.Join(cfg.DataDir, "fsm.db")); err != nil {
		return nil, inUse(cfg.DataDir, err)
	}
	if s.store, err = raftstore.Open(filepath.Join(cfg.DataDir, "raft"), cfg.Logger); err != nil {
		return nil, errors.Join(inUse(cfg.DataDir, err), s.fsm.Close())
	}
	return s, nil
}

func (s *survivor) close() error { return errors.Join(s.fsm.Close(), s.store.Close()) }

// inspect compares the catalog, the snapshot and the log, and completes the plan.
func (s *survivor) inspect() error {
	info := s.fsm.Info()
	if info.ClusterID != "" && info.ClusterID != s.id.Cluster {
		return fmt.Errorf("data directory %s: cluster-id says %q, but the catalog belongs to cluster %s: restore the cluster-id file: %w",
			s.cfg.DataDir, s.id.Cluster, info.ClusterID, catalog.ErrConflict)
	}
	s.plan = api.RecoverPlan{DataDir: s.cfg.DataDir, ClusterID: s.id.Cluster, Node: s.id.Node, Applied: info.AppliedIndex}
	list, err := s.store.Snapshots.List()
	if err != nil {
		return err
	}
	if len(list) > 0 {
		s.plan.Snapshot, s.plan.LastIndex, s.plan.LastTerm = list[0].Index, list[0].Index, list[0].Term
	}
	if s.first, err = s.store.FirstIndex(); err != nil {
		return err
	}
	last, err := s.store.LastIndex()
	if err != nil {
		return err
	}
	if last > s.plan.Snapshot {
		var l raft.Log
		if err := s.store.ReadEntry(last, &l); err != nil {
			return fmt.Errorf("raft log index %d is unusable, so recover from another surviving node: %w", last, err)
		}
		s.plan.LastIndex, s.plan.LastTerm = last, l.Term
	}
	if s.resumeAt, err = s.readResumeAt(); err != nil {
		return err
	}
	if s.resumeAt == 0 || s.resumeAt != info.AppliedIndex {
		replay, err := s.store.CanReplay(info)
		if err != nil {
			return err
		}
		s.resumeAt, s.restore = 0, !replay
	}
	if behind := max(info.AppliedIndex, s.plan.Snapshot); s.plan.LastIndex > behind {
		s.plan.Pending = s.plan.LastIndex - behind
	}
	return s.findServers(list)
}

// readResumeAt returns the index that an interrupted recovery has chosen, or 0.
func (s *survivor) readResumeAt() (uint64, error) {
	b, err := os.ReadFile(filepath.Join(s.cfg.DataDir, recoveringFile))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseUint(strings.TrimSpace(string(b)), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%s: %.40q is not a valid log index: remove the file: %w", filepath.Join(s.cfg.DataDir, recoveringFile), b, catalog.ErrInvalid)
	}
	return n, nil
}

// findServers adds the servers of the newest raft configuration to the plan.
func (s *survivor) findServers(list []*raft.SnapshotMeta) error {
	conf, at, err := s.fsm.Configuration()
	if err != nil {
		return err
	}
	if len(list) > 0 && list[0].ConfigurationIndex >= at {
		conf, at = list[0].Configuration, list[0].ConfigurationIndex
	}
	for i := max(s.first, at+1, s.plan.Snapshot+1); i <= s.plan.LastIndex; i++ { // the log may lack entries before a snapshot that a leader sent
		var l raft.Log
		if err := s.store.ReadEntry(i, &l); errors.Is(err, raftstore.ErrDamaged) {
			continue // if the catalog still needs the entry, applyLog reports it
		} else if err != nil {
			return fmt.Errorf("raft log index %d: %w", i, err)
		}
		if l.Type == raft.LogConfiguration {
			conf = raft.DecodeConfiguration(l.Data)
		}
	}
	s.addr = "recovered.invalid:0"
	for _, srv := range conf.Servers {
		r := api.RecoverServer{ID: catalog.NodeID(srv.ID), Addr: string(srv.Address), Voter: srv.Suffrage == raft.Voter, Self: srv.ID == raft.ServerID(s.id.Node)}
		if m, err := s.fsm.Member(r.ID); err == nil {
			r.Name = m.Name
		}
		if r.Self {
			s.plan.Name, s.addr = r.Name, r.Addr
		}
		s.plan.Voters = append(s.plan.Voters, r)
	}
	slices.SortFunc(s.plan.Voters, func(a, b api.RecoverServer) int { return strings.Compare(a.Name, b.Name) })
	return nil
}

// recover applies the whole log and moves the catalog to the index at which the log continues. Then it replaces the log by a
// new one, in which this node is the only voter.
func (s *survivor) recover(ctx context.Context) error {
	term := s.plan.LastTerm
	if s.resumeAt == 0 {
		if err := s.applyLog(ctx); err != nil {
			return err
		}
		s.resumeAt = max(s.plan.LastIndex, s.fsm.AppliedIndex()) + recoverGap
		if err := durable.WriteFile(s.cfg.DataDir, recoveringFile, strconv.AppendUint(nil, s.resumeAt, 10)); err != nil {
			return err
		}
	}
	voted, err := s.store.Term()
	if err != nil {
		return err
	}
	term = max(term, voted, s.fsm.Info().AppliedTerm) + 1
	if err := s.fsm.AdvanceIndex(s.resumeAt, term, freezeTime.Milliseconds()); err != nil {
		return err
	}
	if err := s.store.Reset(s.fsm, s.resumeAt, term, raftstore.Voter(s.id.Node, s.addr)); err != nil {
		return err
	}
	s.plan.GoesOn = s.resumeAt
	return os.Remove(filepath.Join(s.cfg.DataDir, recoveringFile))
}

// applyLog applies all entries that the catalog lacks.
func (s *survivor) applyLog(ctx context.Context) error {
	list, err := s.store.Snapshots.List()
	if err != nil {
		return err
	}
	if s.restore {
		_, r, err := s.store.Snapshots.Open(list[0].ID)
		if err != nil {
			return fmt.Errorf("snapshot %s: %w", list[0].ID, err)
		}
		if err := s.fsm.Restore(r); err != nil {
			return fmt.Errorf("snapshot %s: %w", list[0].ID, err)
		}
	}
	next := max(s.fsm.AppliedIndex(), s.plan.Snapshot) + 1
	if s.plan.LastIndex >= next && s.first > next {
		return fmt.Errorf("the raft log begins at index %d, but the catalog and the snapshot end at %d: "+
			"entries are missing, so recover from another surviving node: %w",
			s.first, next-1, catalog.ErrConflict)
	}
	var batch []*raft.Log
	for ; next <= s.plan.LastIndex; next++ {
		if err := ctx.Err(); err != nil {
			return err
		}
		l := &raft.Log{}
		if err := s.store.ReadEntry(next, l); err != nil {
			return fmt.Errorf("raft log index %d: %w", next, err)
		}
		if l.Type == raft.LogCommand || l.Type == raft.LogConfiguration {
			batch = append(batch, l)
		}
		if len(batch) == replayBatch || next == s.plan.LastIndex {
			if err := applyBatch(s.fsm, batch); err != nil {
				return err
			}
			batch = nil
		}
	}
	return nil
}

// applyBatch applies entries. If the catalog panics because it cannot decode an entry, applyBatch returns an error.
func applyBatch(fsm *raftfsm.FSM, batch []*raft.Log) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%v", r)
		}
	}()
	if len(batch) > 0 {
		fsm.ApplyBatch(batch)
	}
	return nil
}
