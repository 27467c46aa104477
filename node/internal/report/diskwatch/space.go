package diskwatch

import (
	"errors"
	"fmt"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/blobstore"
)

// Status describes how full and how fast the disk of the data directory is. If the file system does not answer, the disk
// counts as full. If there is no space for a typical file, the level is at least no-ingest, at which a node refuses pushes.
func (w *Watch) Status() api.DiskStatus {
	st := api.DiskStatus{Level: string(blobstore.LevelReadOnly), Share: 1, SyncMS: w.P99().Milliseconds()}
	sp, err := w.cfg.Blobs.Space()
	if err != nil {
		return st
	}
	st.Used, st.Avail, st.Share = sp.Used, sp.Avail, sp.Share()
	level, with := sp.Level(), sp
	if with.Reserved += typicalFile(sp); with.Full() && !level.AtLeast(blobstore.LevelNoIngest) {
		level = blobstore.LevelNoIngest
	}
	st.Level, st.Exhausted = string(level), w.cfg.Blobs.AnswerError() != nil
	st.Growth = w.history.growth(time.Now(), sp)
	return st
}

// typicalFile returns how many bytes a node must be able to store to accept pushes. Most packed files are smaller. On a
// small file system it is 4 % of the size.
func typicalFile(sp blobstore.Space) int64 { return min(64<<20, (sp.Used+sp.Avail)/25) }

// levelSlack is how far the used share must fall below the mark of a level before the level changes back.
const levelSlack = 0.01

// CheckSpace measures both file systems, and creates the reserve file if there is space for it. If the node does less
// because a file system is nearly full, it returns a text for an alarm, otherwise an empty text. The text changes only when
// the level changes. The caller calls it every second.
func (w *Watch) CheckSpace() (alarm string) {
	if err := w.reserve.create(); err != nil {
		w.cfg.Logger.Warn("cannot reserve disk space for the Raft log", "node", w.cfg.Node, "err", err)
	}
	w.spaceMu.Lock()
	defer w.spaceMu.Unlock()
	sp, err := w.cfg.Blobs.Space()
	if err != nil {
		w.cfg.Logger.Warn("cannot measure disk usage", "node", w.cfg.Node, "err", err)
		return w.alarm
	}
	if err := w.history.record(time.Now(), sp.Used); err != nil {
		w.cfg.Logger.Warn("cannot record disk usage", "node", w.cfg.Node, "err", err)
	}
	if raft := w.raftSpace(sp); raft.Level() == blobstore.LevelReadOnly { // the node is limited then, even if the data directory has space
		w.setLevel(w.cfg.RaftDir, raft)
	} else {
		w.setLevel(w.cfg.DataDir, sp)
	}
	return w.alarm
}

// setLevel updates level and alarm. The caller has locked spaceMu.
func (w *Watch) setLevel(dir string, sp blobstore.Space) {
	level, before := sp.Level(), w.level
	fuller := sp
	fuller.Reserved += int64(levelSlack * float64(sp.Used+sp.Avail))
	if level == before || !level.AtLeast(before) && fuller.Level() == before {
		return
	}
	effect := ""
	switch level {
	case blobstore.LevelNoRebalance:
		effect = fmt.Sprintf("the node accepts no more replicas from other nodes, and will reject pushes at %.0f%%", 100*sp.Marks.Ingest)
	case blobstore.LevelNoIngest:
		effect = "the node rejects pushes"
	case blobstore.LevelReadOnly:
		effect = "the node rejects changes that grow the catalog"
	}
	w.level, w.alarm = level, ""
	if effect != "" {
		w.alarm = fmt.Sprintf("the disk containing %s is at level %s (%.0f%% of %d bytes): %s; %s", dir, level, 100*sp.Share(), sp.Used+sp.Avail, effect, blobstore.FullAdvice)
	}
	w.cfg.Logger.Info("disk level changed", "node", w.cfg.Node, "level", string(level), "before", string(before))
}

// FullError returns an error that wraps catalog.ErrFull if the catalog must not grow, because the disk of the data or of
// the raft log is nearly full.
func (w *Watch) FullError() error {
	sp, err := w.cfg.Blobs.Space()
	if err != nil {
		return err
	}
	for _, d := range []struct {
		dir string
		sp  blobstore.Space
	}{{w.cfg.DataDir, sp}, {w.cfg.RaftDir, w.raftSpace(sp)}} {
		if d.sp.Level() != blobstore.LevelReadOnly {
			continue
		}
		return errmsg.New(catalog.ErrFull, remedy.Say("%s", blobstore.FullAdvice),
			"the disk of node %s is full: %.1f%% of the %d bytes on the disk containing %s are used, and above %.0f%% the node rejects changes that grow the catalog",
			w.cfg.Node, 100*d.sp.Share(), d.sp.Used+d.sp.Avail, d.dir, 100*d.sp.Marks.ReadOnly)
	}
	return nil
}

// raftSpace returns how full the file system of the raft log is. Before there is a raft directory, it returns data.
func (w *Watch) raftSpace(data blobstore.Space) blobstore.Space {
	used, avail, err := w.cfg.Usage(w.cfg.RaftDir)
	if err != nil {
		return data
	}
	return blobstore.Space{Used: used, Avail: avail, Marks: data.Marks}
}

// HealthError returns an error if this node should not lead because a disk is slow or nearly full.
func (w *Watch) HealthError() error {
	if text := w.Slow(); text != "" {
		return errors.New(text)
	}
	return w.FullError()
}

// PushError returns why the disks do not allow pushes through this node, or nil. On an idle node, it tests the disks first.
func (w *Watch) PushError() error {
	w.refresh()
	if err := w.HealthError(); err != nil {
		return err
	}
	sp, err := w.cfg.Blobs.Space()
	if err != nil {
		return err
	}
	release, err := w.cfg.Blobs.Reserve(typicalFile(sp))
	if err == nil {
		release()
	}
	return err
}
