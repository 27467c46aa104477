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

// index measures the start of a node with millions of keys, and its memory after hits and misses.
func index(ctx context.Context, cfg config, t *table) error {
	n, err := startNode(ctx, cfg, "index", "")
	if err != nil {
		return err
	}
	defer func() { n.stop() }() // of the last process
	dir := filepath.Join(cfg.dir, "index-files")
	if err := makeDirs(dir); err != nil {
		return err
	}
	f, err := makeFile(filepath.Join(dir, "held.debug"), 16<<10, code(9))
	if err != nil {
		return err
	}
	if err := n.push(ctx, f.path); err != nil {
		return err
	}
	n.stop()
	data := filepath.Join(n.dir, "data")
	if err := grow(ctx, data, cfg.keys, f); err != nil {
		return err
	}
	size, err := os.Stat(filepath.Join(data, "fsm.db"))
	if err != nil {
		return err
	}
	begun := time.Now()
	if err := n.start(ctx); err != nil {
		return err
	}
	took := time.Since(begun)
	l := line{work: fmt.Sprintf("start over a catalog of %d keys, %.1f GB", cfg.keys, float64(size.Size())/1e9)}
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
