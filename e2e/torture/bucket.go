//go:build linux

package main

import (
	"context"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/backing"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/sys/sleep"
)

// A faultyBucket is the bucket of the cluster. It loses or damages only the first upload of an object, because then nodes still have the blob.
type faultyBucket struct {
	server *httptest.Server
	proxy  *buckettest.Proxy
	direct *bucket.Bucket // without faults
	tally  *tally

	mu      sync.Mutex
	random  *rand.Rand
	flipped map[string]bool // for each uploaded key, whether its object has a wrong bit now
}

func bucketCredentials(dir string) string { return filepath.Join(dir, "bucket-credentials") }

// startBucket gives the cluster a bucket, and a retention rule. Files become cold after a sixth of the run. The caller closes the server.
func startBucket(ctx context.Context, cfg config, c *crew) (*faultyBucket, error) {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(c.rig.Outside(), "0"))
	if err != nil {
		return nil, err
	}
	memory := buckettest.NewMemory()
	b := &faultyBucket{proxy: buckettest.NewProxy(memory), tally: c.tally, random: rand.New(rand.NewPCG(cfg.seed, 3)), flipped: map[string]bool{}}
	memory.Damage = b.damage
	b.server = &httptest.Server{Listener: l, Config: &http.Server{Handler: b.proxy, ReadTimeout: pushLimit, WriteTimeout: pushLimit}}
	b.server.Start()
	err = c.operate(ctx, func(ctx context.Context, at *api.Client) error {
		u, err := bucket.Parse(buckettest.S3URL(b.server.URL))
		if err != nil {
			return err
		}
		if b.direct, err = bucket.Open(u, bucket.Access{CredentialsFile: bucketCredentials(cfg.dir), Transport: memory}); err != nil {
			return err
		}
		if _, err = at.SetRetention(ctx, expiryRule); err == nil {
			_, err = at.SetBucket(ctx, api.SetBucketRequest{URL: u.String(), KeepLocalMillis: new(cfg.duration.Milliseconds() / 6), AllowUnversioned: true})
		}
		return err
	})
	if err != nil {
		b.server.Close()
	}
	return b, err
}

func (b *faultyBucket) damage(key string, data []byte) []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	key = strings.TrimPrefix(key, buckettest.Prefix+"/")
	_, known := b.flipped[key]
	if b.flipped[key] = false; known || !strings.HasPrefix(key, catalog.BlobPrefix) {
		return data
	}
	switch at := b.random.IntN(len(data)); b.random.IntN(15) {
	case 0:
		b.tally.count("bucket", "object lost")
		return nil
	case 1:
		b.tally.count("bucket", "object truncated")
		return data[:at]
	case 2:
		b.tally.count("bucket", "bit flipped")
		data[at] ^= 4
		b.flipped[key] = true
	}
	return data
}

var bucketFaults = []struct {
	name string
	buckettest.Faults
}{
	{"slow", buckettest.Faults{Latency: 700 * time.Millisecond, Rate: 200_000}}, {"down", buckettest.Faults{Down: true}},
	{"hanging", buckettest.Faults{Hang: true}}, {"503", buckettest.Faults{Busy: 0.6}}, {"cut bodies", buckettest.Faults{Cut: 0.6}},
}

// disturbBucket runs each fault once, with a backup and a comparison. It pauses while the cluster is slow to heal.
func (c *client) disturbBucket(ctx context.Context) {
	for _, i := range c.random.Perm(len(bucketFaults)) {
		if c.rest(ctx, 6*time.Second); ctx.Err() != nil || c.held.Load() {
			continue
		}
		asking, cancel := context.WithTimeout(ctx, 2*time.Second)
		_, _ = c.pool.at(c.anyURL()).StartBucketBackup(asking) // the node may be down
		_, _ = c.pool.at(c.anyURL()).StartBucketCompare(asking)
		cancel()
		c.tally.count("bucket", bucketFaults[i].name)
		c.bucket.proxy.Set(bucketFaults[i].Faults)
		c.rest(ctx, 6*time.Second)
		c.bucket.proxy.Set(buckettest.Faults{})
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
	for q := (api.PackagesQuery{State: catalog.StateOpen, Limit: 500}); ; {
		page, err := at.Packages(ctx, q)
		if err != nil {
			return err
		}
		for _, p := range page.Packages {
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
		if q.Before = catalog.PackageID(page.Next); q.Before == "" {
			return nil
		}
	}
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

// contents returns the blobs that have an object, and whether one of their objects is whole. A flipped bit is excused, because the
// cluster reads only a sample of the objects whose blobs it still has.
func (b *faultyBucket) contents(ctx context.Context) (map[catalog.Digest]bool, error) {
	whole := map[catalog.Digest]bool{}
	return whole, b.direct.List(ctx, catalog.BlobPrefix, func(o bucket.Object) error {
		blob, _ := catalog.ParseObjectKey(o.Key)
		blob.Packed.Size = o.Size
		b.mu.Lock()
		excused := b.flipped[o.Key]
		b.mu.Unlock()
		r := b.direct.Reader(ctx, o.Key, o.Size)
		whole[blob.Digest] = whole[blob.Digest] || excused || backing.VerifyForm(ctx, r, blob) == nil
		return r.Close()
	})
}

// checkBucket expects an object for each file of a good package, and none for a purged file.
func (a *audit) checkBucket(ctx context.Context) error {
	var whole map[catalog.Digest]bool
	var err error
	left := 0
	retry(ctx, func() bool {
		whole, err = a.bucket.contents(ctx)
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
