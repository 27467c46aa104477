package view

import (
	"slices"
	"strings"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// ReaderLimits returns the distinct product scopes of all tokens and trust rules with one of some roles. It includes expired tokens,
// because they are often renewed.
func (views Views) ReaderLimits(roles ...catalog.Role) (limits []catalog.Limit, err error) {
	add := func(g catalog.Grant) {
		if len(g.Products) > 0 && slices.Contains(roles, g.Role) {
			limits = append(limits, slices.Sorted(slices.Values(g.Scope().Products)))
		}
	}
	tokens, err := views.Tokens()
	if err != nil {
		return nil, err
	}
	for _, t := range tokens {
		add(t.Grant)
	}
	rules, err := views.JobRules()
	for _, r := range rules {
		add(r.Grant)
	}
	slices.SortFunc(limits, slices.Compare)
	return slices.CompactFunc(limits, slices.Equal), err
}

// readersOf returns the scopes of the readers that could lose one of the files, starting with the unscoped reader. If reading
// requires a token, each product also counts as a scope, because a token for it can be created at any time.
func (t *tracer) readersOf(tx *bolt.Tx, key symid.IndexKey, offers []offer) []catalog.Limit {
	readers := []catalog.Limit{nil}
	if !t.closed {
		return readers
	}
	severalProducts := slices.ContainsFunc(offers, func(o offer) bool { return o.pkg.product != offers[0].pkg.product })
	if !severalProducts && schema.Succession(tx, key) == nil {
		return readers
	}
	var losing []string
	for _, o := range offers {
		if o.pkg.doomed && !slices.Contains(losing, o.pkg.product) {
			losing = append(losing, o.pkg.product)
			readers = append(readers, catalog.Limit{o.pkg.product})
		}
	}
	for _, limit := range t.limits {
		if len(limit) > 1 && slices.ContainsFunc(losing, func(product string) bool { return !limit.Excludes(product) }) {
			readers = append(readers, limit)
		}
	}
	return readers
}

// offersFor filters offers, which must be sorted with better, down to the files that a reader is allowed to get. The first result
// is served now. The first result from a remaining package will be served after the deletion.
func (t *tracer) offersFor(tx *bolt.Tx, key symid.IndexKey, reader catalog.Limit, offers []offer) []offer {
	now := newSelector(scopedTx{Tx: tx, scope: catalog.Scope{Products: reader}}, key)
	offers = slices.DeleteFunc(slices.Clone(offers), func(o offer) bool { return reader.Excludes(o.pkg.product) })
	if now.ownerOrder == nil || len(offers) == 0 {
		t.markSourceOwners(offers, remainingProducts(offers))
		return offers
	}
	if t.mode == TraceCandidates { // if one doomed package stays, its product still owns the id
		now.resolveOwner(string(offers[0].name))
	}
	later := *now
	later.deleted = func(id catalog.PackageID) bool { return t.doomed[id] }
	served := now.files(nearRanks)
	if len(served) == 0 {
		return slices.DeleteFunc(offers, func(o offer) bool { return !o.pkg.hidden })
	}
	var owners []string
	if owner := later.resolveOwner(string(offers[0].name)); !reader.Excludes(owner) {
		owners = append(owners, owner)
	}
	t.markSourceOwners(offers, owners)
	offers = slices.DeleteFunc(offers, func(o offer) bool {
		if o.pkg.hidden {
			return now.isRestricted(o.candidate()) && o.pkg.excludesAny(owners)
		}
		if o.pkg.doomed {
			return now.hides(o.candidate())
		}
		return later.hides(o.candidate())
	})
	if next := later.files(nearRanks); len(next) > 0 {
		firstKept := slices.IndexFunc(offers, func(o offer) bool { return !o.pkg.doomed })
		moveToFront(offers[max(0, firstKept):], next[0])
	}
	firstGood := slices.IndexFunc(offers, func(o offer) bool { return !o.pkg.hidden })
	moveToFront(offers[max(0, firstGood):], served[0])
	return offers
}

// remainingProducts returns the products of the offers that are not doomed.
func remainingProducts(offers []offer) (products []string) {
	for _, o := range offers {
		if !o.pkg.doomed && !slices.Contains(products, o.pkg.product) {
			products = append(products, o.pkg.product)
		}
	}
	return products
}

// markSourceOwners sets offer.ownsSources. owners lists the products that may own the ID after the deletion, which is unknown for
// TraceCandidates.
func (t *tracer) markSourceOwners(offers []offer, owners []string) {
	if t.mode == TraceCandidates {
		return
	}
	for i, o := range offers {
		offers[i].ownsSources = !o.pkg.excludesAny(owners)
	}
}

// excludesAny reports whether the token that pushed the package has no access to one of the products.
func (p *tracedPackage) excludesAny(products []string) bool {
	return p.limit != "" && slices.ContainsFunc(products, catalog.Limit(strings.Split(p.limit, "\x00")).Excludes)
}

func moveToFront(offers []offer, c catalog.Candidate) {
	if i := slices.IndexFunc(offers, func(o offer) bool { return o.pkg.id == c.Package && int(o.no) == c.File }); i > 0 {
		o := offers[i]
		copy(offers[1:], offers[:i])
		offers[0] = o
	}
}
