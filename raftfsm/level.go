package raftfsm

import (
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// Running code knows two feature levels. What a level adds may be written once every member understands it, see RaiseFeature.
const (
	// PreviousFeature is the level of the previous release. A cluster stays there until an operator raises it.
	PreviousFeature = 20
	// MaxFeature is the highest level that this build understands. FORMAT.md lists what it adds.
	MaxFeature = 21
)

// Raised reports whether the cluster uses the current feature level.
func (f *FSM) Raised() bool { return f.FeatureLevel() >= MaxFeature }

func (s *state) raised() bool { return s.head.Feature >= MaxFeature }

// IsLegacy reports whether the catalog is below PreviousFeature. It must be raised before any work, and so must a new catalog.
func (f *FSM) IsLegacy() bool { return f.FeatureLevel() < PreviousFeature }

// CheckAppend returns an error unless a leader whose catalog is at a feature level may append a command to the log. Below
// PreviousFeature, it allows only the commands that lead to the raise, and the error wraps catalog.ErrUnavailable. At that level, it
// refuses what the previous release cannot decode, and the error wraps catalog.ErrConflict.
func CheckAppend(c Command, level int) error {
	if level < PreviousFeature && !precedesRaise(c) {
		return errmsg.New(catalog.ErrUnavailable, remedy.Say("try again shortly"),
			"the cluster is starting, and has yet to raise its catalog from feature level %d", level)
	}
	return checkRaised(c, level)
}

// checkRaised refuses a command that needs MaxFeature at a lower level.
func checkRaised(c Command, level int) error {
	if fields, ok := c.(withNewFields); ok && level < MaxFeature && fields.needsRaise() {
		return NotRaised(level)
	}
	return nil
}

// NotRaised returns the error for a feature that is not available at a level below MaxFeature. It wraps catalog.ErrConflict.
func NotRaised(level int) error {
	return errmsg.New(catalog.ErrConflict, remedy.Say("upgrade every member, then run `symkeep cluster feature raise`"),
		"this requires feature level %d, but the cluster uses %d", MaxFeature, level)
}

// precedesRaise reports whether a command founds a cluster, or keeps one running until its raise. Every level can apply these.
func precedesRaise(c Command) bool {
	switch c := c.(type) {
	case CreateCluster, Tick, CheckContents, RaiseFeature:
		return true
	case PutMember:
		return !c.Member.Share // older releases cannot decode the field
	}
	return false
}

func (c CreateCluster) needsRaise() bool { return hasExclusions(c.Settings) }

func (c PutSettings) needsRaise() bool { return hasExclusions(c.Settings) }

func hasExclusions(s catalog.Settings) bool {
	isNarrowed := func(f catalog.FormerPinTag) bool { return len(f.Excluded) > 0 }
	return len(s.ExcludedTags) > 0 || slices.ContainsFunc(s.FormerPinTags, isNarrowed)
}

// withNewFields is a command that is new in MaxFeature, or has fields that are.
type withNewFields interface {
	// needsRaise reports whether the command uses anything that the previous level lacks.
	needsRaise() bool
}
