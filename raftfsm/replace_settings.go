package raftfsm

import (
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/raftfsm/schema"
)

// ReplaceSettings changes settings, trust rules, upstreams and the bucket in one step, so that no mixture of the old and the new ones
// ever takes effect. If any part is refused, nothing changes. It needs feature level 20.
type ReplaceSettings struct {
	Settings ChangeSettings `json:"settings,omitzero"`

	RemoveRules []string     `json:"remove_rules,omitempty"` // IDs of trust rules; those that do not exist are skipped
	PutRules    []PutJobRule `json:"put_rules,omitempty"`

	// Upstreams has the names of all upstreams, in their new order. Those that PutUpstreams lacks keep their settings.
	Upstreams    *[]string          `json:"upstreams,omitempty"`
	PutUpstreams []catalog.Upstream `json:"put_upstreams,omitempty"`

	PublicNames *ChangePublicNames `json:"public_names,omitempty"`
	Bucket      *SetBucket         `json:"bucket,omitempty"`
}

func (c ReplaceSettings) needsRaise() bool { return c.Settings.needsRaise() }

func (c ReplaceSettings) apply(s *state) (any, error) {
	settings, err := c.Settings.appliedTo(s.head.Clone().Settings)
	if err != nil {
		return nil, err
	}
	upstreams, err := c.upstreamsAfter(s.head.Upstreams)
	if err != nil {
		return nil, err
	}
	if err := c.checkRules(s); err != nil {
		return nil, err
	}
	if c.PublicNames != nil {
		if err := c.PublicNames.check(s); err != nil {
			return nil, err
		}
	}
	if c.Bucket != nil { // the last part that can be refused, and the first that writes
		if _, err := c.Bucket.apply(s); err != nil {
			return nil, err
		}
	}
	if c.Settings != (ChangeSettings{}) {
		s.putSettings(settings)
	}
	if c.Upstreams != nil {
		s.putUpstreams(upstreams)
	}
	if c.PublicNames != nil {
		c.PublicNames.write(s)
	}
	return nil, c.putRules(s)
}

func (c ReplaceSettings) upstreamsAfter(old []catalog.Upstream) ([]catalog.Upstream, error) {
	if c.Upstreams == nil {
		return old, nil
	}
	names := *c.Upstreams
	if len(names) > catalog.MaxUpstreams {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "found %d upstreams; the limit is %d", len(names), catalog.MaxUpstreams)
	}
	known := slices.Concat(c.PutUpstreams, old)
	next := []catalog.Upstream{}
	for i, name := range names {
		at := slices.IndexFunc(known, func(u catalog.Upstream) bool { return u.Name == name })
		if at < 0 || slices.Contains(names[:i], name) {
			return nil, errmsg.Errorf(catalog.ErrInvalid, "upstream %.64q is unknown, or is listed twice", name)
		}
		next = append(next, known[at])
	}
	for _, u := range c.PutUpstreams {
		if err := u.Validate(); err != nil {
			return nil, err
		}
	}
	return next, nil
}

func (c ReplaceSettings) checkRules(s *state) error {
	ids := map[string]bool{}
	rules := s.tx.Bucket(schema.BucketJobRules).Cursor()
	for id, _ := rules.First(); id != nil; id, _ = rules.Next() {
		ids[string(id)] = true
	}
	for _, id := range c.RemoveRules {
		delete(ids, id)
	}
	for _, put := range c.PutRules {
		if err := put.validate(); err != nil {
			return err
		}
		ids[put.ID] = true
	}
	if len(ids) > catalog.MaxJobRules {
		return errmsg.Errorf(catalog.ErrInvalid, "found %d trust rules; the limit is %d", len(ids), catalog.MaxJobRules)
	}
	return nil
}

func (c ReplaceSettings) putRules(s *state) error {
	changed := c.ChangedRules()
	if len(changed) == 0 {
		return nil
	}
	for _, id := range c.RemoveRules {
		if s.get(schema.BucketJobRules, []byte(id)) != nil {
			s.delete(schema.BucketJobRules, []byte(id))
			s.backUpSoon()
		}
	}
	for _, put := range c.PutRules {
		s.put(schema.BucketJobRules, []byte(put.ID), schema.MustJSON(put.Rule))
	}
	return s.revokePersonalTokens(changed)
}

// ChangedRules returns the argument for catalog.Token.RevokedBy.
func (c ReplaceSettings) ChangedRules() map[string]catalog.JobRule {
	changed := map[string]catalog.JobRule{}
	for _, id := range c.RemoveRules {
		changed[id] = catalog.JobRule{}
	}
	for _, put := range c.PutRules {
		changed[put.ID] = put.Rule
	}
	return changed
}
