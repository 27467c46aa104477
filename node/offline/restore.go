package offline

import (
	"cmp"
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
	"uuid"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/source"
	"symkeep/internal/store/lineage"
	"symkeep/internal/sys/acl"
	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/lockfile"
	"symkeep/node/internal/cluster/raftstore"
	"symkeep/node/internal/datadir"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
)

// freezeTime is how long the cluster deletes no blobs after a restore or a recovery, because packages that need them may be
// missing in the catalog.
const freezeTime = lineage.Freeze

// Restore creates the data directory of a node that starts a new cluster with the catalog of a backup, and adds all valid
// blobs that it finds. It applies the revocations of the same cluster's newest backup next to the file, and pauses retention.
// The result counts missing and damaged blobs. The error wraps catalog.ErrNotFound if req.Blobs is set, but
// has none of the blobs. After an error, the same backup can be restored into the same directory again. No node may run on
// any of the directories.
//
// The backup is a file, or a bucket, which may be a directory. Restore only reads from a bucket, and leaves it to the nodes to download the blobs. log may be nil.
func Restore(ctx context.Context, req api.RestoreRequest, log *slog.Logger) (api.RestoreResult, error) {
	r := &restore{cfg: req, log: cmp.Or(log, slog.New(slog.DiscardHandler)), result: api.RestoreResult{DataDir: req.DataDir}}
	r.corrupt = map[catalog.Digest]bool{}
	run := r.fromFile
	if source.IsBucket(req.Source) {
		run = r.fromBucket
	}
	if err := run(ctx); err != nil {
		return r.result, fmt.Errorf("restore into %s: %w", req.DataDir, err)
	}
	return r.result, nil
}

type restore struct {
	cfg      api.RestoreRequest
	log      *slog.Logger
	bucket   *bucket.Bucket // the source, or else the bucket that has the blobs which a backup file lacks; may be nil
	info     backup.Info
	history  history
	unusable map[catalog.Digest]bool // objects that are archived, or that the old cluster had found bad

	skippedKeys []string // of the backups in result.Skipped

	reporting sync.Mutex

	mu      sync.Mutex // while blobs are added
	result  api.RestoreResult
	corrupt map[catalog.Digest]bool // blobs of which only a damaged copy was found
	copies  []catalog.Blob          // verified blobs in the data directory that the catalog does not list yet
}

func (r *restore) fromFile(ctx context.Context) error {
	file, err := os.Open(r.cfg.Source)
	if err != nil {
		return err
	}
	defer file.Close()
	mark, size, err := r.identify(file)
	if err != nil {
		return fmt.Errorf("%s: %w", r.cfg.Source, err)
	}
	lock, err := r.claimDir(mark)
	if err != nil {
		return err
	}
	defer func() { _ = lockfile.Close(lock) }() // a directory has nothing to write
	err = r.unpack(ctx, io.NewSectionReader(file, 0, size), size)
	return r.finish(ctx, err)
}

// createNode fills the data directory around the unpacked catalog.
func (r *restore) createNode(ctx context.Context) error {
	r.result.Node, r.result.ClusterID = catalog.NodeID(uuid.NewV4().String()), lineage.NewID(r.info.ClusterID, r.info.Created)
	r.result.From, r.result.Index, r.result.Created = r.info.ClusterID, r.info.AppliedIndex, r.info.Created
	r.result.Blobs.Wanted = r.info.Blobs
	fsm, err := r.openCatalog()
	if err != nil {
		return err
	}
	if err := errors.Join(r.fillCatalog(ctx, fsm), fsm.Close()); err != nil {
		return err
	}
	if err := r.buildIndex(); err != nil {
		return err
	}
	if err := datadir.Write(r.cfg.DataDir, r.result.Node, r.result.ClusterID); err != nil {
		return err
	}
	if err := r.saveAlarm(); err != nil {
		return err
	}
	return os.Remove(filepath.Join(r.cfg.DataDir, datadir.RestoringFile))
}

