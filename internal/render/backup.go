package render

import (
	"slices"
	"time"

	"symkeep/internal/api"
)

// FolderBackup describes the last backup of a cluster without a bucket. do is empty if the backup is recent, and otherwise says what an
// operator should do.
func FolderBackup(st api.ClusterStatus, now time.Time) (found, do string) {
	const save = "`symkeep backup save FILE`"
	switch b := st.FolderBackup; {
	case !b.Completed.IsZero():
		found = "the last complete backup to a directory was saved " + ago(now.Sub(b.Completed))
		if !b.Overdue(now) {
			return found, ""
		}
		do = "check the job that runs " + save
	case !b.Begun.IsZero():
		found = "a catalog backup started " + ago(now.Sub(b.Begun)) + ", but no backup is confirmed to include all blobs"
		do = "run " + save + " with this version of symkeep, and check its exit status"
	default:
		found, do = "no backup has been recorded", startBackups
	}
	if slices.ContainsFunc(st.Nodes, func(n api.NodeStatus) bool { return !n.Running() }) {
		found += "; an unreachable node may have a more recent record"
	}
	return found, do
}

func ago(age time.Duration) string {
	if age < time.Minute { // also if the clock of another node is ahead
		return "just now"
	}
	return Duration(age.Truncate(time.Minute)) + " ago"
}
