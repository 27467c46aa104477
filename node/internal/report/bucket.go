package report

import (
	"fmt"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

// bucketStatus returns nil if the cluster has no bucket.
func (r *Reporter) bucketStatus() *api.BucketStatus {
	if r.fsm.Bucket().URL == "" {
		return nil
	}
	return new(r.cfg.Backups.Status())
}

func (in *inspection) bucket(l *checklist) string {
	for _, f := range render.BucketFaults(*in.status.Bucket) {
		level := api.CheckWarning
		if f.Grave {
			level = api.CheckError
		}
		l.add(level, "", f.Do, "%s", f.Found)
	}
	return fmt.Sprintf("the last backup is %s", in.status.Bucket.BackupText())
}

// onlyInBackup reports the files that the nodes have yet to copy from the backup, as after a restore.
func (in *inspection) onlyInBackup(l *checklist) {
	b := in.status.Bucket
	files := render.Count(b.OnlyCopies-b.ColdBlobs, "file")
	if b.Unreachable {
		l.add(api.CheckError, "", "make the backup available again; `symkeep bucket status` shows the error",
			"the only copy of %s is in the backup %s, which this node cannot read", files, b.URL)
		return
	}
	l.add(api.CheckWarning, "", "keep the backup in place until the nodes have copied everything; "+in.copyAdvice(in.status.Nodes...),
		"the only copy of %s is in the backup %s", files, b.URL)
}

func (m *nodeMetrics) collectBucket(set func(name string, v float64, labels ...string)) {
	if b := m.r.bucketStatus(); b != nil {
		set("symkeep_backup_age_seconds", float64(b.BackupAgeSeconds))
		set("symkeep_bucket_bytes", float64(b.Bytes))
		set("symkeep_bucket_cold_bytes", float64(b.ColdBytes))
		set("symkeep_bucket_waiting", float64(b.Waiting))
		if b.Space != nil {
			set("symkeep_backup_disk_bytes", float64(b.Space.SizeBytes))
			set("symkeep_backup_disk_free_bytes", float64(b.Space.FreeBytes))
			set("symkeep_backup_disk_reserve_bytes", float64(b.Space.ReserveBytes))
		}
	}
}
