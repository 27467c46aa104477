// Package faultybucket is an S3 server that loses and damages objects at random.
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

// SetFaults replaces the faults that requests suffer.
func (b *Bucket) SetFaults(f buckettest.Faults) { b.proxy.Set(f) }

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
	whole := map[catalog.Digest]bool{}
	return whole, b.direct.List(ctx, catalog.BlobPrefix, func(o bucket.Object) error {
		blob, _ := catalog.ParseObjectKey(o.Key)
		blob.Packed.Size = o.Size
		b.mu.Lock()
		excused := b.flipped[o.Key]
		b.mu.Unlock()
		r := b.direct.Reader(ctx, o.Key, o.Size)
		whole[blob.Digest] = whole[blob.Digest] || excused || repo.VerifyForm(ctx, r, blob) == nil
		return r.Close()
	})
}
