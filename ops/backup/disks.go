package backup

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/internal/sys/sleep"
	"symkeep/ops"
)

// This file checks the nodes' disks, because the catalog learns about a loss only when a node reads the file.

const scrubPoll = 500 * time.Millisecond

const contentsUnchecked = "the contents of the files on the nodes; `symkeep cluster repl scrub` finds corrupt ones"

// checkReplicas makes the cluster notice missing files. It returns what could not be checked.
func (r *run) checkReplicas(ctx context.Context) (unchecked []string, err error) {
	var request api.ReplicaCheckRequest
	unreachable, inBucket := 0, 0
	for {
		page, err := ops.Send(ctx, &r.Servers, (*api.Client).CheckReplicas, request)
		if err != nil {
			return nil, err
		}
		unreachable += page.Unchecked
		inBucket += page.OnlyInBucket
		if page.Next.IsZero() {
			break
		}
		request.After = page.Next
	}
	if unreachable > 0 {
		unchecked = append(unchecked, render.Count(unreachable, "blob")+" stored only on nodes that did not respond; see `symkeep cluster status`")
	}
	if inBucket > 0 {
		unchecked = append(unchecked, render.Count(inBucket, "blob")+" stored only in the backup location; run `symkeep bucket compare --all`")
	}
	return unchecked, nil
}

// scrub makes every node read all its files, and waits for that. It returns what could not be checked.
func (r *run) scrub(ctx context.Context) (unchecked []string, err error) {
	status, err := ops.Send(ctx, &r.Servers, (*api.Client).SetRepl, api.ReplRequest{Scrub: true})
	if err != nil {
		return nil, err
	}
	unasked := slices.Collect(maps.Keys(status.Unasked))
	var left atomic.Int64
	defer render.ShowProgress(r.env.Stderr, func(time.Duration) string {
		return "the nodes are verifying their files, " + render.Number(left.Load()) + " to go; --no-scrub skips this"
	})()
	for {
		if status, err = ops.Ask(ctx, &r.Servers, (*api.Client).Repl); err != nil {
			return nil, err
		}
		unchecked = nil
		files := int64(0)
		for _, node := range status.Nodes {
			switch scrub := node.Scrub; {
			case node.Err != "" || slices.Contains(unasked, node.Name):
				unchecked = append(unchecked, "the files on node "+node.Name+", which did not respond; run this command again when it is back")
			case scrub.Asked || scrub.Running:
				files += max(1, scrub.Total-scrub.Done)
			}
		}
		if files == 0 {
			return unchecked, nil
		}
		left.Store(files)
		if !sleep.For(ctx, scrubPoll) {
			return nil, ctx.Err()
		}
	}
}

func writeUnchecked(w io.Writer, unchecked []string) (err error) {
	for _, what := range unchecked {
		_, err = fmt.Fprintln(w, "not checked: "+what)
	}
	return err
}