// fillCatalog finds the blobs of a catalog that was reset, compares it with newer backups, and begins its log.
func (r *restore) fillCatalog(ctx context.Context, fsm *raftfsm.FSM) error {
	steps := []func(context.Context, *raftfsm.FSM) error{r.addBlobs, r.findRestInBucket, r.countPackages, r.followNewerFile}
	if r.result.Object != "" {
		steps = []func(context.Context, *raftfsm.FSM) error{
			r.adoptBucket, r.addBlobs, r.countPackages, r.findComplete, r.reportLostPackages, r.reportOtherBackups, r.reportPurged, r.followNewerObject,
		}
	}
	for _, step := range steps {
		if err := step(ctx, fsm); err != nil {
			return err
		}
	}
	if err := r.checkBlobDirs(); err != nil {
		return err
	}
	return r.beginLog(fsm)
}

// identify verifies the hash of a backup file before the restore creates anything. It returns the last bytes of the file, by which
// a repeated restore recognizes it.
func (r *restore) identify(file *os.File) (mark string, size int64, err error) {
	r.report("verifying the backup file")
	if _, err := backup.Verify(file, nil); err != nil {
		return "", 0, err
	}
	size, err = file.Seek(0, io.SeekEnd)
	if err != nil {
		return "", 0, err
	}
	var trailer [32]byte
	_, err = file.ReadAt(trailer[:], size-int64(len(trailer)))
	return hex.EncodeToString(trailer[:]), size, err
}

// claimDir creates and prepares the data directory. Until the caller closes the lock, another restore cannot mistake this one for
// an interrupted restore.
func (r *restore) claimDir(mark string) (lock *os.File, err error) {
	if err := acl.MkdirPrivate(r.cfg.DataDir); err != nil {
		return nil, err
	}
	dir, err := os.Open(r.cfg.DataDir)
	if err != nil {
		return nil, err
	}
	if lockfile.Taken(lockfile.Lock(dir)) { // other errors mean that the file system cannot lock a directory
		return nil, errors.Join(errmsg.New(catalog.ErrConflict, remedy.Say("wait for it to finish"), "another restore into this directory is running"), dir.Close())
	}
	if err := r.prepareDir(mark); err != nil {
		return nil, errors.Join(err, lockfile.Close(dir))
	}
	return dir, nil
}

// prepareDir marks an empty directory as being restored. If a restore of the same file was interrupted there, it removes
// everything except the blobs.
func (r *restore) prepareDir(mark string) error {
	dir := r.cfg.DataDir
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	old, err := os.ReadFile(filepath.Join(dir, datadir.RestoringFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		for _, e := range entries {
			if e.Name() != "lost+found" && !strings.HasPrefix(e.Name(), datadir.RestoringFile+".") {
				return errmsg.New(catalog.ErrConflict, remedy.Say("use an empty directory"), "the directory is not empty (it contains %s)", e.Name())
			}
		}
		return durable.WriteFile(dir, datadir.RestoringFile, []byte(mark))
	case err != nil:
		return err
	case strings.TrimSpace(string(old)) != mark:
		return errmsg.New(catalog.ErrConflict, remedy.Say("empty the directory"),
			"the directory contains an interrupted restore of another backup file")
	}
	for _, name := range []string{"fsm.db", "fsm.db.new", "raft", "local.db", "cluster-id", "node-id", "tmp", datadir.AlarmFile, oldDownload} {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return nil
}

// beginLog creates a raft log that begins after the applied index of the catalog, with the new node as the only voter.
func (r *restore) beginLog(fsm *raftfsm.FSM) error {
	r.report("writing a snapshot of the catalog")
	store, err := raftstore.Open(filepath.Join(r.cfg.DataDir, "raft"), r.log)
	if err != nil {
		return err
	}
	err = store.Reset(fsm, r.info.AppliedIndex, r.info.AppliedTerm, raftstore.Voter(r.result.Node, "restored.invalid:0"))
	return errors.Join(err, store.Close())
}
