//go:build linux

package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"symkeep/e2e/bench/internal/crashes"
)

// besideStackwalk compares the scores of symkeep for the minidumps with those of minidump_stackwalk.
func (s *stackTrial) besideStackwalk(ctx context.Context, cfg config, t *table, without, with stackScores) error {
	cache, err := runScript(ctx, "scripts/cachedir.sh")
	if err != nil {
		return err
	}
	walker := crashes.Stackwalker{Bin: filepath.Join(cache, "npm/node_modules/minidump/bin/linux-x64"), Store: filepath.Join(cfg.dir, "symbols")}
	linux, windows := s.only((*crashes.Program).IsBreakpad), s.only((*crashes.Program).IsWindows)
	own, libraries := s.files(linux)
	for _, step := range []struct {
		setting  string
		programs []*crashes.Program
		add      []string
		ours     stackScores
	}{
		{"in minidumps of Linux, without the system libraries", linux, own, without},
		{"in minidumps of Linux, with the system libraries", linux, libraries, with},
		{"in minidumps of Wine, without the system libraries; stackwalk also lacks the program, which dump_syms cannot read", windows, nil, without},
	} {
		if len(step.programs) == 0 {
			continue
		}
		for _, path := range step.add {
			if err := walker.Add(ctx, path); err != nil {
				return err
			}
		}
		theirs, err := s.score(ctx, "minidump_stackwalk "+step.setting, step.programs, walker.Walk)
		if err != nil {
			return err
		}
		var ours crashes.Score
		for _, p := range step.programs {
			ours.Add(step.ours.byProgram[p])
		}
		t.add(line{
			work:   fmt.Sprintf("stacks: %d %s", ours.Stacks, step.setting),
			values: slices.Concat(stackValues("symkeep", ours), stackValues("stackwalk", theirs.total)),
		})
	}
	return nil
}

func stackValues(who string, s crashes.Score) []value {
	return []value{
		{who, float64(s.UnmarkedWrong), "wrong frames without a mark"},
		{who, float64(s.UnnoticedCuts), "cut stacks without a notice"},
		{who, percent(s.Exact, s.Stacks), "% exact stacks"},
		{who, percent(s.ExactOwn, s.Stacks), "% exact in own code"},
	}
}
