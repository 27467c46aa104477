package machinetest

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/store/bucket/directory"
	"symkeep/internal/sys/sleep"
)

// A Mount is one node's view of the backup directory. It runs in virtual time, and is on another disk than the data by default.
type Mount struct {
	ReadOnly, SameDisk atomic.Bool

	client directory.Client
	shown  atomic.Value // the directory that appears instead of the requested one, as a string
}

// Show makes another directory appear at the path. An empty name ends that.
func (m *Mount) Show(dir string) { m.shown.Store(dir) }

// Do implements bucket.DirectoryClient.
func (m *Mount) Do(ctx context.Context, r directory.Request) (directory.Response, error) {
	if dir, _ := m.shown.Load().(string); dir != "" {
		r.Dir = dir
	}
	if m.ReadOnly.Load() && !r.Op.OnlyReads() {
		return directory.Response{Fault: directory.ReadOnly}, nil
	}
	resp, err := m.client.Do(ctx, r)
	resp.SameDisk = m.SameDisk.Load()
	return resp, err
}

// TreeOf returns the modification time of every file and folder, by its path.
func TreeOf(t *testing.T, dir string) map[string]time.Time {
	tree := map[string]time.Time{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == "." {
			return err
		}
		info, err := e.Info()
		if err == nil {
			tree[path] = info.ModTime()
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

// WantTree expects that TreeOf returns want.
func WantTree(t *testing.T, dir string, want map[string]time.Time) {
	t.Helper()
	if got := TreeOf(t, dir); !maps.Equal(got, want) {
		t.Errorf("the directory has %v, want %v", got, want)
	}
}

// A Link is the network between one machine and the bucket, or its mount of the backup directory.
type Link struct {
	Mount
	Cut    atomic.Bool
	Writes atomic.Int64
	Reads  atomic.Int64 // of blobs
	Delay  atomic.Int64 // of each request for a blob, in nanoseconds

	server *buckettest.Memory
	cutAt  atomic.Value // a part of a key, as a string. The answer to its next PUT is lost, and all later requests fail
}

// RoundTrip implements http.RoundTripper.
func (l *Link) RoundTrip(r *http.Request) (*http.Response, error) {
	if l.Cut.Load() {
		return nil, errors.New("no route to host")
	}
	if strings.Contains(r.URL.Path, catalog.BlobPrefix) {
		sleep.For(r.Context(), time.Duration(l.Delay.Load()))
		if r.Method == http.MethodGet {
			l.Reads.Add(1)
		}
	}
	resp, err := l.server.RoundTrip(r)
	if r.Method == http.MethodGet || err != nil || resp.StatusCode/100 != 2 {
		return resp, err
	}
	l.Writes.Add(1)
	if r.Method == http.MethodPut && l.cutsAt(r.URL.Path) {
		return nil, errors.Join(errors.New("connection reset"), resp.Body.Close())
	}
	return resp, nil
}

// Do implements bucket.DirectoryClient.
func (l *Link) Do(ctx context.Context, r directory.Request) (directory.Response, error) {
	if l.Cut.Load() {
		return directory.Response{}, errors.New("host is down")
	}
	resp, err := l.Mount.Do(ctx, r)
	if r.Op.OnlyReads() || err != nil || resp.Fault != 0 {
		return resp, err
	}
	l.Writes.Add(1)
	if r.Op == directory.Write && l.cutsAt(r.Key) {
		return directory.Response{}, errors.New("host is down")
	}
	return resp, nil
}

// cutsAt cuts the link if a write of this key has been waited for.
func (l *Link) cutsAt(key string) bool {
	part, _ := l.cutAt.Load().(string)
	if part == "" || !strings.Contains(key, part) {
		return false
	}
	l.cutAt.Store("")
	l.Cut.Store(true)
	return true
}
