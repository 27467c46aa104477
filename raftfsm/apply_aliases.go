package raftfsm

import (
	"bytes"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// markAlias records the name that a finding about a binary refers to, such as that of its PDB, so that it is as private as the binary's own.
func (s *state) markAlias(r *schema.PackageRow, no int, f catalog.Finding) {
	if s.legacy.lacksAliases || no < 0 || r.Product == catalog.SystemProduct {
		return
	}
	if alias := schema.AliasIn(s.tx, r.ID, no, f); alias != "" {
		s.put(schema.BucketPrivate, schema.AliasKey(alias, r.Product), schema.FileKey(r.ID, no))
	}
}

// scanAliases calls markAlias for at most *left findings that were stored below feature level 20.
func (s *state) scanAliases(left *int) {
	c := table.Open(s.tx, schema.BucketFindings)
	defer c.Close()
	var r *schema.PackageRow
	k, v := c.Seek(s.head.AliasScan)
	for ; k != nil && *left > 0; k, v = c.Next() {
		*left--
		id, no := schema.FileOfFinding(k)
		if r == nil || r.ID != id {
			r, _ = s.row(id)
		}
		if r != nil {
			s.markAlias(r, no, schema.DecodeFinding(v))
		}
	}
	s.head.AliasScan = bytes.Clone(k)
}
