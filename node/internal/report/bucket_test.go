package report

import (
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

func TestFilesOnlyInBackup(t *testing.T) {
	restored := catalog.Bucket{BucketSettings: catalog.BucketSettings{URL: "/mnt/copy"}, BucketCounts: catalog.BucketCounts{Blobs: 5, OnlyCopies: 3}}
	for unreachable, level := range map[bool]string{false: api.CheckWarning, true: api.CheckError} {
		in := wellInspection()
		in.status.Bucket = &api.BucketStatus{Bucket: restored, Unreachable: unreachable}
		var l checklist
		in.copies(&l)
		if len(l.results) != 1 || l.results[0].Level != level || !strings.Contains(l.results[0].Found, "the only copy of 3 files is in the backup /mnt/copy") {
			t.Errorf("with unreachable = %t, the check reports %+v, want one %s about 3 files", unreachable, l.results, level)
		}
	}
}
