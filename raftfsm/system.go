package raftfsm

import (
	"slices"

	"symkeep/internal/catalog"
)

// From level 21 on, the catalog tells Android from Linux, and iOS from macOS, and knows which files embed source code. These
// commands may contain such a fact.

func (c AddKeys) needsRaise() bool {
	return slices.ContainsFunc(c.Reports, func(r catalog.FileReport) bool { return r.IsExtended() || hasLayouts(r.Findings) })
}

func (c addCompactKeys) needsRaise() bool { return AddKeys{Reports: c.Reports}.needsRaise() }

func (c RestoreKeys) needsRaise() bool { return AddKeys{Reports: c.Reports}.needsRaise() }

func (c ChangeAcceptances) needsRaise() bool {
	return slices.ContainsFunc(c.Acceptances, func(a catalog.Acceptance) bool { return a.KnownSystem })
}

func (c RecordGaps) needsRaise() bool {
	return slices.ContainsFunc(c.Gaps, func(g catalog.LastingGap) bool { return g.KnownSystem })
}

func (c RecordInventory) needsRaise() bool {
	return slices.ContainsFunc(c.Programs, func(e catalog.InventoryEntry) bool { return e.KnownSystem })
}
