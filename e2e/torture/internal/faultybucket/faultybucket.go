// Package faultybucket has an S3 server that loses and damages objects at random, and a backup directory on a faulty mount.
package faultybucket

import (
	"context"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/store/bucket/repo"
)

const requestLimit = 100 * time.Second

// A Bucket loses or damages only the first upload of an object, because then nodes still have the blob.
type Bucket struct {
	server *httptest.Server
	proxy  *buckettest.Proxy
	direct *bucket.Bucket // without faults
	report func(damage string)

	mu      sync.Mutex
	random  *rand.Rand
	flipped map[string]bool // for each uploaded key, whether its object has a wrong bit now
}

// Start serves a bucket on a free port of host. It calls report for each object that it damages.
func Start(ctx context.Context, host, credentialsFile string, seed uint64, report func(damage string)) (*Bucket, error) {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		return nil, err
	}
	memory := buckettest.NewMemory()
	b := &Bucket{proxy: buckettest.NewProxy(memory), report: report, random: rand.New(rand.NewPCG(seed, 3)), flipped: map[string]bool{}}
	memory.Damage = b.damage
	b.server = &httptest.Server{Listener: l, Config: &http.Server{Handler: b.proxy, ReadTimeout: requestLimit, WriteTimeout: requestLimit}}
	b.server.Start()
	u, err := bucket.Parse(b.URL())
	if err == nil {
		b.direct, err = bucket.Open(u, bucket.Access{CredentialsFile: credentialsFile, Transport: memory})
	}
	if err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

// URL returns the argument of `symkeep bucket set`.
func (b *Bucket) URL() string { return buckettest.S3URL(b.server.URL) }

// A Fault affects all requests from its beginning to its end.
type Fault struct {
	Name       string
	Begin, End func() error
}

// Faults returns the ways in which the server can fail.
func (b *Bucket) Faults() []Fault {
	set := func(f buckettest.Faults) func() error {
		return func() error {
			b.proxy.Set(f)
			return nil
		}
	}
	heal := set(buckettest.Faults{})
	return []Fault{
		{"slow", set(buckettest.Faults{Latency: 700 * time.Millisecond, Rate: 200_000}), heal},
		{"down", set(buckettest.Faults{Down: true}), heal},
		{"hanging", set(buckettest.Faults{Hang: true}), heal},
		{"503", set(buckettest.Faults{Busy: 0.6}), heal},
		{"cut bodies", set(buckettest.Faults{Cut: 0.6}), heal},
	}
}

// Close stops the server.
func (b *Bucket) Close() { b.server.Close() }

func (b *Bucket) damage(key string, data []byte) []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	key = strings.TrimPrefix(key, buckettest.Prefix+"/")
	_, known := b.flipped[key]
	if b.flipped[key] = false; known || !strings.HasPrefix(key, catalog.BlobPrefix) {
		return data
	}
	switch at := b.random.IntN(len(data)); b.random.IntN(15) {
	case 0:
		b.report("object lost")
		return nil
	case 1:
		b.report("object truncated")
		return data[:at]
	case 2:
		b.report("bit flipped")
		data[at] ^= 4
		b.flipped[key] = true
	}
	return data
}

// Contents returns the blobs that have an object, and whether one of their objects is whole. A flipped bit is excused, because the
// cluster reads only a sample of the objects whose blobs it still has.
func (b *Bucket) Contents(ctx context.Context) (map[catalog.Digest]bool, error) {
	return contents(ctx, b.direct, func(key string) bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		return b.flipped[key]
	})
}

func contents(ctx context.Context, b *bucket.Bucket, isExcused func(key string) bool) (map[catalog.Digest]bool, error) {
	whole := map[catalog.Digest]bool{}
	return whole, b.List(ctx, catalog.BlobPrefix, func(o bucket.Object) error {
		blob, _ := catalog.ParseObjectKey(o.Key)
		blob.Packed.Size = o.Size
		r := b.Reader(ctx, o.Key, o.Size)
		whole[blob.Digest] = whole[blob.Digest] || isExcused(o.Key) || repo.VerifyForm(ctx, r, blob) == nil
		return r.Close()
	})
}
