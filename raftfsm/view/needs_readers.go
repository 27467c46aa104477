package view

import (
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// ReaderLimits returns the different limits of the tokens and rules of readers. Expired tokens count, because people renew them.
func (views Views) ReaderLimits() (limits []catalog.Limit, err error) {
	add := func(s catalog.Scope) {
		if len(s.Products) > 0 {
			limits = append(limits, slices.Sorted(slices.Values(s.Products)))
		}
	}
	tokens, err := views.Tokens()
	if err != nil {
		return nil, err
	}
	for _, t := range tokens {
		add(t.Scope())
	}
	rules, err := views.JobRules()
	for _, r := range rules {
		add(r.Scope())
	}
	slices.SortFunc(limits, slices.Compare)
	return slices.CompactFunc(limits, slices.Equal), err
}

// readersOf returns the limits of the readers that may lose one of the offers, beginning with no limit. If the cluster can limit
// readers, each product counts as a limit, because its team may get a token tomorrow.
func (n *Needs) readersOf(tx *bolt.Tx, key symid.IndexKey, offers []offer) []catalog.Limit {
	readers := []catalog.Limit{nil}
	if !n.closed || schema.Succession(tx, key) == nil && !slices.ContainsFunc(offers, func(o offer) bool { return o.pkg.product != offers[0].pkg.product }) {
		return readers
	}
	var losing []string
	for _, o := range offers {
		if o.pkg.doomed && !slices.Contains(losing, o.pkg.product) {
			losing, readers = append(losing, o.pkg.product), append(readers, catalog.Limit{o.pkg.product})
		}
	}
	for _, limit := range n.limits {
		if len(limit) > 1 && slices.ContainsFunc(losing, func(product string) bool { return !limit.Excludes(product) }) {
			readers = append(readers, limit)
		}
	}
	return readers
}

// offersFor returns the offers that a reader may get. It gets the first one now, and the first one that stays after the deletion.
// offers has the order of better.
func (n *Needs) offersFor(tx *bolt.Tx, key symid.IndexKey, reader catalog.Limit, offers []offer) []offer {
	now := newChoice(scopedTx{tx, catalog.Scope{Products: reader}}, key)
	if reader == nil && now.succession == nil {
		return offers
	}
	offers = slices.DeleteFunc(slices.Clone(offers), func(o offer) bool { return reader.Excludes(o.pkg.product) })
	if now.succession == nil || len(offers) == 0 {
		return offers
	}
	if !n.certain { // if one doomed package stays, its product still owns the id
		now.ownerOf(string(offers[0].name))
	}
	later := *now
	later.gone = n.doomed
	served := now.files(nearRanks)
	if len(served) == 0 {
		return nil
	}
	offers = slices.DeleteFunc(offers, func(o offer) bool {
		if o.pkg.doomed {
			return now.withholds(o.candidate())
		}
		return later.withholds(o.candidate())
	})
	if next := later.files(nearRanks); len(next) > 0 {
		moveToFront(offers[max(0, slices.IndexFunc(offers, func(o offer) bool { return !o.pkg.doomed })):], next[0])
	}
	moveToFront(offers, served[0])
	return offers
}

func moveToFront(offers []offer, c catalog.Candidate) {
	if i := slices.IndexFunc(offers, func(o offer) bool { return o.pkg.id == c.Package && int(o.no) == c.File }); i > 0 {
		o := offers[i]
		copy(offers[1:], offers[:i])
		offers[0] = o
	}
}
