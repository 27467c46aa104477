package settings

import (
	"context"
	"errors"
	"fmt"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

func (p *planner) readBucket(ctx context.Context, section bucketSection) {
	if section.URL == nil {
		p.ok("bucket", errors.New(`bucket: the key url is missing: set it to the bucket's URL, or to "" for none`))
		return
	}
	want := catalog.BucketSettings{URL: *section.URL, AllowUnversioned: section.AllowUnversioned}
	if section.KeepLocal != "" {
		keep, err := api.ParseKeepLocal(section.KeepLocal)
		if err != nil {
			p.ok("bucket.keep-local", fmt.Errorf("keep-local %w", err))
			return
		}
		want.KeepLocalMillis = keep.Milliseconds()
	}
	c, err := p.Backups.CheckWanted(ctx, p.old.bucket, want)
	if p.ok("bucket.url", err) {
		p.setBucket, p.next.bucket.BucketSettings = c, c.Settings
	}
}

func bucketEffects(old catalog.BucketSettings, c raftfsm.SetBucket) (effects []string) {
	next := c.Settings
	if old.URL != "" && (c.Replace || c.TakeOver) {
		effects = append(effects, fmt.Sprintf("backups to %s stop, and continue in %s", old.URL, next.URL))
	}
	evictsSooner := old.KeepLocalMillis == 0 || next.KeepLocalMillis < old.KeepLocalMillis || c.Replace
	if next.KeepLocalMillis > 0 && evictsSooner {
		effects = append(effects, fmt.Sprintf("the nodes delete their replicas %s after a file's last push, so the backup location has its only copy", bucketSectionOf(next).KeepLocal))
	}
	if next.AllowUnversioned && !old.AllowUnversioned {
		effects = append(effects, "the bucket needs no versioning, so an accidental deletion there can destroy the only copy of a file")
	}
	return effects
}
