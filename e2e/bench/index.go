//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

const anonMost = 200 << 20

// grownNode returns a stopped node whose catalog has so many keys, and the size of the catalog in bytes.
func grownNode(ctx context.Context, cfg config, name string, keys int) (*node, int64, error) {
	n, err := startNode(ctx, cfg, name, "")
	if err != nil {
		return nil, 0, err
	}
	f, err := makeFile(filepath.Join(n.dir, "held.debug"), 16<<10, code(9))
	if err == nil {
		err = n.push(ctx, f.path)
	}
	if n.stop(); err != nil {
		return nil, 0, err
	}
	data := filepath.Join(n.dir, "data")
	if err := grow(ctx, data, keys, f); err != nil {
		return nil, 0, err
	}
	info, err := os.Stat(filepath.Join(data, "fsm.db"))
	if err != nil {
		return nil, 0, err
	}
	return n, info.Size(), nil
}

// index measures the start of a node with millions of keys, and its memory after hits and misses.
func index(ctx context.Context, cfg config, t *table) error {
	n, size, err := grownNode(ctx, cfg, "index", cfg.keys)
	if err != nil {
		return err
	}
	defer func() { n.stop() }() // of the last process
	begun := time.Now()
	if err := n.start(ctx); err != nil {
		return err
	}
	took := time.Since(begun)
	l := line{work: fmt.Sprintf("start over a catalog of %d keys, %.1f GB", cfg.keys, float64(size)/1e9)}
	idle, err := n.anonymous()
	if err != nil {
		return err
	}
	const count = 20_000
	if err := errors.Join(
		getMany(ctx, n.addr, requests{count: count, paths: grownPaths(cfg.keys, count), status: http.StatusOK}),
		getMany(ctx, n.addr, requests{count: count, paths: missingPaths(count), status: http.StatusNotFound}),
	); err != nil {
		return err
	}
	loaded, err := n.anonymous()
	if err != nil {
		return err
	}
	mib := func(b int64) float64 { return float64(b) / (1 << 20) }
	l.values = []value{{"ready after", took.Seconds(), "s"}, {"RssAnon", mib(idle), "MiB when ready"}, {"RssAnon", mib(loaded), "MiB after the requests"}}
	l.checks = atMost("MiB", mib(max(idle, loaded)), anonMost>>20)
	t.add(l)
	return nil
}

// grownPaths are n paths of keys all over a grown catalog.
func grownPaths(keys, n int) []string {
	var paths []string
	packages := keys / (grownFiles * grownKeys)
	for i := range n {
		paths = append(paths, "/"+grownKey(i*7919%packages, i*31%grownFiles, i%grownKeys).Paths()[0])
	}
	return paths
}
