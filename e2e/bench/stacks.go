//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"symkeep/e2e/bench/internal/crashes"
	"symkeep/internal/api"
)

// A stackTrial compares the stacks of `symkeep symbolicate` with the true stacks of real crashes.
type stackTrial struct {
	dir      string // has a folder for each program
	programs []*crashes.Program
	machine  crashes.Machine
	node     *node
	listing  bytes.Buffer // the stacks that are not exact, beside the true ones
}

// A stackReader returns the stacks in a dump by the ids of their threads.
type stackReader func(ctx context.Context, dir string, c crashes.Crash) (map[uint64]crashes.Answer, error)

// stacks measures how often stacks are right, and whether the others say that they may be wrong.
func stacks(ctx context.Context, cfg config, t *table) (err error) {
	s := &stackTrial{}
	if err := s.makeCrashes(ctx, cfg); err != nil {
		return err
	}
	if s.node, err = startNode(ctx, cfg, "stacks", ""); err != nil {
		return err
	}
	defer s.node.stop()
	own, libraries := s.files(s.programs)
	if err := s.push(ctx, own); err != nil {
		return err
	}
	blanking, err := newBlankingCheck(cfg, s.node)
	if err != nil {
		return err
	}
	defer blanking.close()
	without, err := s.score(ctx, "without the system libraries", s.programs, blanking.readStacks)
	if err != nil {
		return err
	}
	// A dump of Windows does not lead to the files of Wine on this machine.
	native := s.only(func(p *crashes.Program) bool { return !p.IsWindows() && !p.IsARM64() })
	local, err := s.score(ctx, "with the system libraries of this machine", native, s.symbolicate())
	if err != nil {
		return err
	}
	emulated := s.only((*crashes.Program).IsARM64)
	sysroot, err := s.score(ctx, "with the system libraries in --sysroot", emulated, s.symbolicate("--sysroot", s.machine.Sysroot))
	if err != nil {
		return err
	}
	if err := s.push(ctx, libraries); err != nil {
		return err
	}
	pushed, err := s.score(ctx, "with the system libraries on the node", s.programs, blanking.readStacks)
	if err != nil {
		return err
	}
	t.add(s.coverage(without.total))
	local.addExactLines(t)
	sysroot.addExactLines(t)
	pushed.addExactLines(t)
	without.addOwnLines(t)
	t.add(blanking.line("stacks"))
	if err := s.besideStackwalk(ctx, cfg, t, without, pushed); err != nil {
		return err
	}
	return errors.Join(os.MkdirAll(filepath.Dir(cfg.out), 0o755), os.WriteFile(strings.TrimSuffix(cfg.out, ".txt")+"-stacks.txt", s.listing.Bytes(), 0o644))
}

func (s *stackTrial) makeCrashes(ctx context.Context, cfg config) (err error) {
	if s.dir, err = filepath.Abs(cmp.Or(cfg.crashes, filepath.Join(cfg.dir, "crashes"))); err != nil {
		return err
	}
	cache, err := runScript(ctx, "scripts/cachedir.sh")
	if err != nil {
		return err
	}
	core2md, err := runScript(ctx, "scripts/core2md.sh")
	if err != nil {
		return err
	}
	tools := crashes.Tools{Core2MD: core2md, Delve: filepath.Join(cache, "delve/dlv"), Wine: &crashes.Wine{Prefix: filepath.Join(cfg.dir, "wine")}}
	defer tools.Wine.Stop()
	s.programs = slices.DeleteFunc(crashes.Programs(), func(p *crashes.Program) bool { return !strings.Contains(p.Name, cfg.work) })
	if slices.ContainsFunc(s.programs, (*crashes.Program).IsARM64) {
		if s.machine, err = prepareMachine(ctx); err != nil {
			return err
		}
		tools.ARM64 = s.machine
	}
	return inParallel(s.programs, func(_ int, p *crashes.Program) error {
		return p.Make(ctx, filepath.Join(s.dir, p.Name), cfg.seed, tools)
	})
}

// prepareMachine downloads the arm64 kernel and libraries if they are missing.
func prepareMachine(ctx context.Context) (crashes.Machine, error) {
	script, err := filepath.Abs("scripts/arm64.sh")
	if err != nil {
		return crashes.Machine{}, err
	}
	sysroot, err := runScript(ctx, script)
	return crashes.Machine{Script: script, Sysroot: sysroot}, err
}

func inParallel(programs []*crashes.Program, work func(int, *crashes.Program) error) error {
	var g errgroup.Group
	g.SetLimit(runtime.NumCPU())
	errs := make([]error, len(programs))
	for i, p := range programs {
		g.Go(func() error {
			if err := work(i, p); err != nil {
				errs[i] = fmt.Errorf("%s: %w", p.Name, err)
			}
			return nil
		})
	}
	return errors.Join(g.Wait(), errors.Join(errs...))
}

func (s *stackTrial) only(wanted func(*crashes.Program) bool) []*crashes.Program {
	return slices.DeleteFunc(slices.Clone(s.programs), func(p *crashes.Program) bool { return !wanted(p) })
}

