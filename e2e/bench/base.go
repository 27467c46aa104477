//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

// A side is one build in the comparison with a base.
type side struct {
	name, bin     string
	node          *node
	elapsed, busy map[string][]float64 // seconds, by step and pair
}

// compareWithBase times each step with the current build, with the base, and with the base again.
func compareWithBase(ctx context.Context, cfg config, t *table) error {
	sequences, err := prepareSteps(ctx, cfg)
	if err != nil {
		return err
	}
	current, base, control := &side{name: "current"}, &side{name: "base"}, &side{name: "control"}
	if err := errors.Join(current.install(cfg.dir, cfg.bin), base.install(cfg.dir, cfg.base), control.install(cfg.dir, cfg.base)); err != nil {
		return err
	}
	settle()
	for i := range cfg.pairs {
		fmt.Fprintf(os.Stderr, "bench: pair %d of %d\n", i+1, cfg.pairs)
		if err := runSteps(ctx, cfg, sequences, []*side{current, base, control}); err != nil {
			return err
		}
	}
	count := map[verdict]int{}
	for _, s := range slices.Concat(sequences...) {
		changes := []change{
			{"elapsed time", current.elapsed[s.work], base.elapsed[s.work], control.elapsed[s.work]},
			{"CPU time", current.busy[s.work], base.busy[s.work], control.busy[s.work]},
		}
		t.add(line{work: s.work, changes: changes})
		for _, c := range changes {
			count[c.verdict()]++
		}
	}
	t.add(line{work: fmt.Sprintf("\nmedians of %d pairs, with %.0f %% intervals: %d ok, %d slower, %d unclear, %d too noisy",
		cfg.pairs, 100*confidence, count[notSlower], count[slower], count[unclear], count[tooNoisy])})
	if count[unclear]+count[tooNoisy] > 0 {
		t.add(line{work: "An unclear or noisy figure may hide a regression. Use an idle machine, or more pairs."})
	}
	return nil
}

// install copies the program, so that the base and the control share no more cached pages than the other sides do.
func (s *side) install(dir, bin string) error {
	s.bin = filepath.Join(dir, "symkeep-"+s.name)
	s.elapsed, s.busy = map[string][]float64{}, map[string][]float64{}
	program, err := os.ReadFile(bin)
	if err != nil {
		return err
	}
	return os.WriteFile(s.bin, program, 0o755)
}

// runSteps measures each step once on all sides, in random order. It starts new nodes, so that their caches are empty, and so that
// a process that is slow by chance affects only one pair.
func runSteps(ctx context.Context, cfg config, sequences []sequence, sides []*side) (err error) {
	dir := filepath.Join(cfg.dir, "nodes")
	defer func() {
		for _, s := range sides {
			if s.node != nil && s.node.process != nil {
				_ = s.node.cmd.Process.Kill() // an orderly stop takes two seconds
				s.node.stop()
			}
		}
		err = errors.Join(err, os.RemoveAll(dir))
	}()
	var starting errgroup.Group
	for _, s := range sides {
		starting.Go(func() (err error) {
			s.node, err = startNode(ctx, config{bin: s.bin, dir: dir}, s.name, "")
			if err != nil {
				return err
			}
			return s.node.await(ctx, s.node.url()+"/readyz?for=ingest", isOK)
		})
	}
	if err := starting.Wait(); err != nil {
		return err
	}
	for _, steps := range sequences {
		for _, i := range rand.Perm(len(sides)) {
			if err := sides[i].measure(ctx, steps); err != nil {
				return err
			}
		}
	}
	return nil
}

// measure times the steps. The CPU time includes the commands, the node and its children. For the last step, it also includes
// the work that the node does after its response, which would otherwise slow down the next side.
func (s *side) measure(ctx context.Context, steps sequence) error {
	for i, step := range steps {
		before := commandSeconds()
		busy, err := s.node.busyDuring(func() error {
			begun := time.Now()
			err := step.run(ctx, s.node)
			s.elapsed[step.work] = append(s.elapsed[step.work], time.Since(begun).Seconds())
			if err != nil || i < len(steps)-1 {
				return err
			}
			return s.node.awaitIdle()
		})
		if err != nil {
			return fmt.Errorf("%s, %s: %w", s.name, step.work, err)
		}
		s.busy[step.work] = append(s.busy[step.work], busy+commandSeconds()-before)
	}
	return nil
}

// commandSeconds returns the CPU time of the children of this program that have ended.
func commandSeconds() float64 {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_CHILDREN, &usage) // it fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}
