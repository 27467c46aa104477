package raftstore

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/hashicorp/raft"
)

const (
	snapshotsDir     = "snapshots"
	stateFile        = "state.bin"
	unfinishedSuffix = ".tmp"
)

// A snapshotStore removes what is left of a failed snapshot. Raft's store keeps it if the disk is full or the process has died, and
// each can be as large as the catalog.
type snapshotStore struct {
	*raft.FileSnapshotStore
	dir string
	log *slog.Logger

	mu      sync.Mutex
	writing map[string]bool // by ID; a follower may write its own snapshot while it receives the leader's
}

func newSnapshotStore(raftDir string, log *slog.Logger) (*snapshotStore, error) {
	files, err := raft.NewFileSnapshotStoreWithLogger(raftDir, 1, Logger(log))
	if err != nil {
		return nil, err
	}
	return &snapshotStore{FileSnapshotStore: files, dir: filepath.Join(raftDir, snapshotsDir), log: log, writing: map[string]bool{}}, nil
}

// Create implements raft.SnapshotStore.
func (s *snapshotStore) Create(version raft.SnapshotVersion, index, term uint64, c raft.Configuration, configurationIndex uint64,
	transport raft.Transport) (raft.SnapshotSink, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sink, err := s.FileSnapshotStore.Create(version, index, term, c, configurationIndex, transport)
	if err != nil {
		removeUnfinished(s.dir, s.writing, s.log)
		return nil, err
	}
	s.writing[sink.ID()] = true
	return snapshotSink{SnapshotSink: sink, store: s}, nil
}

// end is called when a snapshot is no longer written, whether or not it is complete.
func (s *snapshotStore) end(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.writing, id)
	removeUnfinished(s.dir, s.writing, s.log)
}

type snapshotSink struct {
	raft.SnapshotSink
	store *snapshotStore
}

// Close implements raft.SnapshotSink.
func (s snapshotSink) Close() error {
	defer s.store.end(s.ID())
	return s.SnapshotSink.Close()
}

// Cancel implements raft.SnapshotSink.
func (s snapshotSink) Cancel() error {
	defer s.store.end(s.ID())
	return s.SnapshotSink.Cancel()
}

// removeUnfinished removes the incomplete snapshots in dir, except those whose IDs are in writing. The caller has opened the log, so no
// other process is writing a snapshot.
func removeUnfinished(dir string, writing map[string]bool, log *slog.Logger) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	for _, e := range entries {
		id, isUnfinished := strings.CutSuffix(e.Name(), unfinishedSuffix)
		if !isUnfinished || writing[id] {
			continue
		}
		path := filepath.Join(dir, e.Name())
		// Raft leaves the file open after a failed write, so removing it would free no space. It may not exist.
		_ = os.Truncate(filepath.Join(path, stateFile), 0)
		err = errors.Join(err, os.RemoveAll(path))
	}
	if err != nil {
		log.Warn("cannot delete unfinished snapshots", "err", err)
	}
}
