//go:build linux

package main

import (
	"context"
	"path/filepath"
	"time"

	"symkeep/internal/crash/addrmap/addrmaptest"
)

// askSamply sends one request to a new samply. It returns the processor time.
func (in *symbolInput) askSamply(ctx context.Context, body []byte) (time.Duration, error) {
	s, err := addrmaptest.StartSamply(ctx, in.peers.samply, filepath.Dir(in.path))
	if err != nil {
		return 0, err
	}
	err = askAddresses(ctx, s.URL, body)
	return processorTime(s.Stop()), err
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
		their, err := in.askSamply(ctx, in.many)
		if err != nil {
			return err
		}
		ours, theirs = append(ours, our), append(theirs, their.Seconds())
	}
	t.add(line{
		work:   in.name() + ": processor time for 100,000 addresses over HTTP",
		values: []value{{"symkeep", median(ours), "s"}, {"samply", median(theirs), "s"}},
		ratios: []ratio{{"the time of samply", ours, theirs}},
	})
	return nil
}
