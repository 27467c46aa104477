package releases

import (
	"path"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/sys/numbering"
)

// An acceptanceIndex holds a product's acceptances in a form that makes it cheap to look up the one for a gap.
type acceptanceIndex struct {
	patterns []acceptedPattern
	single   map[singleGap][]*catalog.Acceptance // stored without a path, as old versions did; they apply by name, on every branch
	files    map[fileKey][]*acceptedFile         // scoped acceptances
	ancestry *ancestry
}

type acceptedPattern struct {
	pattern
	*catalog.Acceptance
}

// A singleGap identifies one kind of gap in one program. The name is the program's stem (no extension) or its family (no extension
// or version number).
type singleGap struct {
	kind           api.GapKind
	platform, name string
}

// acceptedKind treats a deleted program as not pushed, because that is how it is reported once the trash is emptied.
func acceptedKind(kind api.GapKind) api.GapKind {
	if kind == api.GapDeleted {
		return api.GapNotPushed
	}
	return kind
}

// singleGaps returns the two lookup keys for a gap in a file: one by stem and one by family.
func singleGaps(kind api.GapKind, platform, name, version string) [2]singleGap {
	kind = acceptedKind(kind)
	stem := catalog.Stem(name)
	return [2]singleGap{{kind, platform, stem}, {kind, platform, family(stem, version)}}
}

// newAcceptanceIndex sorts acceptances into patterns, scoped acceptances of one file, and older acceptances that apply by name.
func newAcceptanceIndex(all []catalog.Acceptance, versions *ancestry) acceptanceIndex {
	x := acceptanceIndex{single: map[singleGap][]*catalog.Acceptance{}, files: map[fileKey][]*acceptedFile{}, ancestry: versions}
	for i := range all {
		a := &all[i]
		if a.Kind == "" {
			x.patterns = append(x.patterns, acceptedPattern{newPattern(a.Pattern), a})
			continue
		}
		on, name := path.Split(a.Pattern)
		on, _, _ = strings.Cut(on, "/")
		on = currentName(on)
		if a.Scoped() {
			x.addFile(a, on)
			continue
		}
		for _, key := range singleGaps(api.GapKind(a.Kind), on, name, a.Version) {
			x.single[key] = append(x.single[key], a)
			if key.kind == api.GapNoID { // adding a build ID must not fail the check
				key.kind = api.GapNoLines
				x.single[key] = append(x.single[key], a)
			}
		}
	}
	return x
}

func (x acceptanceIndex) isEmpty() bool { return len(x.patterns)+len(x.single)+len(x.files) == 0 }

// acceptanceOf returns the acceptance that covers a file of a gap, or nil.
func (r *report) acceptanceOf(g gap, file string) *catalog.Acceptance {
	if r.accepted.isEmpty() || !g.kind.Acceptable() || file == "" {
		return nil
	}
	a := r.findAcceptance(g, file, func(*catalog.Acceptance) bool { return true })
	if a != nil || g.formerSystem == "" {
		return a
	}
	g.platform.system = g.formerSystem
	return r.findAcceptance(g, file, func(a *catalog.Acceptance) bool { return !a.KnownSystem })
}

func (r *report) findAcceptance(g gap, file string, isUsable func(*catalog.Acceptance) bool) *catalog.Acceptance {
	if a := r.scopedAcceptanceOf(g, file); a != nil && isUsable(a) {
		return a
	}
	for _, key := range singleGaps(g.kind, g.platform.String(), path.Base(file), r.Version) {
		for _, a := range r.accepted.single[key] {
			if isUsable(a) && !r.acceptsOtherProgram(a, g, file) && isSameLoss(a, g, r.Version) {
				return a
			}
		}
	}
	s := newGapFile(g, file)
	for _, p := range r.accepted.patterns {
		if isUsable(p.Acceptance) && p.matches(s, r.names) {
			return p.Acceptance
		}
	}
	return nil
}

// exactPatterns returns the two patterns that refer to exactly this file: PLATFORM/NAME, and PLATFORM/PATH with the path inside
// its archive.
func exactPatterns(on platform, file string) []string {
	_, inside := catalog.SplitArchive(file)
	return []string{path.Join(on.String(), path.Base(file)), path.Join(on.String(), inside)}
}

// markPresent records that the programs are part of the checked version, for acceptsOtherProgram.
func (r *report) markPresent(programs []*program) {
	for _, g := range programs {
		for _, p := range exactPatterns(g.platform, path.Join(path.Dir(g.main.path), g.main.name)) {
			r.present[p] = true
		}
	}
}

// acceptsOtherProgram reports whether an acceptance refers to a different program that also exists in this version. Acceptances
// follow renamed programs, but one for conpty.dll must not cover the conpty.node next to it.
func (r *report) acceptsOtherProgram(a *catalog.Acceptance, g gap, file string) bool {
	return r.present[a.Pattern] && !slices.Contains(exactPatterns(g.platform, path.Join(g.folder, file)), a.Pattern)
}

// isSameLoss reports whether a gap in version is the same loss that an unscoped acceptance was made for. If the program or its
// line information came back and was lost again, it is a new loss and needs a new acceptance.
func isSameLoss(a *catalog.Acceptance, g gap, version string) bool {
	if a.After != "" && a.After != g.after && isUpTo(version, a.After) { // the accepted loss came later
		return false
	}
	if g.after == "" {
		return a.After == "" || g.kind != api.GapNotPushed // a program that was removed must not be shipped
	}
	in, after := numbering.Parse(a.Version), numbering.Parse(g.after)
	if in.Channel != "" && in.Channel != numbering.Parse(version).Channel { // nightly builds often have fewer platforms
		return false
	}
	lostBeforeAcceptance := a.After != "" && after.IsComparable(in) && after.Compare(in) < 0
	return a.After == g.after || lostBeforeAcceptance
}

// isUpTo reports whether version equals last or is known to be lower.
func isUpTo(version, last string) bool {
	v, l := numbering.Parse(version), numbering.Parse(last)
	return version == last || (v.IsComparable(l) && v.Compare(l) < 0)
}
