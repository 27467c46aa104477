//go:build linux

package main

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"symkeep/e2e/torture/internal/faultybucket"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
)

func bucketCredentials(dir string) string { return filepath.Join(dir, "bucket-credentials") }

// A faultyBucket is an S3 server or a backup directory.
type faultyBucket interface {
	URL() string
	Faults() []faultybucket.Fault
	Contents(context.Context) (map[catalog.Digest]bool, error)
	Close()
}

// useBucket gives the cluster a bucket, and a retention rule. Files become cold after a sixth of the run.
func useBucket(ctx context.Context, cfg config, c *crew, b faultyBucket) error {
	return c.operate(ctx, func(ctx context.Context, at *api.Client) error {
		_, err := at.SetRetention(ctx, expiryRule)
		if err == nil {
			_, err = at.SetBucket(ctx, api.SetBucketRequest{URL: b.URL(), KeepLocalMillis: new(cfg.duration.Milliseconds() / 6), AllowUnversioned: true})
		}
		return err
	})
}

// disturbBucket runs each fault once, with a backup and a comparison. It pauses while the cluster is slow to heal.
func (c *client) disturbBucket(ctx context.Context) {
	faults := c.bucket.Faults()
	for _, i := range c.random.Perm(len(faults)) {
		if c.rest(ctx, 6*time.Second); ctx.Err() != nil || c.held.Load() {
			continue
		}
		asking, cancel := context.WithTimeout(ctx, 2*time.Second)
		_, _ = c.pool.at(c.anyURL()).StartBucketBackup(asking) // the node may be down
		_, _ = c.pool.at(c.anyURL()).StartBucketCompare(asking)
		cancel()
		c.tally.count("bucket", faults[i].Name)
		c.tally.check(faults[i].Begin())
		c.rest(ctx, 6*time.Second)
		c.tally.check(faults[i].End())
	}
}

// settleBucket brings all cold files back, so that the audit can count their copies. Then it waits for a comparison and a backup.
func (c *crew) settleBucket(ctx context.Context, user *client) {
	var asked, now api.BucketStatus
	step := func(name string, start func(*api.Client, context.Context) (api.BucketStatus, error), done func() bool) {
		err := c.operate(ctx, func(ctx context.Context, at *api.Client) (err error) {
			asked, err = start(at, ctx)
			return err
		})
		for deadline := time.Now().Add(healLimit); err == nil && time.Now().Before(deadline) && sleep.For(ctx, 200*time.Millisecond); {
			if st, err := c.members()[0].Status(ctx); err == nil && st.Bucket != nil {
				if now = *st.Bucket; done() {
					return
				}
			}
		}
		c.tally.late("bucket: the %s has not ended: %v %+v", name, err, now)
	}
	step("return of the cold files", func(at *api.Client, ctx context.Context) (api.BucketStatus, error) {
		if err := user.uploadAwaited(ctx, at); err != nil {
			return api.BucketStatus{}, err
		}
		return at.SetBucket(ctx, api.SetBucketRequest{KeepLocalMillis: new(int64(0))})
	}, func() bool { return now.OnlyCopies == 0 && now.Waiting == 0 })
	c.tally.add("bucket", "cold at the end", asked.ColdBlobs)
	step("comparison", (*api.Client).StartBucketCompare, func() bool { return now.Compare.Index >= asked.CompareAsked })
	step("backup", (*api.Client).StartBucketBackup, func() bool { return now.Backup.Index >= asked.BackupAsked })
}

// uploadAwaited uploads the files that only the bucket has, and that an abandoned push lists. The cluster waits for such a file until
// the push expires, which takes longer than a run may. The packages stay open.
func (c *client) uploadAwaited(ctx context.Context, at *api.Client) error {
	known := map[catalog.Digest]*file{}
	for _, p := range slices.Concat(c.ledger.snapshot(), c.purger.ledger.snapshot()) {
		for _, f := range p.files {
			known[f.sum] = f
		}
	}
	abandoned, err := allPackages(ctx, at, api.PackagesQuery{State: catalog.StateOpen})
	if err != nil {
		return err
	}
	for _, p := range abandoned {
		digests, err := onlyInBucket(ctx, at, p.ID)
		if err != nil {
			return err
		}
		for _, d := range digests {
			if err := c.uploadOnce(ctx, at, p.ID, d, known[d].bytes()); err != nil {
				return err
			}
			c.tally.count("bucket", "awaited from an abandoned push")
		}
	}
	return nil
}

// onlyInBucket returns the blobs of a package that the bucket has, and no node.
func onlyInBucket(ctx context.Context, at *api.Client, id catalog.PackageID) (only []catalog.Digest, err error) {
	page, err := at.Files(ctx, id, -1) // each package of a run fits on one page
	if err != nil || len(page.Files) == 0 {
		return nil, err
	}
	var digests []catalog.Digest
	for _, f := range page.Files {
		digests = append(digests, f.SHA256)
	}
	states, err := at.BlobStates(ctx, digests)
	for i, s := range states {
		if s.InBucket && len(s.Holders) == 0 {
			only = append(only, digests[i])
		}
	}
	return only, err
}

// checkBucket expects an object for each file of a good package, and none for a purged file.
func (a *audit) checkBucket(ctx context.Context) error {
	var whole map[catalog.Digest]bool
	var err error
	left := 0
	retry(ctx, func() bool {
		whole, err = a.bucket.Contents(ctx)
		left = 0
		for _, f := range a.purger.purged {
			if _, ok := whole[f.sum]; ok {
				left++
			}
		}
		return left == 0
	})
	if left > 0 {
		a.tally.late("audit: the bucket still has %d purged files", left)
	}
	files := a.purger.kept
	for _, p := range a.ledger.snapshot() {
		if a.rows[p.version()].State == catalog.StateGood {
			files = append(files, p.files...)
		}
	}
	for _, f := range files {
		if !whole[f.sum] && len(a.tally.exceeded()) == 0 { // otherwise the backup may not have ended
			a.tally.bug("audit: the backup is complete, but the bucket has no whole object of blob %x", f.sum)
		}
	}
	a.tally.say("audit: %d files looked up in the bucket, and %d purged ones", len(files), len(a.purger.purged))
	return err
}
