//go:build linux

package main

import (
	"context"
	"fmt"
	"net/http"
	"time"
)

const (
	rangesWork = "first read of a 50 MiB file in ranges of 64 KiB"
	rangeStep  = 64 << 10
)

// smallRanges compares the node's CPU time for reading a file in small ranges with that for one download. Both begin with an empty
// cache, and include filling it.
func smallRanges(ctx context.Context, cfg config, t *table, n *node, f *file) error {
	path := debuginfoPaths(f)[0]
	seconds, err := inPairs(cfg.rounds, func(_, side int) (float64, error) {
		if err := n.restartWithCache(ctx, 4*f.size); err != nil {
			return 0, err
		}
		c, err := dial(n.addr)
		if err != nil {
			return 0, err
		}
		defer c.conn.Close()
		if err := n.awaitIdle(); err != nil {
			return 0, err
		}
		return n.busyDuring(func() error {
			if err := c.readInRanges(path, f.size, []int64{rangeStep, f.size}[side]); err != nil {
				return err
			}
			time.Sleep(100 * time.Millisecond) // the node waits a moment before it fills the cache
			return n.awaitIdle()
		})
	})
	if err != nil {
		return fmt.Errorf("%s: %w", rangesWork, err)
	}
	t.add(line{
		work:   rangesWork,
		values: []value{{"in ranges", 1000 * median(seconds[0]), "ms of CPU time"}, {"at once", 1000 * median(seconds[1]), "ms of CPU time"}},
		ratios: []ratio{{"the CPU time of one download", seconds[0], seconds[1]}},
	})
	return nil
}

func (c *client) readInRanges(path string, size, step int64) error {
	for off := int64(0); off < size; off += step {
		if err := c.get(path, fmt.Sprintf("Range: bytes=%d-%d\r\n", off, off+step-1), http.StatusPartialContent); err != nil {
			return err
		}
	}
	return nil
}
