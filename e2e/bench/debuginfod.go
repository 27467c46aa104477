//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// againstDebuginfod compares a node with elfutils' server, on Debian's debug package for libc. All ratios are speeds.
func againstDebuginfod(ctx context.Context, cfg config, t *table) error {
	deb, err := runScript(ctx, "scripts/deb.sh", "libc6-dbg") // the first run needs the network, so it precedes the isolation
	if err != nil {
		return err
	}
	decompressed, err := runScript(ctx, "scripts/debugfiles.sh")
	if err != nil {
		return err
	}
	return isolated(ctx, cfg, t, "debuginfod", func() error {
		c := contest{cfg, t}
		if err := c.onPackage(ctx, deb); err != nil {
			return err
		}
		return c.onCompressibleFiles(ctx, decompressed)
	})
}

// asStranger has the flags that make curl a client that may not read sources, like a debugger without a token.
var asStranger = []string{"--header", "X-Forwarded-For: 192.0.2.1"}

// A contest is the comparison of nodes with debuginfod.
type contest struct {
	cfg   config
	table *table
}

// onPackage measures with a package and its files, whose sections are compressed.
func (c contest) onPackage(ctx context.Context, deb string) error {
	pool, root := filepath.Join(c.cfg.dir, "pool"), filepath.Join(c.cfg.dir, "root")
	if err := errors.Join(makeDirs(pool), runTool(ctx, "cp", deb, pool), runTool(ctx, "dpkg", "--extract", deb, root)); err != nil {
		return err
	}
	files, err := installedDebugFiles(root)
	if err != nil {
		return err
	}
	if err := c.intake(ctx, deb, pool, files); err != nil {
		return err
	}
	err = c.withServers(ctx, "packed", deb, "-U", pool, func(n *node, peer *debuginfod) error {
		return c.firstDownload(ctx, "debuginfod serves from the deb", n, peer, files, 1) // it takes a minute
	})
	if err != nil {
		return err
	}
	return c.withServers(ctx, "extracted", deb, "-F", root, func(n *node, peer *debuginfod) error {
		if err := c.firstDownload(ctx, "debuginfod serves from a directory", n, peer, files, pairsPerRound*c.cfg.rounds); err != nil {
			return err
		}
		err := c.firstDownload(ctx, "the same, and the node searches each file for embedded source code", n, peer, files, c.cfg.rounds, asStranger...)
		if err != nil {
			return err
		}
		return c.rates(ctx, n, peer, files)
	})
}

// onCompressibleFiles measures with a directory of scripts/debugfiles.sh. It leaves the loopback interface slow.
func (c contest) onCompressibleFiles(ctx context.Context, dir string) error {
	files, err := flatDebugFiles(dir)
	if err != nil {
		return err
	}
	return c.withServers(ctx, "compressible", dir, "-F", dir, func(n *node, peer *debuginfod) error {
		if err := c.firstDownload(ctx, "compressible files on loopback", n, peer, files, pairsPerRound*c.cfg.rounds); err != nil {
			return err
		}
		if err := limitLoopback(ctx, "100mbit"); err != nil {
			return err
		}
		return c.firstDownload(ctx, "compressible files at 100 Mbit/s", n, peer, files, c.cfg.rounds)
	})
}

// withServers calls use with a node that has got the path pushed, and with a debuginfod that has scanned a directory.
func (c contest) withServers(ctx context.Context, name, pushed, scan, dir string, use func(*node, *debuginfod) error) error {
	n, err := startNode(ctx, c.cfg, name+"-node", "")
	if err != nil {
		return err
	}
	defer func() { n.stop() }() // use may restart it
	if err := n.push(ctx, pushed); err != nil {
		return err
	}
	peer, err := newDebuginfod(c.cfg, name+"-debuginfod", scan, dir)
	if err != nil {
		return err
	}
	defer func() { peer.stop() }()
	if _, err := peer.start(ctx); err != nil {
		return err
	}
	return use(n, peer)
}

