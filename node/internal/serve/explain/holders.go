package explain

import (
	"context"
	"errors"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/node/internal/cluster/members"
)

// answerTimeout is how long a member may take to answer. Otherwise it counts as not running.
const answerTimeout = 2 * time.Second

// holders returns the names of the members that have a blob, or else the bucket.
func (f *finder) holders(d catalog.Digest) ([]string, error) {
	b, err := f.fsm.Blob(d)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, nil
	}
	var names []string
	for _, id := range b.Holders {
		if m, err := f.fsm.Member(id); err == nil {
			names = append(names, m.Name)
		}
	}
	if len(names) == 0 && b.HasCopy() {
		names = []string{"the backup location"}
	}
	return names, err
}

// reachable reports whether a running member or a working bucket has a blob. It asks the other members only if this node does not have it.
func (f *finder) reachable(d catalog.Digest) (bool, error) {
	b, err := f.fsm.Blob(d)
	if err != nil || slices.Contains(b.Holders, f.self) {
		return err == nil, err
	}
	if b.InBucket && !slices.ContainsFunc(f.fsm.Alarms(), func(a catalog.Alarm) bool { return a.Node == f.self && a.Code == catalog.AlarmBucket }) {
		return true, nil
	}
	running := f.running()
	return slices.ContainsFunc(b.Holders, func(id catalog.NodeID) bool { return running[id] }), nil
}

// runningMembers asks the other members whether they run, because gossip needs some seconds to notice that a member has
// stopped.
func (e *Explainer) runningMembers(ctx context.Context) map[catalog.NodeID]bool {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	others := slices.DeleteFunc(e.fsm.Members(), func(m catalog.Member) bool { return m.ID == e.self })
	running := map[catalog.NodeID]bool{}
	for a := range members.Ask(ctx, others, func(ctx context.Context, m catalog.Member) (peerapi.Status, error) {
		return e.peers.Status(ctx, e.cluster.PeerAddr(m.ID))
	}) {
		running[a.Member.ID] = a.Err == nil
	}
	return running
}
