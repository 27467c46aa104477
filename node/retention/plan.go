package retention

import (
	"context"
	"fmt"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/raftfsm/view"
)

// A plan has the decisions about all good packages. The preview shows it, and a round carries it out.
type plan struct {
	entries []*entry // the latest push first
	byID    map[catalog.PackageID]*entry
	index   uint64 // the plan accounts for the dependencies recorded up to this log index
	needs   *view.Needs
	needed  int // packages that stay only because kept packages need them
}

// makePlan applies the rules, and then keeps the packages that other kept packages need.
func (s *Service) makePlan(ctx context.Context, settings catalog.Settings) (*plan, error) {
	index := s.fsm.AppliedIndex()
	e := evaluator{settings: settings, now: s.fsm.ClusterTime(), usesSince: s.fsm.UsesSince()}
	for p, err := range s.fsm.EachPackage(ctx, view.PackageFilter{State: catalog.StateGood}, "") {
		if err != nil {
			return nil, err
		}
		e.add(p)
	}
	e.decideAll()
	p := &plan{index: index, entries: e.entries, byID: make(map[catalog.PackageID]*entry, len(e.entries))}
	for _, entry := range p.entries {
		p.byID[entry.id] = entry
	}
	var err error
	if p.needs, err = s.fsm.Needs(ctx, p.deletes); err != nil {
		return nil, err
	}
	for id, need := range p.needs.Providers() {
		p.needed++
		by := "package " + string(need.Package)
		if user := p.byID[need.Package]; user != nil { // it may have become good a moment ago
			by += fmt.Sprintf(", %s %s,", user.product, user.version)
		}
		p.byID[id].delete, p.byID[id].why = false, by+" needs "+render.NeededFile(need.Name, need.Sources)
		p.byID[id].lifetime = 0 // extendLifetimes computes the real value
	}
	return p, nil
}

func (p *plan) deletes(id catalog.PackageID) bool {
	e := p.byID[id]
	return e != nil && e.delete
}
