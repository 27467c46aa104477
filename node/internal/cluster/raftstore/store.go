// Package raftstore stores the data of Raft on the disk of a node: the log with a checksum for each entry, the term and the
// vote, and the newest snapshot. It repairs what Raft leaves behind after a crash, decides at the start of a node whether
// the catalog has to be restored from the snapshot, and stops the node if a write fails.
//
// The catalog itself belongs to raftfsm, and connections between nodes to node/internal/cluster/peernet. A Store and a Guard are safe for
// concurrent use.
package raftstore

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/lockfile"
	"symkeep/raftfsm"
)

// A Store is the open raft directory of a node. The methods of the embedded log do not verify checksums, so read entries
// with ReadEntry, and use Guard.Log as the log for Raft.
type Store struct {
	*raftboltdb.BoltStore
	Snapshots raft.SnapshotStore

	dir      string
	readLock lockfile.Holder // set by OpenReadOnly
}

// Open opens or creates the raft directory dir, and removes incomplete snapshots. If the log is damaged, the error wraps
// ErrDamaged.
func Open(dir string, log *slog.Logger) (*Store, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	entries, err := openLog(filepath.Join(dir, logFile))
	if err != nil {
		return nil, fmt.Errorf("raft log %s: %w", dir, err)
	}
	removeUnfinished(filepath.Join(dir, snapshotsDir), nil, log)
	s, err := newStore(dir, entries, log)
	if err != nil {
		return nil, errors.Join(err, entries.Close())
	}
	return s, nil
}

// Create creates an empty log in dir unless there is one, and makes it survive a crash. A node calls it before it records that it
// belongs to a cluster, so that CheckExists can tell a new log from a lost one.
func Create(dir string, log *slog.Logger) error {
	s, err := Open(dir, log)
	if err != nil {
		return err
	}
	return errors.Join(s.Close(), durable.Sync(dir), durable.Sync(filepath.Dir(dir)))
}

// CheckExists returns an error that wraps ErrDamaged if dir has no log. A member must not continue with a new one, because it would forget
// its vote and the entries that it has acknowledged.
func CheckExists(dir string) error {
	path := filepath.Join(dir, logFile)
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0 {
		return fmt.Errorf("%s is missing or empty: %w", path, ErrDamaged)
	}
	return err
}

// OpenReadOnly opens a raft directory without changing it. The error wraps bolt.ErrTimeout if a node runs on the directory.
func OpenReadOnly(dir string, log *slog.Logger) (*Store, error) {
	var lock lockfile.Holder
	options := &bolt.Options{ReadOnly: true, Timeout: time.Second, OpenFile: lock.OpenFile}
	entries, err := raftboltdb.New(raftboltdb.Options{Path: filepath.Join(dir, logFile), BoltOptions: options})
	if err != nil {
		return nil, fmt.Errorf("raft/%s: %w", logFile, err)
	}
	s, err := newStore(dir, entries, log)
	s.readLock = lock
	if err != nil {
		return nil, errors.Join(fmt.Errorf("raft/snapshots: %w", err), s.Close())
	}
	return s, nil
}

// Close closes the log.
func (s *Store) Close() error {
	s.readLock.Release()
	return s.BoltStore.Close()
}

const logFile = "raft.db"

func newStore(dir string, entries *raftboltdb.BoltStore, log *slog.Logger) (*Store, error) {
	snaps, err := newSnapshotStore(dir, log)
	return &Store{BoltStore: entries, Snapshots: snaps, dir: dir}, err
}

// ReadEntry reads the entry at an index. The error wraps raft.ErrLogNotFound if there is none, and ErrDamaged if the entry
// is damaged. Then e has the damaged entry, or is zero if it cannot be decoded.
func (s *Store) ReadEntry(index uint64, e *raft.Log) error { return readEntry(s.BoltStore, index, e) }

// Voter returns a node as a server with a vote.
func Voter(id catalog.NodeID, addr string) raft.Server {
	return raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(id), Address: raft.ServerAddress(addr)}
}

// Bootstrap writes the first entry of the log under dir, which makes voter the only server. It does nothing if there are entries or
// a snapshot.
func Bootstrap(dir string, voter raft.Server, log *slog.Logger) error {
	s, err := Open(dir, log)
	if err != nil {
		return err
	}
	return errors.Join(s.bootstrap(voter), s.Close())
}

// bootstrap also completes an interrupted attempt. Raft stores the term before the first entry, and refuses to bootstrap if it finds a
// term, so that term must not count.
func (s *Store) bootstrap(voter raft.Server) error {
	withoutTerm := raft.NewInmemStore()
	begun, err := raft.HasExistingState(s, withoutTerm, s.Snapshots)
	if err != nil || begun {
		return err
	}
	if err := s.SetUint64(termKey, 0); err != nil {
		return err
	}
	cfg := raft.DefaultConfig()
	cfg.LocalID = voter.ID
	return raft.BootstrapCluster(cfg, s, s, s.Snapshots, nil, raft.Configuration{Servers: []raft.Server{voter}})
}

// Reset replaces everything in the store by a snapshot of the catalog at index and term, with voter as the only server. It
// deletes the log after the snapshot is synced. Every node that joins gets this snapshot.
func (s *Store) Reset(fsm *raftfsm.FSM, index, term uint64, voter raft.Server) error {
	alone := raft.Configuration{Servers: []raft.Server{voter}}
	meta := raft.SnapshotMeta{Index: index, Term: term, Configuration: alone, ConfigurationIndex: index}
	current, err := s.Term()
	if err != nil {
		return err
	}
	if current < term {
		if err := s.SetUint64(termKey, term); err != nil {
			return err
		}
	}
	if err := s.WriteSnapshot(fsm, meta); err != nil { // after the term, which must never be lower than the snapshot's
		return err
	}
	return s.deleteEntries()
}

// termKey is the key under which raft stores the current term.
var termKey = []byte("CurrentTerm")

// Term returns the latest term that this node has recorded, or 0.
func (s *Store) Term() (uint64, error) {
	term, err := s.GetUint64(termKey)
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return 0, nil
	}
	return term, err
}

func (s *Store) deleteEntries() error {
	first, err := s.FirstIndex()
	if err != nil || first == 0 {
		return err
	}
	last, err := s.LastIndex()
	if err != nil {
		return err
	}
	return s.DeleteRange(first, last)
}
