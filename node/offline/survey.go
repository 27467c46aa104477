package offline

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
	bolterrors "go.etcd.io/bbolt/errors"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/cluster/raftstore"
	"symkeep/raftfsm"
)

// A survey says which of the catalog, the Raft log and the snapshot of a stopped node are intact. The catalog and the other two are
// copies of the same data, so each side can replace the other. A survey keeps the files open for reading until it is closed.
type survey struct {
	dir  string
	node catalog.NodeID
	log  *slog.Logger

	fsm        *raftfsm.FSM // nil if the catalog cannot be opened
	catalogErr error
	miscount   error // set instead of catalogErr if only the counters are wrong

	store       *raftstore.Store // nil if no entry can be read
	first, last uint64           // of the log; 0 if it is empty
	logErr      error

	snapshots   raft.SnapshotStore
	snapshot    *raft.SnapshotMeta // the newest one; nil if there is none, or its metadata is corrupt
	snapshotErr error

	snapshotApplied uint64 // of the catalog in the snapshot; the index in the metadata also counts Raft's own entries
}

// takeSurvey reads the three files completely. An error means that they could not be checked, for example because a node is running.
func takeSurvey(ctx context.Context, dir string, node catalog.NodeID, log *slog.Logger) (*survey, error) {
	sv := &survey{dir: dir, node: node, log: log}
	for _, step := range []struct {
		check  func(context.Context) error
		damage *error
	}{{sv.checkCatalog, &sv.catalogErr}, {sv.openLog, &sv.logErr}, {sv.checkSnapshot, &sv.snapshotErr}, {sv.checkEntries, &sv.logErr}} {
		err := withoutPanic(func() error { return step.check(ctx) })
		if ctx.Err() != nil || preventsCheck(err) {
			return nil, errors.Join(inUse(dir, err), ctx.Err(), sv.close())
		}
		if err != nil {
			*step.damage = err
		}
	}
	return sv, nil
}

// preventsCheck reports whether an error says nothing about the content of a file.
func preventsCheck(err error) bool {
	return errors.Is(err, bolterrors.ErrTimeout) || errors.Is(err, fs.ErrPermission) || errors.Is(err, raftfsm.ErrVersion)
}

// withoutPanic calls read. A corrupt file may make its reader panic, or end before a page to which it refers.
func withoutPanic(read func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the file cannot be read completely: %v", r)
		}
	}()
	return read()
}

func (sv *survey) close() error { return errors.Join(sv.closeCatalog(), sv.closeLog()) }

func (sv *survey) closeCatalog() error {
	if sv.fsm == nil {
		return nil
	}
	return sv.fsm.Close()
}

func (sv *survey) closeLog() error {
	store := sv.store
	if store == nil {
		return nil
	}
	sv.store = nil
	return store.Close()
}

func (sv *survey) catalogPath() string   { return filepath.Join(sv.dir, "fsm.db") }
func (sv *survey) raftDir() string       { return filepath.Join(sv.dir, "raft") }
func (sv *survey) snapshotsPath() string { return filepath.Join(sv.dir, "raft", "snapshots") }

// applied returns the log index of the catalog, or 0 if it cannot be opened.
func (sv *survey) applied() uint64 {
	if sv.fsm == nil {
		return 0
	}
	return sv.fsm.AppliedIndex()
}

func (sv *survey) hasSnapshot() bool { return sv.snapshot != nil && sv.snapshotErr == nil }

// snapshotIndex returns the log index of the newest snapshot, or 0.
func (sv *survey) snapshotIndex() uint64 {
	if sv.snapshot == nil {
		return 0
	}
	return sv.snapshot.Index
}

// checkCatalog runs the checks of a backup, and compares all counters with the rows.
func (sv *survey) checkCatalog(ctx context.Context) (err error) {
	sv.fsm, err = raftfsm.OpenChecked(ctx, sv.catalogPath())
	if err == nil {
		err = sv.fsm.CheckCounters(ctx)
	}
	if _, statErr := os.Stat(filepath.Join(sv.dir, recountingFile)); err == nil && statErr == nil {
		err = fmt.Errorf("%w: their repair was interrupted", raftfsm.ErrMiscounted)
	}
	if errors.Is(err, raftfsm.ErrMiscounted) {
		sv.miscount, err = err, nil
	}
	return err
}

func (sv *survey) openLog(context.Context) (err error) {
	if err := raftstore.CheckExists(sv.raftDir()); err != nil {
		return err
	}
	store, err := raftstore.OpenReadOnly(sv.raftDir(), sv.log)
	if err != nil {
		return err
	}
	defer func() {
		if sv.store == nil { // also after a panic
			err = errors.Join(err, store.Close())
		}
	}()
	if err := store.CheckPages(); err != nil {
		return fmt.Errorf("raft/raft.db: %w", err)
	}
	first, firstErr := store.FirstIndex()
	last, lastErr := store.LastIndex()
	_, termErr := store.Term()
	if err := errors.Join(firstErr, lastErr, termErr); err != nil {
		return fmt.Errorf("raft/raft.db: %w", err)
	}
	sv.store, sv.first, sv.last = store, first, last
	return nil
}

