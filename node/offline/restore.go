package offline

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/durable"
	"symkeep/node/datadir"
	"symkeep/node/raftstore"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
)

// freezeTime is how long the cluster deletes no blobs after a restore or a recovery, because packages that need them may be
// missing in the catalog.
const freezeTime = 7 * 24 * time.Hour

// A RestoreConfig says from which files to create a new cluster.
type RestoreConfig struct {
	File    string   // backup file
	DataDir string   // of the new node; empty, or from an interrupted restore of the same file
	Blobs   []string // directories with packed blobs: backups of blobs, or old data directories
	Logger  *slog.Logger
}

// Restore creates the data directory of a node that starts a new cluster with the catalog of a backup, and adds all valid
// blobs that it finds. The result counts missing and damaged blobs. The error wraps catalog.ErrNotFound if Blobs is set, but
// has none of the blobs. After an error, the same backup can be restored into the same directory again. No node may run on
// any of the directories.
func Restore(ctx context.Context, cfg RestoreConfig) (api.RestoreResult, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	r := &restore{cfg: cfg, result: api.RestoreResult{DataDir: cfg.DataDir}}
	if err := r.run(ctx); err != nil {
		return r.result, fmt.Errorf("restore into %s: %w", cfg.DataDir, err)
	}
	return r.result, nil
}

type restore struct {
	cfg    RestoreConfig
	result api.RestoreResult
	wanted []backup.Blob
	info   backup.Info

	mu   sync.Mutex
	have map[catalog.Digest]bool // verified blobs in the data directory
}

func (r *restore) run(ctx context.Context) error {
	mark, err := r.readBackup()
	if err != nil {
		return err
	}
	if err := r.prepareDir(mark); err != nil {
		return err
	}
	r.result.Node, r.result.ClusterID = catalog.NodeID(uuid.NewString()), catalog.ClusterID(uuid.NewString())
	fsm, err := r.restoreCatalog()
	if err != nil {
		return err
	}
	err = r.addBlobs(ctx, fsm)
	if err == nil {
		err = r.beginLog(fsm)
	}
	if err = errors.Join(err, fsm.Close()); err != nil {
		return err
	}
	if err := r.buildIndex(); err != nil {
		return err
	}
	if err := datadir.Write(r.cfg.DataDir, r.result.Node, r.result.ClusterID); err != nil {
		return err
	}
	return os.Remove(filepath.Join(r.cfg.DataDir, datadir.RestoringFile))
}

// readBackup verifies the whole backup file and records which blobs the catalog needs. It returns the SHA-256 of the file,
// with which a repeated restore recognizes the file.
func (r *restore) readBackup() (string, error) {
	f, err := os.Open(r.cfg.File)
	if err != nil {
		return "", err
	}
	defer f.Close()
	r.info, err = backup.Verify(f, func(b backup.Blob) error {
		r.wanted = append(r.wanted, b)
		return nil
	})
	if err != nil {
		return "", fmt.Errorf("%s: %w", r.cfg.File, err)
	}
	r.result.From, r.result.Index, r.result.Created = r.info.ClusterID, r.info.AppliedIndex, r.info.Created
	r.result.Blobs.Wanted = int64(len(r.wanted))
	var trailer [32]byte
	if _, err := f.Seek(-int64(len(trailer)), io.SeekEnd); err != nil {
		return "", err
	}
	_, err = io.ReadFull(f, trailer[:])
	return hex.EncodeToString(trailer[:]), err
}

// prepareDir marks an empty directory as being restored. If a restore of the same file was interrupted there, it removes
// everything except the blobs.
func (r *restore) prepareDir(mark string) error {
	dir := r.cfg.DataDir
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	old, err := os.ReadFile(filepath.Join(dir, datadir.RestoringFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		for _, e := range entries {
			if e.Name() != "lost+found" && !strings.HasPrefix(e.Name(), datadir.RestoringFile+".") {
				return fmt.Errorf("the directory is not empty, but contains %s: use an empty directory: %w", e.Name(), catalog.ErrConflict)
			}
		}
		return durable.WriteFile(dir, datadir.RestoringFile, []byte(mark))
	case err != nil:
		return err
	case strings.TrimSpace(string(old)) != mark:
		return fmt.Errorf("the directory contains an interrupted restore of another backup file: empty the directory: %w", catalog.ErrConflict)
	}
	for _, name := range []string{"fsm.db", "fsm.db.new", "raft", "local.db", "cluster-id", "node-id", "tmp"} {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return nil
}

// restoreCatalog writes fsm.db and makes it the catalog of the new cluster.
func (r *restore) restoreCatalog() (*raftfsm.FSM, error) {
	f, err := os.Open(r.cfg.File)
	if err != nil {
		return nil, err
	}
	snapshot, err := backup.Catalog(f)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	fsm, err := raftfsm.Open(filepath.Join(r.cfg.DataDir, "fsm.db"))
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	err = fsm.Restore(struct {
		io.Reader
		io.Closer
	}{snapshot, f})
	if err == nil {
		var did raftfsm.ResetResult
		did, err = fsm.ResetForNewCluster(r.result.ClusterID, freezeTime.Milliseconds())
		r.result.Expired, r.result.Requeued, r.result.Notices = did.Expired, did.Requeued, did.Dropped
	}
	if err != nil {
		return nil, errors.Join(err, fsm.Close())
	}
	return fsm, nil
}

// beginLog creates a raft log that begins after the applied index of the catalog, with the new node as the only voter.
func (r *restore) beginLog(fsm *raftfsm.FSM) error {
	store, err := raftstore.Open(filepath.Join(r.cfg.DataDir, "raft"), r.cfg.Logger)
	if err != nil {
		return err
	}
	err = store.Reset(fsm, r.info.AppliedIndex, r.info.AppliedTerm, raftstore.Voter(r.result.Node, "restored.invalid:0"))
	return errors.Join(err, store.Close())
}
