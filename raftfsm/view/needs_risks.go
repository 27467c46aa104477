package view

import (
	"bytes"
	"cmp"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// addRisks records what debuggers would no longer get for one key.
func (t *tracer) addRisks(tx *bolt.Tx, key symid.Key, offers []offer) {
	offers = slices.DeleteFunc(offers, func(o offer) bool { return !o.pkg.isOffering() })
	if !slices.ContainsFunc(offers, func(o offer) bool { return o.pkg.doomed }) {
		return
	}
	discountBrokenLinks(tx, offers)
	slices.SortFunc(offers, func(a, b offer) int { // the order of better
		return cmp.Or(cmp.Compare(b.rank, a.rank), cmp.Compare(a.pkg.verdict, b.pkg.verdict))
	})
	for _, reader := range t.readersOf(tx, key.Index(), offers) {
		if readable := t.offersFor(tx, key.Index(), reader, offers); len(readable) > 0 {
			t.loadSourcesFor(tx, readable)
			t.addRisksOf(tx, reader, key, readable)
			t.addRiskOfRegularBuild(tx, reader, key, readable)
		}
	}
}

// addRiskOfRegularBuild keeps a pull request's file from replacing the different one that lookups prefer to it. To avoid
// reading versions, it assumes that catalog.PushedFile.ReplacesPullRequest holds within a product, which can only keep more.
func (t *tracer) addRiskOfRegularBuild(tx *bolt.Tx, reader catalog.Limit, key symid.Key, offers []offer) {
	best := offers[0]
	keptByOldVersions := t.mode == TraceCandidates && best.pkg.doomed && t.views.PredatesPins(best.pkg.verdict)
	if !best.pkg.pullRequest || keptByOldVersions {
		return
	}
	regular := slices.DeleteFunc(slices.Clone(offers), func(o offer) bool { return o.pkg.pullRequest })
	if len(regular) == 0 || regular[0].pkg.product != best.pkg.product || bytes.Equal(regular[0].digest, best.digest) {
		return
	}
	t.addRisk(tx, reader, key, fileProviders(regular, regular[0].quality&^hasSources), false)
}

// discountBrokenLinks removes the debug information from the qualities of served files whose dwz file is missing.
func discountBrokenLinks(tx *bolt.Tx, offers []offer) {
	c := table.Open(tx, schema.BucketFindings)
	defer c.Close()
	for i, o := range offers {
		if o.pkg.hidden { // its dwz file may be in the trash too
			continue
		}
		prefix := schema.FindingPrefix(o.pkg.id, o.pkg.token, int(o.no))
		for k, v := c.SeekWithin(prefix, prefix); bytes.HasPrefix(k, prefix); k, v = c.NextWithin(prefix) {
			if bytes.HasPrefix(v, altLinkRow) && !isLinkServed(tx, schema.DecodeFinding(v)) {
				offers[i].quality &^= hasLines | hasTypes
			}
		}
	}
}

// addRisksOf is addRisks for one reader, with the offers that it may get.
func (t *tracer) addRisksOf(tx *bolt.Tx, reader catalog.Limit, key symid.Key, offers []offer) {
	wanted := offers[0].quality // with hasSources, the file itself may contain sources or their URLs
	if offers[0].pkg.sources != nil {
		wanted &^= hasSources
	}
	if key.Kind == symid.KindBuildID && key.Artifact == symid.Executable && wanted&hasLines != 0 {
		t.addRisk(tx, reader, key, fileProviders(offers, 0), false) // the debug information of this program has its own key
		return
	}
	t.addRisk(tx, reader, key, fileProviders(offers, wanted), false)
	for _, providers := range sourceProviders(offers) {
		t.addRisk(tx, reader, key, providers, true)
	}
}

// fileProviders returns the doomed offers with the wanted qualities, unless the offer that debuggers would get instead has them.
func fileProviders(offers []offer, wanted qualities) (providers []offer) {
	for _, o := range offers {
		enough := o.quality&wanted == wanted
		switch {
		case o.pkg.doomed && enough:
			providers = append(providers, o)
		case o.pkg.doomed:
		case enough:
			return nil
		default:
			return providers
		}
	}
	return providers
}

// addRisk records that a reader gets a file, or its sources, only from the providers. It does nothing if there are none.
func (t *tracer) addRisk(tx *bolt.Tx, reader catalog.Limit, key symid.Key, providers []offer, sources bool) {
	if len(providers) == 0 {
		return
	}
	best := providers[0]
	r := &risk{name: string(best.name), sources: sources, reader: reader, modules: best.appendModules(nil, key)}
	for _, o := range providers {
		r.providers = append(r.providers, o.pkg)
	}
	t.risks = append(t.risks, r)
	for _, m := range r.modules {
		t.atRisk[m] = append(t.atRisk[m], r)
	}
	t.addRelated(tx, key, best)
}
