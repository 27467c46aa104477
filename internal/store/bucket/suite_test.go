package bucket_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/errmsg"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/store/cab"
)

func TestDouble(t *testing.T) { suite(t, buckettest.Double(t)) }

// suite has the tests that every kind of server passes. TestDirectory runs those that need no proxy.
func suite(t *testing.T, s *buckettest.Server) {
	b := open(t, s.URL, bucket.Access{CredentialsFile: s.CredentialsFile, Stall: 2 * time.Minute})
	t.Run("objects", func(t *testing.T) { testObjects(t, b) })
	t.Run("list", func(t *testing.T) { testList(t, b) })
	t.Run("outage", func(t *testing.T) { testListThroughOutage(t, s) })
	t.Run("cabinet", func(t *testing.T) { testCabinet(t, b, func() int { return s.Proxy.Count("GET", "cabinet") }, 1) })
	t.Run("cuts", func(t *testing.T) { testCuts(t, b, s.Proxy) })
	t.Run("check", func(t *testing.T) { testCheck(t, b, s) })
}

func testObjects(t *testing.T, b *bucket.Bucket) {
	for _, size := range []int{0, 1, 70_000, 16<<20 + 1} {
		key, data := fmt.Sprint("objects/", size), random(size)
		var paced atomic.Int64
		must(t, b.PutPaced(t.Context(), key, bytes.NewReader(data), int64(size), func(_ context.Context, n int) error {
			paced.Add(int64(n))
			return nil
		}))
		if paced.Load() < int64(size) {
			t.Errorf("%s: paced only %d bytes", key, paced.Load())
		}
		if o, err := b.Stat(t.Context(), key); err != nil || o.Size != int64(size) || o.Expires != "" || time.Since(o.Modified).Abs() > time.Hour {
			t.Errorf("Stat(%s) = %+v, %v", key, o, err)
		}
		for _, offset := range []int{0, size / 2, max(0, size-1)} {
			if got, err := get(t, b, key, offset); err != nil || !bytes.Equal(got, data[offset:]) {
				t.Errorf("%s from %d: %d bytes, %v", key, offset, len(got), err)
			}
		}
		if got, err := get(t, b, key, size+1); err == nil {
			t.Errorf("%s: got %d bytes after its end", key, len(got))
		}
		must(t, b.Delete(t.Context(), key))
		must(t, b.Delete(t.Context(), key))
		_, err := get(t, b, key, 0)
		wantError(t, err, bucket.ErrMissing, key)
		_, err = b.Stat(t.Context(), key)
		wantError(t, err, bucket.ErrMissing, key)
	}
}

func testList(t *testing.T, b *bucket.Bucket) {
	fill(t, b)
	put(t, b, "listed", nil)
	for prefix, want := range map[string]int{"list/": filled, "list/3/": filled / 10, "": filled + 1, "list/3/100": 1, "none/": 0} {
		if got := count(t, b, prefix); got != want {
			t.Errorf("%q has %d objects, want %d", prefix, got, want)
		}
	}
	wantError(t, b.List(t.Context(), "", func(bucket.Object) error { return io.ErrShortWrite }), io.ErrShortWrite, "")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	wantError(t, b.List(ctx, "", func(bucket.Object) error { cancel(); return nil }), context.Canceled, "")
}

// testListThroughOutage needs the objects of testList.
func testListThroughOutage(t *testing.T, s *buckettest.Server) {
	waits, visits, seen := 0, 0, map[string]bool{}
	b := open(t, s.URL, bucket.Access{CredentialsFile: s.CredentialsFile, Patience: time.Minute, Waiting: func(error) {
		waits++
		s.Proxy.Set(buckettest.Faults{})
	}})
	must(t, b.List(t.Context(), "list/", func(o bucket.Object) error {
		if visits++; visits == 1 {
			s.Proxy.Set(buckettest.Faults{Busy: 1})
		}
		seen[o.Key] = true
		return nil
	}))
	if waits == 0 || visits != filled || len(seen) != filled {
		t.Errorf("%d visits of %d objects after %d pauses, want %d", visits, len(seen), waits, filled)
	}
}