// checkEntries reads the whole log. Like a node at its start, it compares the last index with the catalog.
func (sv *survey) checkEntries(ctx context.Context) error {
	if sv.store == nil {
		return nil
	}
	var term uint64
	for i := sv.first; i <= sv.last && i > 0 && ctx.Err() == nil; i++ {
		var e raft.Log
		err := sv.readEntry(i, &e)
		if errors.Is(err, raft.ErrLogNotFound) && i <= sv.snapshotIndex() {
			i = sv.snapshotIndex() // a snapshot that a leader sent replaces these entries
			continue
		}
		if err != nil {
			return fmt.Errorf("raft/raft.db: log index %d: %w", i, err)
		}
		if term = e.Term; e.Type != raft.LogCommand || i <= sv.applied() {
			continue
		}
		if _, err := raftfsm.Decode(e.Data); err != nil { // its checksum is right
			return errmsg.New(raftfsm.ErrVersion, remedy.Say("run the version that wrote it"), "raft/raft.db: log index %d: %v", i, err)
		}
	}
	if sv.applied() > max(sv.last, sv.snapshotIndex()) {
		return fmt.Errorf("raft/raft.db is outdated or incomplete: the catalog is at log index %d, but the log ends at %d and its latest snapshot at %d",
			sv.applied(), sv.last, sv.snapshotIndex())
	}
	current, err := sv.store.Term()
	if err == nil && current < term {
		err = fmt.Errorf("raft/raft.db: the current term is %d, but the log contains term %d: %w", current, term, raftstore.ErrDamaged)
	}
	return err
}

// readEntry also checks that a configuration can be decoded, because the first one has no checksum.
func (sv *survey) readEntry(index uint64, e *raft.Log) error {
	return withoutPanic(func() error {
		err := sv.store.ReadEntry(index, e)
		if err == nil && e.Type == raft.LogConfiguration {
			raft.DecodeConfiguration(e.Data)
		}
		return err
	})
}

func (sv *survey) checkSnapshot(context.Context) error {
	if err := sv.findSnapshot(); err != nil {
		return err
	}
	if sv.first > sv.snapshotIndex()+1 {
		return fmt.Errorf("raft/snapshots: the snapshot is missing: the log begins at index %d, but no snapshot includes index %d", sv.first, sv.first-1)
	}
	if sv.snapshot == nil {
		return nil
	}
	id := sv.snapshot.ID
	if err := sv.verifySnapshot(); err != nil {
		return fmt.Errorf("raft/snapshots/%s: %w", id, err)
	}
	return nil
}

// findSnapshot reads the metadata of the newest snapshot. Raft ignores a snapshot whose metadata it cannot read, and the metadata has no
// checksum, so findSnapshot compares it with the name of the snapshot's directory: TERM-INDEX-TIME.
func (sv *survey) findSnapshot() error {
	dirs, err := os.ReadDir(sv.snapshotsPath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var newest raft.SnapshotMeta
	for _, d := range dirs {
		m := raft.SnapshotMeta{ID: d.Name()}
		_, err := fmt.Sscanf(m.ID, "%d-%d-", &m.Term, &m.Index)
		if isFinished := err == nil && !strings.HasSuffix(m.ID, ".tmp"); isFinished && m.Index >= newest.Index {
			newest = m
		}
	}
	if newest.ID == "" {
		return nil
	}
	if _, err := os.ReadFile(filepath.Join(sv.snapshotsPath(), newest.ID, "meta.json")); errors.Is(err, fs.ErrPermission) {
		return err
	}
	if sv.snapshots, err = raft.NewFileSnapshotStoreWithLogger(sv.raftDir(), 1, raftstore.Logger(sv.log)); err != nil {
		return fmt.Errorf("%v: %w", err, fs.ErrPermission) // it has tried to create a file
	}
	list, err := sv.snapshots.List()
	if err != nil {
		return err
	}
	if len(list) == 0 || list[0].ID != newest.ID || list[0].Index != newest.Index || list[0].Term != newest.Term {
		return fmt.Errorf("raft/snapshots/%s: meta.json is missing or corrupt", newest.ID)
	}
	sv.snapshot = list[0]
	return nil
}

func (sv *survey) verifySnapshot() error {
	meta := sv.snapshot
	file, err := os.Open(filepath.Join(sv.snapshotsPath(), meta.ID, "state.bin"))
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := raftfsm.VerifySnapshot(file)
	if err != nil {
		return err
	}
	sv.snapshotApplied = info.AppliedIndex
	_, r, err := sv.snapshots.Open(meta.ID) // compares the checksum in the metadata
	if err != nil {
		return fmt.Errorf("meta.json is corrupt: %w", err)
	}
	if err := r.Close(); err != nil {
		return err
	}
	stat, err := file.Stat()
	if err != nil {
		return err
	}
	if stat.Size() != meta.Size || meta.ConfigurationIndex > meta.Index || !sv.agreesWithCatalog(meta) {
		return errors.New("meta.json is corrupt: its size or its list of servers is wrong")
	}
	return nil
}

// agreesWithCatalog reports whether the servers in a snapshot are plausible, and the same as in the catalog if both have the same change.
func (sv *survey) agreesWithCatalog(meta *raft.SnapshotMeta) bool {
	servers := meta.Configuration.Servers
	if sv.catalogErr != nil {
		return len(servers) > 0
	}
	conf, at, err := sv.fsm.Configuration()
	return len(servers) > 0 && (err != nil || at != meta.ConfigurationIndex || slices.Equal(conf.Servers, servers))
}
