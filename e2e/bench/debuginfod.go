//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// againstDebuginfod compares a node with elfutils' server, on Debian's debug packages. All ratios are speeds.
func againstDebuginfod(ctx context.Context, cfg config, t *table) error {
	c := contest{cfg: cfg, table: t, debs: map[string]string{}}
	var err error
	for _, name := range []string{smallFilesDeb, largeDeb, pythonDeb, pythonModulesDeb} {
		if c.debs[name], err = runScript(ctx, "scripts/deb.sh", name); err != nil { // the first run needs the network, so it precedes the isolation
			return err
		}
	}
	if c.decompressed, err = runScript(ctx, "scripts/debugfiles.sh"); err != nil {
		return err
	}
	steps := []struct {
		name string
		run  func(context.Context) error
	}{{"deb", c.intake}, {"libc", c.onSmallFiles}, {"core", c.onCoreDump}, {"build", c.onBuildDirectory}}
	return isolated(ctx, cfg, t, "debuginfod", func() error {
		for _, step := range steps {
			if !strings.Contains(step.name, cfg.work) {
				continue
			}
			if err := step.run(ctx); err != nil {
				return fmt.Errorf("%s: %w", step.name, err)
			}
		}
		return nil
	})
}

// The names of Debian's packages.
const (
	smallFilesDeb    = "libc6-dbg"
	largeDeb         = "binutils-x86-64-linux-gnu-dbg"
	pythonDeb        = "python3.11-dbg"
	pythonModulesDeb = "libpython3.11-dbg"
)

// A contest is the comparison of nodes with debuginfod.
type contest struct {
	cfg          config
	table        *table
	debs         map[string]string // paths by name
	decompressed string            // the directory of scripts/debugfiles.sh
}

// extract unpacks a package, and returns its root directory.
func (c contest) extract(ctx context.Context, name string) (string, error) {
	root := filepath.Join(c.cfg.dir, name)
	return root, runTool(ctx, "dpkg", "--extract", c.debs[name], root)
}

// onSmallFiles measures with the files of a package, whose sections are compressed.
func (c contest) onSmallFiles(ctx context.Context) error {
	root, err := c.extract(ctx, smallFilesDeb)
	if err != nil {
		return err
	}
	files, err := installedDebugFiles(root)
	if err != nil {
		return err
	}
	return c.withServers(ctx, "small", root, func(n *node, peer *debuginfod) error {
		return c.firstDownload(ctx, smallFilesDeb+" from a directory", n, peer, files, pairsPerRound*c.cfg.rounds)
	})
}

// onBuildDirectory measures with Python's unstripped debug build, and with many debug files that are mostly too small for zstd. None
// of them have compressed sections. It leaves the loopback interface slow.
func (c contest) onBuildDirectory(ctx context.Context) error {
	build := filepath.Join(c.cfg.dir, "python-build")
	files, err := c.collectPython(ctx, build)
	if err != nil {
		return err
	}
	small, err := flatDebugFiles(c.decompressed)
	if err != nil {
		return err
	}
	measure := func(name, dir string, files []*file, pairs int) error {
		return c.withServers(ctx, name, dir, func(n *node, peer *debuginfod) error {
			return c.firstDownload(ctx, name, n, peer, files, pairs)
		})
	}
	if err := measure("a build directory on loopback", build, files, pairsPerRound*c.cfg.rounds); err != nil {
		return err
	}
	if err := limitLoopback(ctx, "1gbit"); err != nil {
		return err
	}
	if err := measure("a build directory at 1 Gbit", build, files, pairsPerRound*c.cfg.rounds); err != nil {
		return err
	}
	if err := measure("mostly small files at 1 Gbit", c.decompressed, small, pairsPerRound*c.cfg.rounds); err != nil {
		return err
	}
	if err := limitLoopback(ctx, "100mbit"); err != nil {
		return err
	}
	return measure("a build directory at 100 Mbit", build, files, c.cfg.rounds)
}

// collectPython moves the program, the library and the modules of Python's debug build into a new directory.
func (c contest) collectPython(ctx context.Context, dir string) (files []*file, _ error) {
	program, err := c.extract(ctx, pythonDeb)
	if err != nil {
		return nil, err
	}
	libraries, err := c.extract(ctx, pythonModulesDeb)
	if err := errors.Join(err, makeDirs(dir)); err != nil {
		return nil, err
	}
	modules, _ := filepath.Glob(filepath.Join(libraries, "usr/lib/python3.11/lib-dynload/*.so")) // the patterns are valid
	library, _ := filepath.Glob(filepath.Join(libraries, "usr/lib/*/libpython3.11d.so.1.0"))
	for _, from := range slices.Concat(modules, library, []string{filepath.Join(program, "usr/bin/python3.11d")}) {
		to := filepath.Join(dir, filepath.Base(from))
		if err := os.Rename(from, to); err != nil {
			return nil, err
		}
		f, err := identifiedFile(to)
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	return files, nil
}

// withServers calls use with a node and a debuginfod that both serve the files in dir. The node treats this machine like any other: it
// sends no source code without a token.
func (c contest) withServers(ctx context.Context, name, dir string, use func(*node, *debuginfod) error) error {
	name = strings.ReplaceAll(name, " ", "-")
	n, err := startNode(ctx, c.cfg, name+"-node", "")
	if err != nil {
		return err
	}
	defer func() { n.stop() }() // use may restart it
	if err := n.push(ctx, dir); err != nil {
		return err
	}
	if err := n.command(ctx, "cluster", "access", "--server", n.url(), "--sources", "token"); err != nil {
		return err
	}
	peer, err := newDebuginfod(c.cfg, name+"-debuginfod", "-F", dir)
	if err != nil {
		return err
	}
	defer func() { peer.stop() }()
	if _, err := peer.start(ctx); err != nil {
		return err
	}
	if err := n.awaitIdle(); err != nil {
		return err
	}
	return use(n, peer)
}

// intake measures how long an empty server takes until it serves the files of a large package.
func (c contest) intake(ctx context.Context) error {
	deb, pool := c.debs[largeDeb], filepath.Join(c.cfg.dir, "pool")
	root, err := c.extract(ctx, largeDeb)
	if err := errors.Join(err, makeDirs(pool), runTool(ctx, "cp", deb, pool)); err != nil {
		return err
	}
	files, err := installedDebugFiles(root)
	if err != nil {
		return err
	}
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

// firstDownload measures the download of each file by libdebuginfod, with empty caches on both sides.
func (c contest) firstDownload(ctx context.Context, name string, n *node, peer *debuginfod, files []*file, pairs int) error {
	client := libraryDownload{files: files, cache: filepath.Join(c.cfg.dir, "client-cache")}
	var ours, theirs downloadTimes
	_, err := inPairs(pairs, func(_, side int) (float64, error) {
		if side == 0 {
			if err := n.restartCold(ctx); err != nil {
				return 0, err
			}
			return 0, client.time(ctx, n.server(), n.url(), &ours)
		}
		if err := peer.restart(ctx); err != nil {
			return 0, err
		}
		return 0, client.time(ctx, peer.server, peer.url(), &theirs)
	})
	if err != nil {
		return err
	}
	var size int64
	for _, f := range files {
		size += f.size
	}
	c.table.add(line{
		work:   fmt.Sprintf("first download of %s: %d debug files, %d MB", name, len(files), size/1e6),
		values: slices.Concat(ours.values("symkeep"), theirs.values("debuginfod")),
		ratios: []ratio{{"the speed of debuginfod", theirs.elapsed, ours.elapsed}},
	})
	return nil
}
