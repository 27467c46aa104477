package raftfsm

import (
	"crypto/sha256"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/raftfsm/schema"
)

// ChangeAcceptances stores or removes acceptances of a product. Acceptance.Key identifies one. The command is rejected with
// ErrConflict if the product would have more than catalog.MaxAcceptances.
type ChangeAcceptances struct {
	Product     string               `json:"product"`
	Acceptances []catalog.Acceptance `json:"acceptances"`
	Withdraw    bool                 `json:"withdraw,omitempty"`
}

func (c ChangeAcceptances) key(a catalog.Acceptance) []byte {
	return schema.ReleaseKey(schema.ReleaseAcceptance, c.Product, a.Key())
}

func (c ChangeAcceptances) apply(s *state) (any, error) {
	if err := catalog.CheckText("product", c.Product, catalog.MaxText); err != nil {
		return nil, err
	}
	changed := map[string]bool{}
	for _, a := range c.Acceptances {
		if err := a.Validate(); err != nil {
			return nil, err
		}
		if exists := s.get(schema.BucketReleases, c.key(a)) != nil; exists == c.Withdraw {
			changed[string(c.key(a))] = true
		}
	}
	row := schema.ProductByName(s.tx.Bucket(schema.BucketReleases), c.Product)
	if c.Withdraw {
		row.Acceptances -= len(changed)
	} else {
		row.Acceptances += len(changed)
	}
	if !c.Withdraw && row.Acceptances > catalog.MaxAcceptances {
		return nil, errmsg.New(catalog.ErrConflict, remedy.Say("withdraw some, and accept whole directories instead"),
			"product %s would have more than %d accepted gaps", c.Product, catalog.MaxAcceptances)
	}
	for _, a := range c.Acceptances {
		if c.Withdraw {
			s.delete(schema.BucketReleases, c.key(a))
		} else {
			s.put(schema.BucketReleases, c.key(a), schema.MustJSON(a))
		}
	}
	row.Accepted = s.index
	s.put(schema.BucketReleases, schema.ReleaseKey(schema.ReleaseProduct, c.Product), schema.MustJSON(row))
	return nil, nil
}

// SetGapAlerts decides whether gaps in a product's builds of the main branch need action.
type SetGapAlerts struct {
	Product string `json:"product"`
	Off     bool   `json:"off,omitempty"`
}

func (c SetGapAlerts) apply(s *state) (any, error) {
	if err := catalog.CheckText("product", c.Product, catalog.MaxText); err != nil {
		return nil, err
	}
	row := schema.ProductByName(s.tx.Bucket(schema.BucketReleases), c.Product)
	row.IgnoresMainGaps = c.Off
	s.put(schema.BucketReleases, schema.ReleaseKey(schema.ReleaseProduct, c.Product), schema.MustJSON(row))
	return nil, nil
}

// RecordGaps replaces the gaps that are recorded for versions so that they outlast deleted packages. It does nothing if the
// product's gaps were recorded at a later log index than Seen.
type RecordGaps struct {
	Product  string               `json:"product"`
	Versions []string             `json:"versions,omitempty"`
	Gaps     []catalog.LastingGap `json:"gaps,omitempty"` // of each of them
	Seen     uint64               `json:"seen"`           // log index up to which the caller knows the verdicts
	Last     bool                 `json:"last,omitempty"` // no other version has changed up to Seen
}

func (c RecordGaps) apply(s *state) (any, error) {
	if err := catalog.CheckText("product", c.Product, catalog.MaxText); err != nil {
		return nil, err
	}
	for _, version := range c.Versions {
		if err := catalog.CheckText("version", version, catalog.MaxText); err != nil {
			return nil, err
		}
	}
	b := s.tx.Bucket(schema.BucketReleases)
	row := schema.ProductByName(b, c.Product)
	if c.Seen < row.Recorded {
		return nil, nil
	}
	digest := sha256.Sum256(schema.MustJSON(c.Gaps))
	for _, version := range c.Versions {
		key := schema.ReleaseKey(schema.ReleaseVersion, c.Product, version)
		if old := b.Get(key); old != nil {
			list := schema.GapListByDigest(b, old)
			list.Versions--
			s.putGapList(old, list)
			s.delete(schema.BucketReleases, key)
		}
		if len(c.Gaps) > 0 {
			s.putGapList(digest[:], schema.GapList{Versions: schema.GapListByDigest(b, digest[:]).Versions + 1, Gaps: c.Gaps})
			s.put(schema.BucketReleases, key, digest[:])
		}
	}
	if c.Last {
		row.Recorded = c.Seen
		s.put(schema.BucketReleases, schema.ReleaseKey(schema.ReleaseProduct, c.Product), schema.MustJSON(row))
	}
	return nil, nil
}

// putGapList stores list under its digest, or deletes it if no version refers to it anymore.
func (s *state) putGapList(digest []byte, list schema.GapList) {
	key := schema.ReleaseKey(schema.ReleaseList, string(digest))
	if list.Versions == 0 {
		s.delete(schema.BucketReleases, key)
	} else {
		s.put(schema.BucketReleases, key, schema.MustJSON(list))
	}
}