// intake measures how long an empty server takes until it serves the files of the package deb, of which pool has a copy.
func (c contest) intake(ctx context.Context, deb, pool string, files []*file) error {
	last, err := downloadOf(files[len(files)-1:])
	if err != nil {
		return err
	}
	seconds, err := inPairs(pairsPerRound*c.cfg.rounds, func(_, side int) (float64, error) {
		defer os.RemoveAll(filepath.Join(c.cfg.dir, "intake"))
		settle()
		if side == 0 {
			return c.timePush(ctx, deb, last)
		}
		return c.timeScan(ctx, pool, last)
	})
	if err != nil {
		return err
	}
	c.table.add(line{
		work:   fmt.Sprintf("from a deb on disk until its %d debug files are served", len(files)),
		values: []value{{"symkeep", median(seconds[0]), "s"}, {"debuginfod", median(seconds[1]), "s"}},
		ratios: []ratio{{"the speed of debuginfod", seconds[1], seconds[0]}},
	})
	return nil
}

func (c contest) timePush(ctx context.Context, deb string, served download) (seconds float64, _ error) {
	n, err := startNode(ctx, c.cfg, "intake", "")
	if err != nil {
		return 0, err
	}
	defer n.stop()
	if err := n.await(ctx, n.url()+"/readyz?for=ingest", isOK); err != nil {
		return 0, err
	}
	began := time.Now()
	if err := n.push(ctx, deb); err != nil {
		return 0, err
	}
	elapsed := time.Since(began)
	return elapsed.Seconds(), served.verify(ctx, n.url())
}

func (c contest) timeScan(ctx context.Context, pool string, served download) (seconds float64, _ error) {
	peer, err := newDebuginfod(c.cfg, "intake", "-U", pool)
	if err != nil {
		return 0, err
	}
	defer func() { peer.stop() }()
	elapsed, err := peer.start(ctx)
	if err != nil {
		return 0, err
	}
	return elapsed.Seconds(), served.verify(ctx, peer.url())
}

// firstDownload measures the download of each file from servers with empty caches. curl accepts compression, as libdebuginfod does.
func (c contest) firstDownload(ctx context.Context, name string, n *node, peer *debuginfod, files []*file, pairs int, flags ...string) error {
	all, err := downloadOf(files)
	if err != nil {
		return err
	}
	all = all.with("--compressed").with(flags...)
	if err := errors.Join(all.verify(ctx, n.url()), all.verify(ctx, peer.url())); err != nil {
		return err
	}
	var ours, theirs downloadTimes
	_, err = inPairs(pairs, func(_, side int) (float64, error) {
		if side == 0 {
			if err := n.restart(ctx); err != nil {
				return 0, err
			}
			return 0, all.time(ctx, n.server(), n.url(), &ours)
		}
		if err := peer.restart(ctx); err != nil {
			return 0, err
		}
		return 0, all.time(ctx, peer.server, peer.url(), &theirs)
	})
	if err != nil {
		return err
	}
	c.table.add(line{
		work:   fmt.Sprintf("first download of %d debug files, %d MB: %s", len(files), all.size/1e6, name),
		values: slices.Concat(ours.values("symkeep"), theirs.values("debuginfod")),
		ratios: []ratio{{"the speed of debuginfod", theirs.elapsed, ours.elapsed}},
	})
	return nil
}

// rates measures the requests per second for missing files, the file of median size and the largest file.
func (c contest) rates(ctx context.Context, n *node, peer *debuginfod, files []*file) error {
	bySize := slices.SortedFunc(slices.Values(files), func(a, b *file) int { return cmp.Compare(a.size, b.size) })
	small, large := bySize[len(bySize)/2], bySize[len(bySize)-1]
	servers := []*server{n.server(), peer.server}
	for _, j := range []job{
		{work: "miss", load: load{conns: 16, missed: true}, paths: missingPaths(1024)},
		{work: fmt.Sprintf("file of %d kB", small.size/1e3), load: load{conns: 16}, paths: debuginfoPaths(small)},
		{work: fmt.Sprintf("file of %d MB", large.size/1e6), load: load{conns: 4}, paths: debuginfoPaths(large)},
	} {
		settle()
		rates, err := inPairs(pairsPerRound*c.cfg.rounds, func(_, side int) (float64, error) {
			result, err := shoot(ctx, c.cfg.dir, servers[side], j.load, j.paths, c.cfg.shot)
			return result.rate, err
		})
		if err != nil {
			return fmt.Errorf("%s: %w", j.work, err)
		}
		c.table.add(line{
			work:   fmt.Sprintf("%s, %d connections", j.work, j.load.conns),
			values: []value{{"symkeep", median(rates[0]), "requests/s"}, {"debuginfod", median(rates[1]), "requests/s"}},
			ratios: []ratio{{"the rate of debuginfod", rates[0], rates[1]}},
		})
	}
	return nil
}
