package raftfsm

import (
	"encoding/binary"
	"fmt"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/raftfsm/schema"
)

// maxName bounds ids, names, addresses and the like, in bytes.
const maxName = 255

func checkName(what, s string) error {
	if s == "" {
		return errmsg.Errorf(catalog.ErrInvalid, "%s is empty", what)
	}
	return catalog.CheckText(what, s, maxName)
}

func (c CreateCluster) apply(s *state) (any, error) {
	h := s.head
	if h.ClusterID == c.ClusterID && h.ClusterID != "" {
		return nil, nil
	}
	if h.ClusterID != "" {
		return nil, errmsg.Errorf(catalog.ErrConflict, "cannot create cluster %s: this catalog belongs to cluster %s", c.ClusterID, h.ClusterID)
	}
	if err := checkName("cluster ID", string(c.ClusterID)); err != nil {
		return nil, err
	}
	if err := c.Settings.Validate(); err != nil {
		return nil, err
	}
	h.ClusterID, h.Settings, h.CreatedAt = c.ClusterID, c.Settings, c.At
	s.emit(Event{Type: SettingsChanged})
	return nil, nil
}

func (c PutSettings) apply(s *state) (any, error) {
	if err := c.Settings.Validate(); err != nil {
		return nil, err
	}
	s.putSettings(c.Settings)
	return nil, nil
}

func (c RaiseFeature) apply(s *state) (any, error) {
	if c.Level < 1 {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "feature level %d: expected 1 to %d", c.Level, MaxFeature)
	}
	before, wasRaised := s.head.Feature, s.raised()
	s.head.Feature = max(before, c.Level)
	s.legacy = legacyAt(s.head.Feature)
	s.createBuckets(bucketsOf(s.head.Feature))
	s.convertFrom(before)
	if s.raised() && !wasRaised {
		s.head.ProtectionSince = s.index
		s.emit(Event{Type: SettingsChanged})
	}
	s.updateLayout()
	return nil, nil
}

func (c PutMember) apply(s *state) (any, error) {
	m, known := s.head.Member(c.Member.ID)
	gone, replaced := s.head.Member(c.Replaces)
	if err := c.check(s, known, m.Slot, replaced); err != nil {
		return nil, err
	}
	if replaced {
		s.removeMember(gone)
		m.Slot, m.Weight = gone.PlacementID(), gone.Weight
	}
	if !known {
		m.No = s.head.NextMember
		s.head.NextMember++
		m.ID, m.JoinedIndex, m.JoinedAt = c.Member.ID, s.index, c.Member.JoinedAt
		if c.Member.Weight != 0 {
			m.Weight = c.Member.Weight
		}
		if m.Slot == "" {
			m.Slot = s.freeSlot(m.ID)
		}
	}
	m.Name, m.Zone, m.Version = c.Member.Name, c.Member.Zone, c.Member.Version
	m.PeerAddr, m.HTTPAddr, m.GossipAddr = c.Member.PeerAddr, c.Member.HTTPAddr, c.Member.GossipAddr
	s.putMember(m)
	s.updateLayout()
	return m.Member, nil
}

// freeSlot returns the placement slot for a new member: its own id, as the empty
// text, unless somebody who replaced it has that one.
func (s *state) freeSlot(id catalog.NodeID) catalog.NodeID {
	taken := slices.ContainsFunc(s.head.Members, func(o schema.Member) bool { return o.PlacementID() == id })
	if !taken {
		return ""
	}
	return catalog.NodeID(fmt.Sprintf("%s@%d", id, s.index))
}

func (c PutMember) check(s *state, known bool, slot catalog.NodeID, replaced bool) error {
	if err := checkName("member ID", string(c.Member.ID)); err != nil {
		return err
	}
	if err := checkName("member name", c.Member.Name); err != nil {
		return err
	}
	for _, text := range []string{c.Member.PeerAddr, c.Member.HTTPAddr, c.Member.GossipAddr, c.Member.Zone, c.Member.Version} {
		if err := catalog.CheckText("member "+string(c.Member.ID), text, maxName); err != nil {
			return err
		}
	}
	if err := checkWeight(c.Member); err != nil {
		return err
	}
	switch {
	case c.Replaces == c.Member.ID:
		return errmsg.Errorf(catalog.ErrInvalid, "member %s cannot replace itself", c.Member.ID)
	case c.Replaces != "" && !replaced && !(known && slot != ""):
		return errmsg.Errorf(catalog.ErrNotFound, "cannot replace %s with %s: the node to replace is not a cluster member", c.Replaces, c.Member.ID)
	}
	for _, o := range s.head.Members {
		if o.Name == c.Member.Name && o.ID != c.Member.ID && o.ID != c.Replaces {
			return errmsg.New(catalog.ErrConflict, remedy.Say("choose another --name or remove that member"),
				"the name %q is already used by member %s", c.Member.Name, o.ID)
		}
	}
	return nil
}

func (c RemoveMember) apply(s *state) (any, error) {
	m, ok := s.head.Member(c.ID)
	if !ok {
		return nil, nil
	}
	if len(s.head.Members) == 1 {
		return nil, errmsg.Errorf(catalog.ErrConflict, "cannot remove %s, because it is the last member", c.ID)
	}
	s.removeMember(m)
	s.updateLayout()
	return nil, nil
}

func (c MarkSynced) apply(s *state) (any, error) {
	m, err := s.memberOf(c.Node)
	if err != nil {
		return nil, err
	}
	m.Synced = true
	s.putMember(m)
	return nil, nil
}

func (c SetDraining) apply(s *state) (any, error) {
	m, err := s.memberOf(c.Node)
	if err != nil {
		return nil, err
	}
	m.Draining = c.Draining
	s.putMember(m)
	s.updateLayout()
	return nil, nil
}

func (s *state) memberOf(id catalog.NodeID) (schema.Member, error) {
	m, ok := s.head.Member(id)
	if !ok {
		return m, errmsg.Errorf(catalog.ErrNotFound, "node %.64q is not a cluster member", id)
	}
	return m, nil
}

// putMember inserts or replaces a row and says so.
func (s *state) putMember(m schema.Member) {
	s.storeMember(m)
	s.emit(Event{Type: MembersChanged})
}

// storeMember inserts or replaces a row; the table stays in the order of numbers.
func (s *state) storeMember(m schema.Member) {
	i := slices.IndexFunc(s.head.Members, func(o schema.Member) bool { return o.ID == m.ID })
	if i < 0 {
		s.head.Members = append(s.head.Members, m)
	} else {
		s.head.Members[i] = m
	}
	s.put(schema.BucketMembers, []byte(m.ID), schema.MustJSON(m))
}

// removeMember takes a row away. Its holder entries stop counting now and are
// swept later.
func (s *state) removeMember(m schema.Member) {
	s.head.Members = slices.DeleteFunc(s.head.Members, func(o schema.Member) bool { return o.ID == m.ID })
	s.head.Departed++
	s.delete(schema.BucketMembers, []byte(m.ID))
	s.put(schema.BucketDeparted, departedKey(m.No), schema.MustJSON(departedRow{ID: m.ID}))
	s.clearAlarmsOf(m.Member)
	s.emit(Event{Type: MembersChanged})
}

// A departedRow is a removed member whose holder entries are being swept; After
// is the last digest done.
type departedRow struct {
	ID    catalog.NodeID `json:"id"`
	After catalog.Digest `json:"after,omitzero"`
}

func departedKey(no uint32) []byte { return binary.BigEndian.AppendUint32(nil, no) }