// files returns the paths of the files of programs, and of the libraries of the system that they use.
func (s *stackTrial) files(programs []*crashes.Program) (own, libraries []string) {
	for _, p := range programs {
		for _, name := range p.Files {
			own = append(own, filepath.Join(s.dir, p.Name, name))
		}
		libraries = append(libraries, p.Libraries...)
	}
	slices.Sort(libraries)
	return own, slices.Compact(libraries)
}

func (s *stackTrial) push(ctx context.Context, paths []string) error {
	if len(paths) == 0 {
		return nil
	}
	_, err := s.node.pushWith(ctx, append([]string{"--allow", "GEN-NOLINES"}, paths...)...) // system libraries have no lines
	return err
}

// symbolicate returns a reader that runs the command with more flags.
func (s *stackTrial) symbolicate(flags ...string) stackReader {
	return func(ctx context.Context, dir string, c crashes.Crash) (map[uint64]crashes.Answer, error) {
		found, err := symbolicateDump(ctx, s.node, filepath.Join(dir, c.Dump), flags...)
		return answersOf(found), err
	}
}

// symbolicateDump returns the result of `symkeep symbolicate`.
func symbolicateDump(ctx context.Context, n *node, path string, flags ...string) (api.Stacks, error) {
	cmd := n.client(ctx, append([]string{"symbolicate", "--json", "--server", n.url(), path}, flags...)...)
	var errOut bytes.Buffer
	cmd.Stderr = &errOut
	out, exit := cmd.Output() // it also prints the stacks if symbols are missing
	var found api.Stacks
	if err := json.Unmarshal(out, &found); err != nil {
		return found, fmt.Errorf("%s: %w: %s", cmd, errors.Join(exit, err), errOut.String())
	}
	return found, nil
}

func answersOf(found api.Stacks) map[uint64]crashes.Answer {
	answers := map[uint64]crashes.Answer{}
	for _, thread := range found.Threads {
		a := crashes.Answer{Notice: thread.Truncated, Certain: thread.Certain}
		for _, f := range thread.Frames {
			a.Frames = append(a.Frames, scoredFrame(f))
		}
		answers[thread.ID] = a
	}
	return answers
}

func scoredFrame(f api.Frame) crashes.Frame {
	frame := crashes.Frame{Address: uint64(f.Offset), Module: f.Module}
	for _, p := range append(f.Inlines, f.Place) {
		frame.AddPlace(p.Function, p.File, int(p.Line))
	}
	if f.Guess != "" || f.Other != nil || len(f.Folded) > 0 || f.Trust == api.TrustScan {
		frame.Mark = fmt.Sprintf("(%s: %s)", f.Trust, cmp.Or(f.Guess, strings.Join(f.Folded, ", ")))
	}
	return frame
}

// score reads all dumps of programs, and adds the stacks that are not exact to the listing.
func (s *stackTrial) score(ctx context.Context, setting string, programs []*crashes.Program, read stackReader) (stackScores, error) {
	scores, listings := make([]crashes.Score, len(programs)), make([]string, len(programs))
	inHandlers := make([]crashes.Score, len(programs))
	err := inParallel(programs, func(i int, p *crashes.Program) error {
		for _, c := range p.Crashes {
			answers, err := read(ctx, filepath.Join(s.dir, p.Name), c)
			if err != nil {
				return err
			}
			for _, stack := range c.Stacks {
				score, text := stack.Score(answers[stack.Thread])
				scores[i].Add(score)
				if stack.InHandler() {
					inHandlers[i].Add(score)
				}
				if fault(score) != "" {
					listings[i] += fmt.Sprintf("== %s, %s: %s/%s, thread %d, %s\nroute: %s\n%s\n",
						fault(score), setting, p.Name, c.Dump, stack.Thread, stack.End, strings.Join(stack.Route, " "), text)
				}
			}
		}
		return nil
	})
	result := stackScores{setting: setting, byProgram: map[*crashes.Program]crashes.Score{}}
	fmt.Fprintf(&s.listing, "==== %s\n", setting)
	for i, p := range programs {
		result.total.Add(scores[i])
		if p.IsARM64() {
			result.arm64.Add(scores[i])
			result.arm64Handlers.Add(inHandlers[i])
		} else {
			result.x86.Add(scores[i])
		}
		result.byProgram[p] = scores[i]
		fmt.Fprintf(&s.listing, "==== %-20s %+v\n", p.Name, scores[i])
	}
	fmt.Fprintf(&s.listing, "\n%s", strings.Join(listings, ""))
	return result, err
}

// fault names the worst fault of a stack. It is empty if there is none.
func fault(s crashes.Score) string {
	switch {
	case s.UnmarkedWrong+s.UnnoticedCuts > 0:
		return "silently wrong"
	case s.LeftOutStacks > 0:
		return "left out"
	case s.ExactOwn == 0:
		return "wrong in own code"
	case s.Exact == 0:
		return "wrong in other code"
	}
	return ""
}
