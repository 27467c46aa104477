//go:build linux

package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/sys/sleep"
)

// A bucketStage has SeaweedFS, and the nodes of one measurement.
type bucketStage struct {
	cfg    config
	table  *table
	server *buckettest.Server
	files  string // a folder
	nodes  []*node
}

// withBucket returns a part that runs a measurement on a new stage.
func withBucket(measure func(*bucketStage, context.Context) error) func(context.Context, config, *table) error {
	return func(ctx context.Context, cfg config, t *table) error {
		dir := filepath.Join(cfg.dir, "bucket")
		if err := makeDirs(dir); err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		server, err := buckettest.StartSeaweedFS(dir)
		if err != nil {
			return err
		}
		defer server.Close()
		cfg.dir = filepath.Join(dir, "stage")
		s := &bucketStage{cfg: cfg, table: t, server: server, files: filepath.Join(cfg.dir, "files")}
		err = errors.Join(makeDirs(s.files), measure(s, ctx))
		for _, n := range s.nodes {
			n.stop()
		}
		return err
	}
}

// makeFiles writes count files. Their build ids differ, so they are different blobs.
func (s *bucketStage) makeFiles(count int, size int64, fill func(io.Writer, int64) error) (files []*file, err error) {
	for i := range count {
		f, err := makeFile(filepath.Join(s.files, fmt.Sprintf("f%d-%d.debug", size, i)), size, fill)
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	return files, nil
}

// thirdRandom writes bytes that pack to a third, as symbols do, but much faster.
func thirdRandom(w io.Writer, n int64) (err error) {
	random, b := rand.NewChaCha8([32]byte{}), make([]byte, min(n, 3<<20))
	for ; n > 0 && err == nil; n -= int64(len(b)) {
		_, _ = random.Read(b[:len(b)/3]) // it never fails
		_, err = w.Write(b[:min(n, int64(len(b)))])
	}
	return err
}

// startCluster starts a cluster without a bucket, pushes the files, and returns its first node.
func (s *bucketStage) startCluster(ctx context.Context, size int) (*node, error) {
	first, join := len(s.nodes), ""
	for range size {
		n, err := startNode(ctx, s.cfg, fmt.Sprint("n", len(s.nodes)+1), join, "--bucket-credentials-file", s.server.CredentialsFile)
		if err != nil {
			return nil, err
		}
		s.nodes, join = append(s.nodes, n), n.gossip
	}
	return s.nodes[first], s.nodes[first].push(ctx, s.files)
}

// backUp runs `bucket set`, and waits for a complete backup.
func (n *node) backUp(ctx context.Context, settings ...string) error {
	if err := n.command(ctx, append([]string{"bucket", "set", "--server", n.url()}, settings...)...); err != nil {
		return err
	}
	return n.command(ctx, "bucket", "backup", "--server", n.url())
}

// keepLocal changes the setting, and waits until all nodes have the files, for "all", or until none has them.
func (s *bucketStage) keepLocal(ctx context.Context, url, keep string, files []*file) error {
	err := s.nodes[0].backUp(ctx, url, "--keep-local", keep, "--allow-unversioned")
	for _, n := range s.nodes {
		for err == nil && slices.ContainsFunc(files, func(f *file) bool { return n.holds(f) != (keep == "all") }) {
			sleep.For(ctx, 100*time.Millisecond)
			err = ctx.Err()
		}
	}
	return err
}

// coldFile requests another file in each round, so that no cache has it. The node unpacks the file, and the plain GET does not.
func (s *bucketStage) coldFile(ctx context.Context) error {
	files, err := s.makeFiles(s.cfg.rounds, 100e6, code(700))
	if err != nil {
		return err
	}
	n, err := s.startCluster(ctx, 1)
	if err != nil {
		return err
	}
	if err := s.keepLocal(ctx, s.server.URL, "1s", files); err != nil {
		return err
	}
	objects, err := s.server.Client()
	if err != nil {
		return err
	}
	defer objects.Close()
	var address string // all objects have about the same size
	err = objects.List(ctx, catalog.BlobPrefix, func(o bucket.Object) error {
		address = strings.Join([]string{s.server.ProxyEndpoint, buckettest.Name, buckettest.Prefix, o.Key}, "/")
		return nil
	})
	if err != nil {
		return err
	}
	s.server.Proxy.Set(buckettest.Faults{Latency: 50 * time.Millisecond, Rate: 200e6 / 8})
	seconds, err := timePairs(s.cfg.rounds,
		func(round int) error { return getInto(ctx, io.Discard, n.url()+files[round].debuginfo(), false) },
		func(int) error { return getInto(ctx, io.Discard, address, true) })
	if err != nil {
		return err
	}
	s.table.add(line{
		work:   "cold file of 100 MB, at 50 ms and 200 Mbit/s",
		values: []value{{"symkeep", median(seconds[0]), "s"}, {"plain GET", median(seconds[1]), "s"}},
		ratios: []ratio{{"the time of a plain GET", seconds[0], seconds[1]}},
	})
	return nil
}

// getInto copies the answer of a node, or with signed of SeaweedFS.
func getInto(ctx context.Context, w io.Writer, url string, signed bool) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	if signed {
		req = buckettest.SignS3(req)
	}
	req.Header.Set("Accept-Encoding", "identity")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if !isOK(resp) {
		return fmt.Errorf("GET %s: %s", url, resp.Status)
	}
	_, err = io.Copy(w, resp.Body)
	return err
}

// hugeFile samples the memory of three nodes while a huge file becomes cold, is served, and returns to their disks.
func (s *bucketStage) hugeFile(ctx context.Context) error {
	files, err := s.makeFiles(1, s.cfg.huge, thirdRandom)
	if err != nil {
		return err
	}
	n, err := s.startCluster(ctx, 3)
	if err := errors.Join(err, os.RemoveAll(s.files)); err != nil {
		return err
	}
	l := line{work: fmt.Sprintf("highest RssAnon of three nodes with a bucket and a file of %.1f GiB, packed to a third", float64(s.cfg.huge)/(1<<30))}
	sum, most := sha256.New(), 0.0
	for _, step := range []struct {
		name string
		run  func() error
	}{
		{"to bucket", func() error { return s.keepLocal(ctx, s.server.DirectURL, "1s", files) }},
		{"serving", func() error { return getInto(ctx, sum, n.url()+files[0].debuginfo(), false) }},
		{"back", func() error { return s.keepLocal(ctx, s.server.DirectURL, "all", files) }},
	} {
		used, err := peak(s.nodes, step.run)
		if err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
		l.values, most = append(l.values, value{step.name, float64(used >> 20), "MiB"}), max(most, float64(used>>20))
	}
	if got := fmt.Sprintf("%x", sum.Sum(nil)); got != files[0].sha256 {
		return fmt.Errorf("the cold file has the SHA-256 %s, wanted %s", got, files[0].sha256)
	}
	l.checks = []check{{"MiB", most, memoryMost >> 20, true}}
	s.table.add(l)
	return nil
}
