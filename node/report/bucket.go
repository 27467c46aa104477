package report

import (
	"fmt"

	"symkeep/internal/api"
)

// bucketStatus returns nil if the cluster has no bucket.
func (r *Reporter) bucketStatus() *api.BucketStatus {
	if r.cfg.Bucket == nil || r.fsm.Bucket().URL == "" {
		return nil
	}
	return new(r.cfg.Bucket())
}

func (in *inspection) bucket(l *checklist) string {
	const do = "`symkeep bucket status` shows the progress and the problems"
	b := in.status.Bucket
	switch {
	case b.ReadOnly:
		l.add(api.CheckWarning, "", "unless this is a drill, run `symkeep bucket take-over`", "this cluster was restored and only reads the bucket, so it makes no backup")
	case b.Upload.Lost > 0:
		l.add(api.CheckError, "", "push or delete the packages that `symkeep package list --lost` names, and run `symkeep bucket backup`",
			"the newest catalog in the bucket lacks %d lost blobs; complete backup: %s", b.Upload.Lost, b.BackupText())
	case b.BackupOld:
		l.add(api.CheckError, "", do, "backup: %s; %d blobs are not in the bucket", b.BackupText(), b.Waiting)
	case b.Backup.At.IsZero():
		l.add(api.CheckWarning, "", do, "the first backup is not complete: %d blobs are not in the bucket", b.Waiting)
	case len(b.Problems) > 0:
		l.add(api.CheckWarning, "", do, "the backup is %s, but the bucket has a problem", b.BackupText())
	}
	if b.Compare.Bad > 0 {
		l.add(api.CheckWarning, "", "find out what deletes or changes objects, such as a lifecycle rule, and then run `symkeep bucket compare`",
			"%d objects were missing or damaged at the last comparison", b.Compare.Bad)
	}
	return fmt.Sprintf("the backup in the bucket is %s", b.BackupText())
}

func (m *nodeMetrics) collectBucket(set func(name string, v float64, labels ...string)) {
	if b := m.r.bucketStatus(); b != nil {
		set("symkeep_backup_age_seconds", float64(b.BackupAgeSeconds))
		set("symkeep_bucket_bytes", float64(b.Bytes))
		set("symkeep_bucket_cold_bytes", float64(b.ColdBytes))
		set("symkeep_bucket_waiting", float64(b.Waiting))
	}
}
