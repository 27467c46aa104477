package report

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/sys/sleep"
	"symkeep/raftfsm"
)

const diskEvery = time.Second

// RunDiskAlarms raises alarms about the disk, and makes room by shrinking the caches.
func (r *Reporter) RunDiskAlarms(ctx context.Context) error {
	for {
		r.cfg.Alarms.Set(catalog.AlarmDiskSlow, cmp.Or(r.cfg.Disk.Slow(), r.compareDisk()))
		r.cfg.Blobs.ShrinkCaches()
		r.cfg.Alarms.Set(catalog.AlarmDiskFull, r.cfg.Disk.CheckSpace())
		if !sleep.For(ctx, diskEvery) {
			return nil
		}
	}
}

// compareDisk returns the text of an alarm if this node's disk is much slower than another voter's, and otherwise an empty text.
func (r *Reporter) compareDisk() string {
	if !r.members.Health().CompareDisk(r.cfg.Disk.SyncTime(), r.leader.Voters()) {
		return ""
	}
	return fmt.Sprintf("data directory %s: syncs take more than 100 ms, and five times as long as on another voter: "+
		"this node still accepts pushes, but slows them down; check whether the disk is throttled, and look for other processes using it", r.cfg.DataDir)
}

// RaiseHung raises the alarm of a disk that hangs through another member. This node's own raft may wait for the disk.
func (r *Reporter) RaiseHung(cause error, limit time.Duration) {
	cmd, err := raftfsm.Encode(raftfsm.RaiseAlarm{Alarm: NewAlarm(r.self, catalog.AlarmDiskHung, errmsg.Line(cause))})
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	asker := r.cfg.Peers.Fresh()
	defer asker.Close()
	for {
		for _, m := range r.members.Others() {
			one, cancel := context.WithTimeout(ctx, time.Second) // a member may be dead, too
			_, err := asker.Propose(one, peerapi.AddrOf(m.ID, m.PeerAddr), cmd, "")
			cancel()
			if err == nil {
				return
			}
		}
		if !sleep.For(ctx, 100*time.Millisecond) {
			return
		}
	}
}
