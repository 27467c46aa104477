package settings

import (
	"fmt"
	"reflect"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/raftfsm"
)

func (p *planner) readUpstreams(entries []upstreamEntry) {
	if !p.hasRoom("upstreams", len(entries), catalog.MaxUpstreams) {
		return
	}
	stored := storedEntries(p.old.upstreams, func(u catalog.Upstream) upstreamEntry { return upstreamEntry(u) })
	p.next.upstreams = nil
	for i, e := range entries {
		path := entryPath("upstreams", i)
		u, isStored := stored[textOf(e)]
		if !isStored {
			var err error
			if u, err = p.upstream(e); !p.ok(path, err) {
				continue
			}
		}
		if _, isRepeated := upstreamNamed(p.next.upstreams, u.Name); isRepeated {
			p.ok(path, fmt.Errorf("an earlier upstream already has the name %s", u.Name))
		}
		p.next.upstreams = append(p.next.upstreams, u)
	}
}

// upstream converts an entry that the cluster doesn't have yet.
func (p *planner) upstream(e upstreamEntry) (catalog.Upstream, error) {
	e.Only, e.Never = commaSeparated(e.Only), commaSeparated(e.Never)
	u, err := p.Upstreams.CheckUpstream(catalog.Upstream(e))
	if err != nil {
		return u, err
	}
	oldUses := slices.Concat(convert(p.old.upstreams, upstreamSecretUses)...)
	for _, use := range upstreamSecretUses(u) {
		if err := use.check(oldUses, "symkeep upstream add --replace"); err != nil {
			return u, fmt.Errorf("upstream %s: %w", u.Name, err)
		}
	}
	return u, u.CheckChecksum()
}

func upstreamNamed(list []catalog.Upstream, name string) (catalog.Upstream, bool) {
	i := slices.IndexFunc(list, func(u catalog.Upstream) bool { return u.Name == name })
	if i < 0 {
		return catalog.Upstream{}, false
	}
	return list[i], true
}

// changeUpstreams adds the new list to the command, and returns its effects.
func (p *planner) changeUpstreams() (effects []string) {
	p.command.Upstreams = replacement(convert(p.next.upstreams, func(u catalog.Upstream) string { return u.Name }))
	for _, old := range p.old.upstreams {
		if next, _ := upstreamNamed(p.next.upstreams, old.Name); next.URL != old.URL {
			effects = append(effects, fmt.Sprintf("debuggers get no more files from %s (%s), including the cached ones", old.Name, old.URL))
		}
	}
	for _, next := range p.next.upstreams {
		old, exists := upstreamNamed(p.old.upstreams, next.Name)
		if reflect.DeepEqual(old, next) {
			continue
		}
		p.command.PutUpstreams = append(p.command.PutUpstreams, next)
		if next.AllowAnonymous && !old.AllowAnonymous {
			effects = append(effects, fmt.Sprintf("the symbols of %s need no token, although that server needs a secret", next.Name))
		}
		if old.Own && !next.Own {
			effects = append(effects, fmt.Sprintf("tokens that are limited to some products may read the files of %s", next.Name))
		}
		seesPrivateNames := next.Own || len(next.Only) > 0
		isNewServer := !exists || next.URL != old.URL
		if isNewServer && seesPrivateNames || exists && seesMoreNames(old, next) {
			effects = append(effects, fmt.Sprintf("%s may receive file names that it did not get before, including private ones", next.Name))
		}
	}
	return effects
}

func seesMoreNames(old, next catalog.Upstream) bool {
	includes := func(list, patterns []string) bool {
		return !slices.ContainsFunc(patterns, func(pattern string) bool { return !slices.Contains(list, pattern) })
	}
	widens := func(old, next []string) bool { return len(old) > 0 && len(next) == 0 || !includes(old, next) }
	return next.Own && !old.Own || !includes(next.Never, old.Never) || widens(old.Only, next.Only) || widens(old.Offers, next.Offers)
}

func (p *planner) readPublicNames(names []string) {
	if !p.hasRoom("public-names", len(names), catalog.MaxPublicNames) {
		return
	}
	var stems []string
	for i, name := range names {
		parsed, err := catalog.ParsePublicNames([]string{name})
		if p.ok(entryPath("public-names", i), err) {
			stems = append(stems, parsed...)
		}
	}
	p.next.publicNames = catalog.PublicNames{}.With(stems)
}

// changePublicNames adds the changed names to the command, and returns their effects.
func (p *planner) changePublicNames() []string {
	old, next := p.old.publicNames, p.next.publicNames
	added := next.Without(old)
	p.command.PublicNames = &raftfsm.ChangePublicNames{Add: added, Remove: old.Without(next)}
	if len(added) == 0 {
		return nil
	}
	return []string{"third-party upstreams may receive requests for " + render.FirstOf(added, 20)}
}
