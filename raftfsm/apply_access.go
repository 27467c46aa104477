package raftfsm

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/raftfsm/schema"
)

func (c PutToken) apply(s *state) (any, error) {
	if err := c.Token.Validate(); err != nil {
		return nil, err
	}
	if err := c.checkPersonal(s); err != nil {
		return nil, err
	}
	row := schema.MustJSON(c.Token)
	switch old := s.get(schema.BucketTokens, c.Token.Hash[:]); {
	case old != nil && !bytes.Equal(old, row):
		return nil, errmsg.Errorf(catalog.ErrConflict, "token %s already exists with different permissions", c.Token.ID())
	case old != nil:
		return nil, nil
	case s.head.Tokens >= MaxTokens:
		return nil, errmsg.New(catalog.ErrConflict, remedy.Say("revoke unused tokens first"),
			"the limit of %d tokens has been reached", s.head.Tokens)
	}
	s.head.Tokens++
	s.put(schema.BucketTokens, c.Token.Hash[:], row)
	return nil, nil
}

func (c RevokeTokens) apply(s *state) (any, error) {
	for _, hash := range c.Hashes {
		v := s.get(schema.BucketTokens, hash[:])
		if v == nil {
			continue
		}
		if c.KeepLabels {
			t := schema.DecodeToken(v)
			s.put(schema.BucketRevoked, hash[:], schema.MustJSON(schema.RevokedRow{Label: t.Label, Index: s.index, Session: t.IsSession()}))
			s.backUpSoon()
		}
		s.head.Tokens--
		s.delete(schema.BucketTokens, hash[:])
	}
	if c.KeepLabels && len(c.Hashes) > 0 {
		s.trimRevoked()
	}
	return nil, nil
}

// maxRevoked bounds the revoked tokens whose labels the catalog remembers.
const maxRevoked = 5000

// trimRevoked forgets a tenth of the revoked tokens if there are too many. It begins with the sessions, because every logout adds
// one, and otherwise with the oldest.
func (s *state) trimRevoked() {
	b := s.tx.Bucket(schema.BucketRevoked)
	if schema.CountPrefix(b, nil) <= maxRevoked {
		return
	}
	type entry struct {
		key []byte
		schema.RevokedRow
	}
	var sessions, others []entry
	c := b.Cursor()
	for k, v := c.First(); k != nil; k, v = c.Next() {
		if e := (entry{bytes.Clone(k), schema.DecodeRevoked(v)}); e.Session {
			sessions = append(sessions, e)
		} else {
			others = append(others, e)
		}
	}
	byAge := func(a, b entry) int { return cmp.Compare(a.Index, b.Index) }
	slices.SortStableFunc(sessions, byAge)
	slices.SortStableFunc(others, byAge)
	all := slices.Concat(sessions, others)
	for _, e := range all[:len(all)-maxRevoked*9/10] {
		s.delete(schema.BucketRevoked, e.key)
	}
}

func (c UpdateTokenOwner) apply(s *state) (any, error) {
	v := s.get(schema.BucketTokens, c.Hash[:])
	if v == nil {
		return nil, nil
	}
	t := schema.DecodeToken(v)
	if t.Owner == nil || t.Owner.ID != c.Owner.ID {
		return nil, errmsg.Errorf(catalog.ErrConflict, "token %s belongs to someone else", t.ID())
	}
	t.Owner = &c.Owner
	if err := t.Validate(); err != nil {
		return nil, err
	}
	if t.Personal {
		if err := s.checkPersonalRules(t); err != nil {
			return nil, err
		}
	}
	s.put(schema.BucketTokens, c.Hash[:], schema.MustJSON(t))
	return nil, nil
}

func (c MarkTokensUsed) apply(s *state) (any, error) {
	hashes := slices.SortedFunc(maps.Keys(c.Used), func(a, b catalog.Digest) int { return bytes.Compare(a[:], b[:]) })
	for _, hash := range hashes {
		v := s.get(schema.BucketTokens, hash[:])
		if v == nil {
			continue
		}
		if t := schema.DecodeToken(v); c.Used[hash].After(t.Used) {
			t.Used = c.Used[hash]
			s.put(schema.BucketTokens, hash[:], schema.MustJSON(t))
		}
	}
	return nil, nil
}

func (c PutJobRule) validate() error {
	if c.ID == "" || len(c.ID) > 32 {
		return errmsg.Errorf(catalog.ErrInvalid, "CI job rule: the ID is %d bytes long, expected 1 to 32", len(c.ID))
	}
	return c.Rule.Validate()
}

func (c PutJobRule) apply(s *state) (any, error) {
	if err := c.validate(); err != nil {
		return nil, err
	}
	if s.get(schema.BucketJobRules, []byte(c.ID)) == nil && schema.CountPrefix(s.tx.Bucket(schema.BucketJobRules), nil) >= catalog.MaxJobRules {
		return nil, errmsg.New(catalog.ErrConflict, remedy.Say("remove one first"),
			"the limit of %d CI job rules has been reached", catalog.MaxJobRules)
	}
	s.put(schema.BucketJobRules, []byte(c.ID), schema.MustJSON(c.Rule))
	return nil, s.revokePersonalTokens(map[string]catalog.JobRule{c.ID: c.Rule})
}

func (c RemoveJobRule) apply(s *state) (any, error) {
	if s.get(schema.BucketJobRules, []byte(c.ID)) == nil {
		return nil, errmsg.Errorf(catalog.ErrNotFound, "there is no CI job rule with the ID %.64q", c.ID)
	}
	s.delete(schema.BucketJobRules, []byte(c.ID))
	s.backUpSoon()
	return nil, s.revokePersonalTokens(map[string]catalog.JobRule{c.ID: {}})
}

// checkPersonal keeps a new personal token from outliving a revocation that it races with.
func (c PutToken) checkPersonal(s *state) error {
	if !c.Token.Personal {
		return nil
	}
	if s.get(schema.BucketTokens, c.Session[:]) == nil {
		return errmsg.Errorf(catalog.ErrConflict, "your login was revoked")
	}
	return s.checkPersonalRules(c.Token)
}

// checkPersonalRules returns an error unless all trust rules of a personal token allow it.
func (s *state) checkPersonalRules(t catalog.Token) error {
	for _, id := range t.Owner.Rules {
		row := s.get(schema.BucketJobRules, []byte(id))
		if row == nil || !schema.DecodeJobRule(row).AllowsPersonal(t) {
			return errmsg.Errorf(catalog.ErrConflict, "trust rule %s no longer allows this token", id)
		}
	}
	return nil
}

// revocation returns the command that revokes tokens at the catalog's feature level.
func (s *state) revocation(hashes []catalog.Digest) RevokeTokens {
	return RevokeTokens{Hashes: hashes, KeepLabels: !s.legacy.lacksRevokedLabels}
}

// revokePersonalTokens revokes the personal tokens that depend on a changed rule, unless it still allows them.
func (s *state) revokePersonalTokens(changed map[string]catalog.JobRule) error {
	revoke := s.revocation(nil)
	c := s.tx.Bucket(schema.BucketTokens).Cursor()
	for k, v := c.First(); k != nil; k, v = c.Next() {
		if t := schema.DecodeToken(v); t.RevokedBy(changed) {
			revoke.Hashes = append(revoke.Hashes, t.Hash)
		}
	}
	_, err := revoke.apply(s)
	return err
}
