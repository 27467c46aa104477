package node

import (
	"context"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
	"symkeep/raftfsm"
	"symkeep/symhttp/debugger"
)

const (
	eraseEvery  = 5 * time.Second // at most, because a scan of all caches is expensive
	eraseAnyway = time.Hour       // for files that could not be removed earlier
)

// runErase removes the data that this node has made from retired blobs, because a purged file may contain a secret. Replication
// removes the blobs themselves, and the shares follow their packages. The catalog never forgets that a blob is retired, so a scan also
// finds blobs that were retired while this node was down.
func (n *Node) runErase(ctx context.Context, debuggers *debugger.Handler) error {
	sub := n.fsm.Subscribe()
	defer sub.Close()
	var last time.Time
	for due := 0; sleep.For(ctx, eraseEvery); {
		events, overflow := sub.Take()
		if overflow || time.Since(last) > eraseAnyway || slices.ContainsFunc(events, func(e raftfsm.Event) bool { return e.Type == raftfsm.BlobRetired }) {
			due = 2 // a request that runs during the first scan may fill a cache again
		}
		if due == 0 {
			continue
		}
		debuggers.Erase(n.isRetired)
		n.validator.Erase(n.isRetired)
		n.symbols.Erase(n.isRetired)
		n.upstreams.Erase(n.isRetired)
		if n.leader.ConfirmApplied(ctx) != nil { // the quarantine is no cache, and somebody may have pushed the blob again
			continue
		}
		if err := n.repl.Erase(n.isRetired); err != nil {
			n.log.Warn("damaged copies of deleted files not removed", "err", err)
		}
		due, last = due-1, time.Now()
	}
	return nil
}

func (n *Node) isRetired(d catalog.Digest) bool {
	b, err := n.fsm.Blob(d)
	return err == nil && b.Retired
}
