//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"sync"

	"symkeep/e2e/bench/internal/crashes"
	"symkeep/internal/api"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/crash/texts"
)

// A blankingCheck compares the stacks from the CLI, which blanks stack memory, with those for the original memory.
type blankingCheck struct {
	client *api.Client

	mu          sync.Mutex
	compared    int
	differences []string
}

// wrap returns a reader that also compares the results of cli, which must not use local libraries.
func (b *blankingCheck) wrap(cli stackReader) stackReader {
	return func(ctx context.Context, dir string, c crashes.Crash) (map[uint64]crashes.Answer, error) {
		blanked, err := cli(ctx, dir, c)
		if err != nil {
			return nil, err
		}
		path := filepath.Join(dir, c.Dump)
		original, err := b.withoutBlanking(ctx, path)
		if err != nil {
			return nil, err
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		for thread, want := range answersOf(original) {
			b.compared++
			if !reflect.DeepEqual(blanked[thread], want) {
				text := fmt.Sprintf("== changed by blanking: %s, thread %d\nblanked:  %+v\noriginal: %+v\n", path, thread, blanked[thread], want)
				b.differences = append(b.differences, text)
			}
		}
		return blanked, nil
	}
}

// withoutBlanking symbolicates the dump at path with its stack memory left intact, as a reference for the comparison.
func (b *blankingCheck) withoutBlanking(ctx context.Context, path string) (api.Stacks, error) {
	file, err := os.Open(path)
	if err != nil {
		return api.Stacks{}, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return api.Stacks{}, err
	}
	crash, err := dumps.ReadCrash(file, info.Size(), path, texts.ExactOffsets)
	if err != nil {
		return api.Stacks{}, err
	}
	return b.client.Symbolicate(ctx, crash)
}

// line returns the row for the results table. Its check fails if any stack trace differed.
func (b *blankingCheck) line() line {
	return line{
		work:   "stacks: with and without blanking of stack memory",
		values: []value{{"compared", float64(b.compared), "stacks"}},
		checks: []check{{what: "different stacks", got: float64(len(b.differences)), atMost: true}},
	}
}
