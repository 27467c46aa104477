//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"symkeep/internal/crash/addrmap/addrmaptest"
)

// askSamply sends one request to a new samply. It returns the time until the answer, and the processor time.
func (in *symbolInput) askSamply(ctx context.Context, body []byte) (took, busy time.Duration, err error) {
	s, err := addrmaptest.StartSamply(ctx, in.peers.samply, filepath.Dir(in.path))
	if err != nil {
		return 0, 0, err
	}
	begun := time.Now()
	err = askAddresses(ctx, s.URL, body)
	took = time.Since(begun)
	return took, processorTime(s.Stop()), err
}

// manyAnswers measures a large request. The node has just started, so it has no page of the index in its memory.
func (in *symbolInput) manyAnswers(ctx context.Context, t *table) error {
	var ours, theirs []float64
	for range in.cfg.rounds {
		if err := in.restart(ctx, true); err != nil {
			return err
		}
		our, err := in.node.busyDuring(func() error { return askAddresses(ctx, in.node.url(), in.many) })
		if err != nil {
			return err
		}
		_, their, err := in.askSamply(ctx, in.many)
		if err != nil {
			return err
		}
		ours, theirs = append(ours, our), append(theirs, their.Seconds())
	}
	t.add(line{
		work:   in.name() + ": processor time for 100,000 addresses over HTTP",
		values: []value{{"symkeep", median(ours), "s"}, {"samply", median(theirs), "s"}},
		checks: atMost("x samply", median(ours)/median(theirs), 1, 0.25),
	})
	return nil
}

func (in *symbolInput) firstAnswer(ctx context.Context, t *table) error {
	var ours, theirs []float64
	for range in.cfg.rounds {
		if err := in.restart(ctx, true); err != nil {
			return err
		}
		begun := time.Now()
		if err := askAddresses(ctx, in.node.url(), in.one); err != nil {
			return err
		}
		ours = append(ours, milliseconds(time.Since(begun)))
		their, _, err := in.askSamply(ctx, in.one)
		if err != nil {
			return err
		}
		theirs = append(theirs, milliseconds(their))
	}
	t.add(line{
		work:   in.name() + ": first answer after a restart, with the index on the disk",
		values: []value{{"symkeep", median(ours), "ms"}, {"samply", median(theirs), "ms"}},
		checks: []check{
			{what: "x samply", got: median(ours) / median(theirs), bound: 0.1, atMost: true},
			{what: "ms, goal", got: median(ours), bound: 10, atMost: true},
		},
	})
	return nil
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

// debuggersBeside times requests for a small file, before and while the node builds the index.
func (in *symbolInput) debuggersBeside(ctx context.Context, t *table) error {
	const shot = 2 * time.Second // shorter than the build
	small, err := makeFile(filepath.Join(in.cfg.dir, "beside.debug"), smallSize, code(0))
	if err != nil {
		return err
	}
	if err := in.node.push(ctx, small.path); err != nil {
		return err
	}
	var quiet, busy []float64
	measure := func(tails *[]float64) error {
		ms, err := steady(ctx, in.node.addr, []string{small.debuginfo()}, steadyRate, shot, http.StatusOK)
		slices.Sort(ms)
		*tails = append(*tails, quantile(ms, 0.99))
		return err
	}
	for range steadyRounds {
		if err := in.restart(ctx, false); err != nil {
			return err
		}
		if err := measure(&quiet); err != nil {
			return err
		}
		built := make(chan error, 1)
		go func() { built <- askAddresses(ctx, in.node.url(), in.one) }()
		err := measure(&busy)
		if len(built) > 0 && err == nil {
			err = fmt.Errorf("the index was ready in less than %v, so the shot has to be shorter", shot)
		}
		if err = errors.Join(err, <-built); err != nil {
			return err
		}
	}
	t.add(line{
		work:   in.name() + ": 16 KiB for debuggers at 1,000 requests/s, while the index is built",
		values: []value{{"building", median(busy), "ms, p99"}, {"quiet", median(quiet), "ms, p99"}},
		checks: []check{{what: "x quiet", got: median(busy) / median(quiet), bound: 3, atMost: true}},
	})
	return nil
}

// deepCrash is a program in Python that aborts with about 50 frames.
const deepCrash = "import os\ndef f(n): list(map(f, [n - 1])) if n else os.abort()\nf(2)"

// coreStack compares `symkeep symbolicate` with eu-stack, for a core dump of python.
func coreStack(ctx context.Context, cfg config, python string, t *table) error {
	const runs = 11
	core := filepath.Join(cfg.dir, "python.core")
	local := func(name string, args ...string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, name, args...)
		cmd.Env = append(os.Environ(), "DEBUGINFOD_URLS=")
		return cmd
	}
	if out, err := local("gdb", "-nx", "-batch", "-ex", "run", "-ex", "gcore "+core, "--args", python, "-c", deepCrash).CombinedOutput(); err != nil {
		return fmt.Errorf("gdb: %w: %s", err, out)
	}
	libc, err := local("gcc", "-print-file-name=libc.so.6").Output()
	if err != nil {
		return fmt.Errorf("gcc: %w", err)
	}
	n, err := startNode(ctx, cfg, "core", "")
	if err != nil {
		return err
	}
	defer n.stop()
	if _, _, err := n.pushWith(ctx, python, filepath.Clean(strings.TrimSpace(string(libc)))); err != nil {
		return err
	}
	var ms [2][]float64
	var frames int
	for range 1 + runs { // the first run builds the indexes
		for i, cmd := range []*exec.Cmd{n.client(ctx, "symbolicate", "--server", n.url(), core), local("eu-stack", "-i", "-s", "--core", core, "-e", python)} {
			begun := time.Now()
			out, err := cmd.CombinedOutput()
			ms[i] = append(ms[i], milliseconds(time.Since(begun)))
			if err != nil || !strings.Contains(string(out), "Py_BytesMain") {
				return fmt.Errorf("%s does not reach the start of the stack: %v: %s", cmd, err, out)
			}
			frames = strings.Count(string(out), "\n#")
		}
	}
	ours, theirs := median(ms[0][1:]), median(ms[1][1:])
	t.add(line{
		work:   fmt.Sprintf("stack of a core dump with %d frames, with the indexes on the disk", frames),
		values: []value{{"symkeep", ours, "ms"}, {"eu-stack", theirs, "ms"}},
		checks: atMost("x eu-stack", ours/theirs, 1, 1.0/3),
	})
	return nil
}
