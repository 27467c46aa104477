package raftfsm

import (
	"slices"
	"time"

	"symkeep/internal/catalog"
)

// ClaimValidation gives a member the right to validate a committed package for
// ClaimTime. The value is the catalog.Claim: its token goes with every later
// command. A package claimed by another is ErrConflict; the claim a node holds
// already is returned to it again.
type ClaimValidation struct {
	Package catalog.PackageID `json:"package"`
	Node    catalog.NodeID    `json:"node"`
}

// RenewClaim extends a claim to ClaimTime from now. The value is the catalog.Claim.
type RenewClaim struct {
	Package catalog.PackageID `json:"package"`
	Token   uint64            `json:"token"`
}

// ReleaseClaim gives a package back: at once to another validator, and without
// counting an attempt unless the validator died on it.
type ReleaseClaim struct {
	Package catalog.PackageID `json:"package"`
	Token   uint64            `json:"token"`
	Died    bool              `json:"died,omitempty"`
	At      time.Time         `json:"at,omitzero"`
}

// AddKeys writes what validation learned about files, hidden until the verdict.
// Reports carry no findings. A report sent twice under one token must be the same.
type AddKeys struct {
	Package catalog.PackageID    `json:"package"`
	Token   uint64               `json:"token"`
	Reports []catalog.FileReport `json:"reports"`
}

// AddFindings writes findings First, First+1 and so on of one file, or of the
// package itself if File is -1. Findings that are there already must be the same.
type AddFindings struct {
	Package  catalog.PackageID `json:"package"`
	Token    uint64            `json:"token"`
	File     int               `json:"file"`
	First    int               `json:"first"`
	Findings []catalog.Finding `json:"findings"`
}

// AddFindingLists is AddFindings for several files, each listed once. Most files have few
// findings, and a large package would fill the log with them.
type AddFindingLists struct {
	Package catalog.PackageID `json:"package"`
	Token   uint64            `json:"token"`
	Lists   []FindingList     `json:"lists"`
}

// A FindingList has the fields of AddFindings.
type FindingList struct {
	File     int               `json:"file"`
	First    int               `json:"first"`
	Findings []catalog.Finding `json:"findings"`
}

// RecordVerdict ends validation. Every file must be reported under the token. Any
// finding of severity error, and any key that a good package serves with other
// bytes of equal rank (GEN-CONFLICT), makes the verdict failed. Findings are
// package-level ones that follow those of AddFindings; a conflict is an error under
// any policy. It is ErrUnavailable, and no verdict, if a package that contradicts this one became
// good after the log index Seen: ranks were chosen without it, and another claim does better.
// The value is a VerdictValue; repeating it under the same token returns the same verdict.
type RecordVerdict struct {
	Package  catalog.PackageID `json:"package"`
	Token    uint64            `json:"token"`
	Files    int               `json:"files"` // reported
	Findings []catalog.Finding `json:"findings,omitempty"`
	At       time.Time         `json:"at"`
	Policy   *catalog.Policy   `json:"policy,omitempty"` // that the findings were weighed by
	Seen     uint64            `json:"seen,omitempty"`   // up to which the validator knew the catalog; 0: any will do
}

// VerdictValue answers RecordVerdict.
type VerdictValue struct {
	Verdict   catalog.Verdict `json:"verdict"`
	Index     uint64          `json:"index"` // log index of the verdict
	Conflicts int             `json:"conflicts,omitempty"`
}

func (c AddFindings) needsRaise() bool { return hasLayouts(c.Findings) }

func (c AddFindingLists) needsRaise() bool {
	return slices.ContainsFunc(c.Lists, func(l FindingList) bool { return hasLayouts(l.Findings) })
}

func (c RecordVerdict) needsRaise() bool { return hasLayouts(c.Findings) }

func hasLayouts(findings []catalog.Finding) bool {
	return slices.ContainsFunc(findings, catalog.Finding.HasLayout)
}
