package heartbeat

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// confirmations records the latest request of this leader that each follower has accepted. Requests have numbers instead of
// times, because a clock may give two events the same time.
type confirmations struct {
	sent atomic.Uint64 // number of the latest request

	mu      sync.Mutex
	latest  map[raft.ServerID]request
	changed chan struct{} // closed and replaced when latest changes
}

type request struct{ term, number uint64 }

func newConfirmations() *confirmations {
	return &confirmations{latest: map[raft.ServerID]request{}, changed: make(chan struct{})}
}

// AppendEntries implements raft.Transport. Raft sends all heartbeats with it, and none through a pipeline.
func (t *Transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, r *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	sent := request{r.Term, t.confirmed.sent.Add(1)}
	err := t.Transport.AppendEntries(id, target, r, answer)
	if err == nil && answer.Success {
		t.confirmed.record(id, sent)
	}
	return err
}

// VerifyLeader returns nil if a majority of the voters accept requests that r sends after the call, in its current term. Then no
// successor was elected before the call. r was created with t, and has the id self.
//
// Raft's own VerifyLeader is not enough, because it also counts followers without a vote, and answers to earlier requests.
// It may wait for the disk. After that, the voters have to answer within limit.
func (t *Transport) VerifyLeader(r *raft.Raft, self raft.ServerID, limit time.Duration) error {
	before := request{r.CurrentTerm(), t.confirmed.sent.Load()}
	servers := r.GetConfiguration().Configuration().Servers
	if err := r.VerifyLeader().Error(); err != nil { // sends heartbeats at once
		return err
	}
	timeout := time.After(limit)
	for {
		confirming, voters, changed := t.confirmed.count(servers, self, before)
		if confirming > voters/2 {
			return nil
		}
		select {
		case <-changed:
		case <-timeout:
			return fmt.Errorf("only %d of %d voters responded within %s, which is not a majority", confirming, voters, limit)
		case <-t.closed:
			return raft.ErrRaftShutdown
		}
	}
}

func (c *confirmations) record(id raft.ServerID, accepted request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if accepted.number > c.latest[id].number {
		c.latest[id] = accepted
		close(c.changed)
		c.changed = make(chan struct{})
	}
}

// count returns how many voters have accepted a later request than before, in the same term. The leader confirms itself if it
// has a vote. The channel is closed when the result may have changed.
func (c *confirmations) count(servers []raft.Server, self raft.ServerID, before request) (confirming, voters int, changed <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if last := c.latest[s.ID]; s.ID == self || last.term == before.term && last.number > before.number {
			confirming++
		}
	}
	return confirming, voters, c.changed
}
