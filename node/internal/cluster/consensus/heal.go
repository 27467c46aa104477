package consensus

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster/leader"
)

// This file heals what raft 1.7 does not heal itself.

const (
	longestElection = 8 * leader.ElectionTimeout // enough if a sync takes a second
	snapshotLoop    = 3                          // snapshots in a row that lead nowhere
)

// LengthenElections doubles the election timeout with each term that has no leader, and resets it when there is one. A vote
// takes six syncs, so with slow disks every candidate would otherwise give up before it has the votes. Raft begins a term
// only if a majority answers, so the timeout does not grow while the other voters are down.
func LengthenElections(ctx context.Context, r *raft.Raft, log *slog.Logger) error {
	for term := r.CurrentTerm(); sleep.For(ctx, time.Second); {
		config, before := r.ReloadableConfig(), term
		term = r.CurrentTerm()
		if _, id := r.LeaderWithID(); id != "" {
			config.ElectionTimeout = leader.ElectionTimeout
		} else if term > before {
			if config.ElectionTimeout > leader.ElectionTimeout {
				log.Warn("leader elections keep failing, check whether the voters' disks are slow", "term", term)
			}
			config.ElectionTimeout = min(2*config.ElectionTimeout, longestElection)
		}
		if err := r.ReloadConfig(config); err != nil {
			return fmt.Errorf("election timeout: %w", err)
		}
	}
	return nil
}

// CheckRestores is told of each snapshot that replaced the catalog. A follower whose
// log ends in entries that were never committed keeps them beside the snapshot, and
// refuses what follows it for good (hashicorp/raft issue 697): the next start drops
// them, see raftstore. One that is only slower than the log grows is sent
// snapshot after snapshot, too: it goes on, for a new start would make it no faster.
// The error says why the node has to restart.
func (c *Instance) CheckRestores(restores int, index uint64) error {
	if restores < snapshotLoop {
		return nil
	}
	if bad, lerr := c.Store.Conflicts(); lerr == nil && !bad {
		c.log.Warn("this node keeps falling behind the Raft log, check its disk and network", "times", restores, "index", index)
		return nil
	}
	return errmsg.New(nil, remedy.Say("restart the node; if that does not help, empty its data directory and start it with --join"),
		"the node installed %d snapshots in a row, but applied nothing after log index %d", restores, index)
}
