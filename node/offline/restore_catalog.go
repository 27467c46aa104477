package offline

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"runtime/debug"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
	"symkeep/raftfsm/schema"
)

func (r *restore) catalogPath() string { return filepath.Join(r.cfg.DataDir, "fsm.db") }

// unpack writes the catalog of a backup into the data directory, and checks it.
func (r *restore) unpack(ctx context.Context, from io.Reader, size int64) (err error) {
	r.info, err = backup.Unpack(ctx, r.watch(ctx, "reading and checking the catalog", from, size), r.catalogPath())
	return err
}

// finish creates the node after unpack has returned unpackErr. If the catalog was already corrupt when it was saved, it still
// tries, because the caller has no better backup, and most files may be served.
func (r *restore) finish(ctx context.Context, unpackErr error) (err error) {
	if unpackErr == nil {
		return r.createNode(ctx)
	}
	if !errors.Is(unpackErr, schema.ErrDamaged) {
		return unpackErr
	}
	r.result.Corrupt = errmsg.Line(unpackErr)
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if recover() != nil || errors.Is(err, schema.ErrDamaged) { // bbolt panics on a corrupt page
			err = errmsg.Advise(unpackErr, remedy.Say("use another backup"))
		}
	}()
	return r.createNode(ctx)
}

// openCatalog opens the extracted catalog and resets it for the new cluster: it sets the new cluster ID, removes the old members,
// and suspends blob deletion and retention. The caller closes it.
func (r *restore) openCatalog() (*raftfsm.FSM, error) {
	fsm, err := raftfsm.Open(r.catalogPath())
	if err != nil {
		return nil, err
	}
	if r.bucket != nil || fsm.Bucket().URL != "" {
		if err := r.noteLostObjects(fsm); err != nil {
			return nil, errors.Join(err, fsm.Close())
		}
	}
	r.report("removing the old members from the catalog")
	reset, err := fsm.ResetForNewCluster(r.result.ClusterID, freezeTime.Milliseconds())
	if err == nil {
		err = fsm.PauseRetention()
	}
	if err != nil {
		return nil, errors.Join(err, fsm.Close())
	}
	r.result.Expired, r.result.Requeued, r.result.Notices = reset.Expired, reset.Requeued, reset.Dropped
	r.result.RetentionPaused = fsm.RetentionRounds().IsPaused()
	return fsm, nil
}
