package webui

import (
	"time"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

// A backupView describes the last backup on the pages Overview and Cluster.
type backupView struct {
	Found, Do string       // Do is empty if the backup is recent
	Restore   *restoreView // nil unless nodes still pull files from the bucket
}

// A restoreView is the progress of a restore from the bucket. It counts no cold files, because they stay in the bucket.
type restoreView struct {
	Local, Files int    // Local files have a copy on at least one node
	Bytes        int64  // that running nodes lack, of all copies
	From         string // the backup location
	Unreachable  bool   // this node cannot read it
}

func newBackupView(st api.ClusterStatus) backupView {
	found, do := render.FolderBackup(st, time.Now())
	if st.Bucket != nil {
		found, do = bucketBackup(*st.Bucket)
	}
	return backupView{Found: sentence(found), Do: sentence(do), Restore: newRestoreView(st)}
}

func bucketBackup(b api.BucketStatus) (found, do string) {
	if faults := render.BucketFaults(b); len(faults) > 0 {
		return faults[0].Found, faults[0].Do
	}
	place := "the backup location"
	if b.IsDirectory() {
		place = "the backup directory"
	}
	return "the last backup to " + place + " was made " + relative(time.Duration(b.BackupAgeSeconds)*time.Second), ""
}

func newRestoreView(st api.ClusterStatus) *restoreView {
	b := st.Bucket
	if b == nil {
		return nil
	}
	v := &restoreView{Local: b.Blobs - b.OnlyCopies, Files: b.Blobs - b.ColdBlobs, From: b.URL, Unreachable: b.Unreachable}
	for _, n := range st.Nodes {
		v.Bytes += n.MissBytes
	}
	if v.Local < v.Files || b.ReadOnly && v.Bytes > 0 {
		return v
	}
	return nil
}
