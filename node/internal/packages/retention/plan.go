package retention

import (
	"context"

	"symkeep/internal/catalog"
	"symkeep/node/internal/packages/deletion"
	"symkeep/raftfsm/view"
)

// A plan has the decisions about all good packages. The preview shows it, and a round carries it out.
type plan struct {
	*deletion.Plan
	entries    []*entry // the latest push first
	manualPins []*entry
}

// makePlan applies the rules, and asks the deletion planner which of the selected packages have to stay. The caller closes the plan.
func (s *Service) makePlan(ctx context.Context, settings catalog.Settings) (*plan, error) {
	p := &plan{Plan: deletion.NewPlan(s.fsm, deletion.ByRule)}
	p.UseSettings(settings)
	err := s.evaluateRules(ctx, p, settings)
	if err == nil {
		err = p.keepProtected(ctx)
	}
	if err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

func (s *Service) evaluateRules(ctx context.Context, p *plan, settings catalog.Settings) error {
	e := evaluator{settings: settings, now: s.fsm.ClusterTime(), usesSince: s.fsm.UsesSince()}
	for pkg, err := range s.fsm.EachPackage(ctx, view.PackageFilter{State: catalog.StateGood}, "") {
		if err != nil {
			return err
		}
		protection, err := p.Examine(pkg)
		if err != nil {
			return err
		}
		e.add(pkg, protection)
	}
	e.decideAll()
	p.entries = e.entries
	return nil
}

// keepProtected overrides the decisions of the rules with those of the planner.
func (p *plan) keepProtected(ctx context.Context) error {
	for _, e := range p.entries {
		if e.delete && !e.protection.OwnPin {
			p.Add(e.protection)
		}
	}
	if err := p.Decide(ctx); err != nil {
		return err
	}
	for _, e := range p.entries {
		if !e.protection.Keep {
			continue
		}
		why, err := p.Reason(e.protection, catalog.Scope{})
		if err != nil {
			return err
		}
		if e.hasManualPin {
			p.manualPins = append(p.manualPins, e)
		}
		if e.protection.Pin != "" {
			e.isPinnedFromRule = e.lifetime != forever
			e.decision = decision{rule: -1, why: why, lifetime: forever}
			continue
		}
		e.isNeeded = true
		e.decision = decision{rule: e.rule, why: why} // extendLifetimes computes the lifetime
		if e.protection.Protected() {
			e.lifetime = forever
		}
	}
	return nil
}
