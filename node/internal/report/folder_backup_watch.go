package report

import (
	"context"
	"fmt"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/sys/fault"
	"symkeep/internal/sys/sleep"
)

const (
	backupPoll       = 2 * time.Second
	backupSyncEvery  = 10 * time.Minute
	overdueSyncEvery = 10 * time.Second
	maxBackupSkew    = time.Hour // a backup time that is further in the future comes from a wrong clock
)

// RunBackupWatch raises an alarm on the leader while the directory backup is overdue. Every node runs it and copies the time of the
// last backup from its peers, so that this time survives the loss of the node that served the backup.
func (r *Reporter) RunBackupWatch(ctx context.Context) error {
	var synced time.Time
	for sleep.For(ctx, backupPoll) {
		interval := backupSyncEvery
		if r.backupAlarmText() != "" {
			interval = overdueSyncEvery
		}
		if time.Since(synced) >= interval && r.leader.Raft() != nil {
			r.syncBackupTime(ctx)
			synced = time.Now()
		}
		r.cfg.Alarms.Set(catalog.AlarmDirectoryBackupOld, r.backupAlarmText())
	}
	return nil
}

// backupAlarmText returns "" unless this node is the leader and the cluster depends on directory backups that have stopped.
func (r *Reporter) backupAlarmText() string {
	last := r.backups.times()
	if !last.Overdue(fault.Now()) || !r.leader.Leads() || r.fsm.Bucket().URL != "" {
		return ""
	}
	return fmt.Sprintf("the last complete backup to a directory was saved at %s: check the job that runs `symkeep backup save FILE`, "+
		"and that its CLI is as new as the nodes", render.Stamp(last.Completed))
}

// syncBackupTime records the time of the newest complete backup that any member knows of.
func (r *Reporter) syncBackupTime(ctx context.Context) {
	limit := fault.Now().Add(maxBackupSkew)
	for _, v := range r.askMembers(ctx) {
		theirs := v.status.FolderBackup.Completed
		replaces := func(ours time.Time) bool { return theirs.After(ours) || ours.After(limit) }
		if theirs.IsZero() || theirs.After(limit) || !replaces(r.backups.times().Completed) {
			continue
		}
		err := r.backups.update(func(b *api.FolderBackup) {
			if replaces(b.Completed) { // a backup may have completed in the meantime
				b.Completed = theirs
			}
		})
		if err != nil {
			r.cfg.Logger.Warn("cannot record the backup", "err", err)
		}
	}
}

func (m *nodeMetrics) collectDirectoryBackup(set func(name string, v float64, labels ...string)) {
	if last := m.r.backups.times().Completed; !last.IsZero() {
		set("symkeep_directory_backup_age_seconds", max(0, fault.Now().Sub(last).Seconds()))
	}
}
