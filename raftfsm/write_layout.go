package raftfsm

import (
	"slices"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// maxKept bounds the former layouts that are kept.
const maxKept = 8

// updateLayout creates a new version of the layout if the members or the settings require another one.
func (s *state) updateLayout() {
	next, old := s.head.WantedLayout(), s.head.Layout
	if old.Version > 0 && old.Equal(next) {
		return
	}
	next.Version = old.Version + 1
	if old.Version > 0 {
		kept := append([]catalog.Layout{old}, s.head.Kept...)
		s.head.Kept = kept[:min(len(kept), maxKept)]
	}
	s.head.Layout = next
	s.putLayouts()
	s.dropLayouts()
}

// dropLayouts deletes the former layouts that are not needed any more, because every member of the current
// layout has all blobs that a later version assigns to it.
func (s *state) dropLayouts() {
	reached := s.head.Layout.Version
	for _, n := range s.head.Layout.Nodes {
		m, _ := s.head.Member(n.ID)
		reached = min(reached, m.LayoutSynced)
	}
	kept := slices.DeleteFunc(slices.Clone(s.head.Kept), func(l catalog.Layout) bool { return l.Version < reached })
	if len(kept) < len(s.head.Kept) {
		s.head.Kept = kept
		s.putLayouts()
	}
}

func (s *state) putLayouts() {
	s.put(schema.BucketMeta, schema.KeyLayouts, schema.MustJSON(schema.LayoutsRow{Present: s.head.Layout, Kept: s.head.Kept}))
	s.emit(Event{Type: LayoutChanged})
}
