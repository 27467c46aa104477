//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// loadModules is a program in Python that loads the libraries in a directory, until the process has 50 modules.
const loadModules = `import ctypes, glob, os
def count():
    return len({line.split()[-1] for line in open("/proc/self/maps") if " r-xp " in line and "/" in line})
for path in sorted(glob.glob(os.environ["PYTHONPATH"] + "/*.so")):
    if count() < 50:
        ctypes.CDLL(path)
`

// A coreContest opens the core dump of a program that is only on the servers, like a dump from a customer.
type coreContest struct {
	contest
	core  string
	cache string // of the clients; emptied for each run
	node  *node
	peer  *debuginfod
}

// onCoreDump measures the time from a core dump of Python to its stack trace.
func (c contest) onCoreDump(ctx context.Context) error {
	k := coreContest{contest: c, core: filepath.Join(c.cfg.dir, "core"), cache: filepath.Join(c.cfg.dir, "core-cache")}
	served, err := k.crash(ctx)
	if err != nil {
		return err
	}
	return c.withServers(ctx, "core", served, func(n *node, peer *debuginfod) error {
		k.node, k.peer = n, peer
		if err := k.backtrace(ctx, "on loopback", n.url(), peer.url()); err != nil {
			return err
		}
		far := &link{roundTrip: 30 * time.Millisecond, rate: 100e6 / 8, limitsResponses: true}
		err := far.during(n.addr, func(ours string) error {
			return far.during(peer.addr, func(theirs string) error { return k.backtrace(ctx, "at 100 Mbit/s and 30 ms", ours, theirs) })
		})
		if err != nil {
			return err
		}
		return k.stackTrace(ctx)
	})
}

// crash saves the core dump. It then moves the program and its modules to the directory that it returns, and adds a copy of libc.
func (k coreContest) crash(ctx context.Context) (served string, _ error) {
	python, err := k.extract(ctx, pythonDeb)
	if err != nil {
		return "", err
	}
	libraries, err := k.extract(ctx, pythonModulesDeb)
	if err != nil {
		return "", err
	}
	program, modules := filepath.Join(python, "usr/bin/python3.11d"), filepath.Join(libraries, "usr/lib/python3.11/lib-dynload")
	gdb := offline(ctx, "gdb", "-nx", "-batch", "-ex", "set environment PYTHONPATH "+modules, "-ex", "run", "-ex", "gcore "+k.core,
		"--args", program, "-c", loadModules+deepCrash)
	if out, err := gdb.CombinedOutput(); err != nil {
		return "", fmt.Errorf("gdb: %w: %s", err, out)
	}
	libc, err := systemLibc(ctx)
	if err != nil {
		return "", err
	}
	served = filepath.Join(k.cfg.dir, "served")
	return served, errors.Join(os.Rename(modules, served), os.Rename(program, filepath.Join(served, "python3.11d")), runTool(ctx, "cp", libc, served))
}

// backtrace compares `symkeep debug` with gdb and debuginfod, at the URLs ours and theirs.
func (k coreContest) backtrace(ctx context.Context, where, ours, theirs string) error {
	// This gdb downloads missing libraries, but not the program.
	const openWithGDB = `id=$(DEBUGINFOD_URLS= eu-unstrip -n --core "$0" | sed -n '/python3.11d$/s/^[^ ]* \([0-9a-f]*\)@.*/\1/p')
exec gdb -nx -batch -iex 'set debuginfod enabled on' -ex bt "$(debuginfod-find executable "$id")" "$0"`
	return k.compare(ctx, "from a core dump with 50 modules to gdb's backtrace, "+where, "gdb", func() (*exec.Cmd, error) {
		cmd := k.node.client(ctx, "debug", "--server", ours, "--with", "gdb", k.core, "--", "-batch", "-ex", "bt")
		cmd.Env = append(cmd.Env, "XDG_CACHE_HOME="+k.cache, "DEBUGINFOD_URLS=")
		return cmd, k.node.restartCold(ctx)
	}, func() (*exec.Cmd, error) {
		return debuginfodClient(ctx, theirs, k.cache, "sh", "-ec", openWithGDB, k.core), k.peer.restart(ctx)
	})
}

// stackTrace compares `symkeep symbolicate` with eu-stack and debuginfod, for a build whose crashes the servers have seen before.
func (k coreContest) stackTrace(ctx context.Context) error {
	ours := func() (*exec.Cmd, error) {
		return k.node.client(ctx, "symbolicate", "--server", k.node.url(), k.core), nil
	}
	first, _ := ours()
	if err := wantWholeStack(first); err != nil {
		return err
	}
	return k.compare(ctx, "a repeated stack trace of that dump, on loopback", "eu-stack", ours, func() (*exec.Cmd, error) {
		return debuginfodClient(ctx, k.peer.url(), k.cache, "eu-stack", "--debuginfo-path=/nonexistent", "-i", "-s", "--core", k.core), nil
	})
}

// compare times two commands that print the stack, each with an empty cache. The functions prepare their server, and return the command.
func (k coreContest) compare(ctx context.Context, work, tool string, ours, theirs func() (*exec.Cmd, error)) error {
	seconds, err := inPairs(pairsPerRound*k.cfg.rounds, func(_, side int) (float64, error) {
		cmd, err := []func() (*exec.Cmd, error){ours, theirs}[side]()
		if err := errors.Join(err, os.RemoveAll(k.cache), ctx.Err()); err != nil {
			return 0, err
		}
		settle()
		began := time.Now()
		err = wantWholeStack(cmd)
		return time.Since(began).Seconds(), err
	})
	if err != nil {
		return err
	}
	k.table.add(line{
		work:   work,
		values: []value{{"symkeep", 1000 * median(seconds[0]), "ms"}, {tool, 1000 * median(seconds[1]), "ms"}},
		ratios: []ratio{{"the speed of " + tool + " with debuginfod", seconds[1], seconds[0]}},
	})
	return nil
}