func testCabinet(t *testing.T, b *bucket.Bucket, requests func() int, wantRequests int) {
	raw := random(3 << 20)
	f, err := os.Create(filepath.Join(t.TempDir(), "packed"))
	must(t, err)
	defer f.Close()
	w, err := cab.NewWriter(f, cab.Options{RawSize: int64(len(raw)), Name: "app.pdb"})
	must(t, err)
	w.Write(raw)
	info, err := w.Close()
	must(t, err)
	must(t, b.Put(t.Context(), "cabinet", f, info.PackedSize))

	r := b.Reader(t.Context(), "cabinet", info.PackedSize)
	defer r.Close()
	_, err = cab.Verify(t.Context(), r, r.Size())
	if n := requests(); err != nil || n != wantRequests {
		t.Errorf("%d requests, want %d: %v", n, wantRequests, err)
	}
	other := b.Reader(t.Context(), "cabinet", info.PackedSize+1)
	defer other.Close()
	for range 2 {
		_, err = cab.Open(other, other.Size())
		wantError(t, err, bucket.ErrDamaged, "expected")
	}
}

func testCuts(t *testing.T, b *bucket.Bucket, proxy *buckettest.Proxy) {
	data := []byte("12345678")
	put(t, b, "cut", data)
	proxy.Set(buckettest.Faults{Cut: 1})
	defer proxy.Set(buckettest.Faults{})
	if got, err := get(t, b, "cut", 0); err != nil || !bytes.Equal(got, data) || proxy.Count("GET", "cut") != 4 {
		t.Errorf("got %q in %d requests: %v", got, proxy.Count("GET", "cut"), err)
	}
	body, _, err := b.Get(t.Context(), "cut", 0)
	must(t, err)
	defer body.Close()
	proxy.Set(buckettest.Faults{})
	put(t, b, "cut", []byte("abcdefgh"))
	_, err = io.ReadAll(body)
	wantError(t, err, bucket.ErrUnavailable, "replaced")
}

func testCheck(t *testing.T, b *bucket.Bucket, s *buckettest.Server) {
	must(t, b.CheckLargePut(t.Context()))
	for _, want := range []bool{false, true} {
		if got, err := b.Check(t.Context()); err != nil || got != (bucket.Traits{Versioned: want}) || count(t, b, "check/") != 0 {
			t.Errorf("versioned: %v, want %v; %d objects are left: %v", got, want, count(t, b, "check/"), err)
		}
		err := s.EnableVersioning()
		if errors.Is(err, errors.ErrUnsupported) {
			return
		}
		must(t, err)
	}
}

const filled = 1010 // more than a page

func fill(t *testing.T, b *bucket.Bucket) {
	var group errgroup.Group
	group.SetLimit(8)
	for i := range filled {
		group.Go(func() error { return b.Put(t.Context(), fmt.Sprintf("list/%d/%d", i%10, i), strings.NewReader(""), 0) })
	}
	must(t, group.Wait())
}

func count(t *testing.T, b *bucket.Bucket, prefix string) int {
	t.Helper()
	seen := map[string]bool{}
	must(t, b.List(t.Context(), prefix, func(o bucket.Object) error {
		if seen[o.Key] || !strings.HasPrefix(o.Key, prefix) || time.Since(o.Modified).Abs() > time.Hour {
			return fmt.Errorf("wrong or repeated: %+v", o)
		}
		seen[o.Key] = true
		return nil
	}))
	return len(seen)
}

func open(t *testing.T, url string, a bucket.Access) *bucket.Bucket {
	t.Helper()
	u, err := bucket.Parse(url)
	must(t, err)
	b, err := bucket.Open(u, a)
	must(t, err)
	t.Cleanup(b.Close)
	return b
}

func put(t *testing.T, b *bucket.Bucket, key string, data []byte) {
	t.Helper()
	must(t, b.Put(t.Context(), key, bytes.NewReader(data), int64(len(data))))
}

func get(t *testing.T, b *bucket.Bucket, key string, offset int) ([]byte, error) {
	body, total, err := b.Get(t.Context(), key, int64(offset))
	if err != nil {
		return nil, err
	}
	defer body.Close()
	data := make([]byte, int(total)-offset)
	_, err = io.ReadFull(body, data)
	return data, err
}

func random(size int) []byte {
	data := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(data)
	return data
}

func file(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err, kind error, text string) {
	t.Helper()
	if !errors.Is(err, kind) || !strings.Contains(errmsg.Line(err), text) || strings.Contains(errmsg.Line(err), buckettest.SecretKey) {
		t.Errorf("got %v, want %q with %q and without a secret", err, kind, text)
	}
}
