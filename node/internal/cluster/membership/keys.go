package membership

import (
	"context"
	"fmt"
	"slices"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/cluster/members"
)

// This file changes the cluster key of a running cluster. In each step, the leader asks all members which keys they have,
// computes the next keys with nodeauth.Next, and sends them to the members. The progress is not stored anywhere else, so any
// leader can continue the change.

// keysPause is the shortest time between two steps. Connections that were being opened with the keys of the previous step
// are complete then.
const keysPause = 2 * time.Second

var keyGoals = map[string]nodeauth.Goal{
	api.KeysSecure: nodeauth.Secure, api.KeysUndo: nodeauth.Undo, api.KeysRotate: nodeauth.Rotate, api.KeysFinish: nodeauth.Finish,
}

// ChangeKeys makes the leader do the next step towards a goal.
func (s *Service) ChangeKeys(ctx context.Context, r api.KeysRequest) (out api.KeysProgress, err error) {
	err = s.leader.Ask(ctx, "change the cluster key", func() (err error) {
		out, err = s.StepKeys(ctx, r)
		return err
	}, func(ctx context.Context, addr string) (err error) {
		out, err = s.peers.StepKeys(ctx, addr, r)
		return err
	})
	return out, err
}

// StepKeys does the next step towards a goal on the leader. If a member does not answer, it changes nothing and names the
// member in Missing. Errors wrap api.ErrNotLeader if this node does not lead.
func (s *Service) StepKeys(ctx context.Context, r api.KeysRequest) (out api.KeysProgress, err error) {
	goal, ok := keyGoals[r.Goal]
	if !ok {
		return out, errmsg.Errorf(catalog.ErrInvalid, "goal %.40q: expected %s, %s, %s or %s", r.Goal, api.KeysSecure, api.KeysUndo, api.KeysRotate, api.KeysFinish)
	}
	s.changing.lock() // a node that joins gets the present keys
	defer s.changing.unlock()
	if !s.awaitKeysPause(ctx) {
		return out, ctx.Err()
	}
	if _, err := s.leader.Ready(); err != nil { // after the wait, because another leader may continue the change now
		return out, err
	}
	if err := s.cfg.Unconfirmed(); err != nil {
		return out, err
	}
	out.WasPlain = slices.Contains(s.keys.Ring().State().Keys, nodeauth.Plain.String())
	var others []members.Answer[peerapi.Status]
	var states []nodeauth.State
	for a := range members.Ask(ctx, s.members.Others(), s.members.Status) {
		if a.Err != nil {
			out.Missing = append(out.Missing, a.Member.Name+" is not responding: start it, check its log if it is already running, or remove it with `symkeep cluster remove`")
			continue
		}
		others, states = append(others, a), append(states, a.Value.Keys)
	}
	if len(out.Missing) > 0 {
		out.Links = s.keys.Ring().String()
		return out, nil
	}
	next, done, err := s.nextKeys(states, goal)
	out.Links, out.Done = next.String(), done
	if err == nil && !done {
		out.Missing = s.sendKeys(ctx, others, next)
		out.Done = next.Settled() && len(out.Missing) == 0 // the client may trust only the old key, and then this is the last answer that it can receive
	}
	return out, err
}

// awaitKeysPause waits until keysPause has passed since the last change of this node's keys. It returns false if ctx ends
// first.
func (s *Service) awaitKeysPause(ctx context.Context) bool {
	s.keysMu.Lock()
	rest := keysPause - time.Since(s.keysStep)
	s.keysMu.Unlock()
	return sleep.For(ctx, rest)
}

// nextKeys computes the keys that every member should have next, see nodeauth.Next, and changes the keys of this node.
func (s *Service) nextKeys(others []nodeauth.State, goal nodeauth.Goal) (next nodeauth.Ring, done bool, err error) {
	s.keysMu.Lock()
	defer s.keysMu.Unlock()
	next, done, err = nodeauth.Next(s.keys.Ring(), others, goal)
	if err != nil || done {
		return next, done, err
	}
	return next, false, s.setKeys(next)
}

// sendKeys sends the next keys to all members that have different keys. It returns a text for each member that did not
// change its keys.
func (s *Service) sendKeys(ctx context.Context, answers []members.Answer[peerapi.Status], next nodeauth.Ring) (missing []string) {
	ctx, cancel := context.WithTimeout(ctx, configTimeout)
	defer cancel()
	var changing []catalog.Member
	from := map[catalog.NodeID]nodeauth.State{}
	for _, a := range answers {
		if !a.Value.Keys.Equal(next.State()) {
			changing, from[a.Member.ID] = append(changing, a.Member), a.Value.Keys
		}
	}
	for a := range members.Ask(ctx, changing, func(ctx context.Context, m catalog.Member) (struct{}, error) {
		return struct{}{}, s.peers.ChangeKeys(ctx, s.members.AddrOf(m), peerapi.KeysChange{From: from[m.ID], Keys: next.Secret()})
	}) {
		if a.Err != nil {
			missing = append(missing, fmt.Sprintf("%s has not changed its keys: %s", a.Member.Name, errmsg.Line(a.Err)))
		}
	}
	return missing
}

// TakeKeys changes the keys of this node at the request of the leader. Errors wrap catalog.ErrConflict if this node has
// other keys than the leader expects.
func (s *Service) TakeKeys(_ context.Context, r peerapi.KeysChange) error {
	next, err := nodeauth.ParseRing(r.Keys)
	if err != nil {
		return err
	}
	s.keysMu.Lock()
	defer s.keysMu.Unlock()
	if have := s.keys.Ring().State(); !have.Equal(r.From) {
		return errmsg.Errorf(catalog.ErrConflict, "node %s uses %s, but the leader expects %s", s.name, have, r.From)
	}
	return s.setKeys(next)
}

// adoptKeys replaces the keys of a node that joins by the keys of the cluster. They may differ from the configured key while
// the cluster changes its key.
func (s *Service) adoptKeys(text string) error {
	next, err := nodeauth.ParseRing(text)
	if err != nil {
		return err
	}
	s.keysMu.Lock()
	defer s.keysMu.Unlock()
	return s.setKeys(next)
}

// setKeys changes the keys of this node, unless it already has them. The caller has locked keysMu.
func (s *Service) setKeys(next nodeauth.Ring) error {
	if next.State().Equal(s.keys.Ring().State()) {
		return nil
	}
	if err := s.keys.Change(next); err != nil {
		return err
	}
	s.keysStep = time.Now()
	s.log.Info("cluster key changed", "node", s.name, "links", next.String(), "fingerprint", s.keys.Fingerprint())
	return nil
}
