package releases

import (
	"cmp"
	"path"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// A scoped acceptance covers one file. In a later version, that file may have moved or have another version number in its name,
// so the acceptance is assigned to the most similar file, and to no other.

// A fileKey describes a file at one level of detail. Level 0 is the exact path.
type fileKey struct {
	level          int
	platform, text string
}

// keysWithDirectory is the number of fileKeys that tell files with the same name apart.
const keysWithDirectory = 4

// fileKeys returns the keys by which a file can be recognized in another version, from the most specific (its exact path) to the
// least (its name without extension or version number).
func fileKeys(platform, file, version string) []fileKey {
	name := symid.Fold(path.Base(file))
	stem := catalog.Stem(name)
	base := family(stem, version)
	_, inArchive := catalog.SplitArchive(file)
	outer, inner := unversionedDir(file, version), unversionedDir(inArchive, version)
	if base == "" { // the name is a build ID, and so is part of its directory
		outer, inner = "", ""
	}
	ext := strings.TrimRight(strings.TrimPrefix(name, stem), ".0123456789")
	var keys []fileKey
	for level, text := range []string{file, outer + name, inner + name, inner + base + ext, name, stem, base} {
		keys = append(keys, fileKey{level, platform, text})
	}
	return keys
}

// unversionedDir returns the directory of file in lower case, with version numbers removed from each element and a trailing slash.
func unversionedDir(file, version string) string {
	var dir strings.Builder
	for element := range strings.SplitSeq(symid.Fold(path.Dir(file)), "/") {
		dir.WriteString(family(element, version) + "/")
	}
	return dir.String()
}

// An acceptedFile is a scoped acceptance with the keys of its file.
type acceptedFile struct {
	*catalog.Acceptance
	keys []fileKey
}

// A gapKey is one kind of gap of the files with a key.
type gapKey struct {
	fileKey
	kind api.GapKind
}

// addFile indexes a scoped acceptance under every key of its file.
func (x *acceptanceIndex) addFile(a *catalog.Acceptance, platform string) {
	kind := acceptedKind(api.GapKind(a.Kind))
	f := &acceptedFile{a, fileKeys(platform, a.Path, versionOfPath(kind, a.Version, a.After))}
	for _, key := range f.keys {
		x.files[key] = append(x.files[key], f)
	}
}

// versionOfPath returns the version that the path of a gap comes from. A missing program has the path of an earlier version.
func versionOfPath(kind api.GapKind, version, after string) string {
	if kind == api.GapNotPushed {
		return cmp.Or(after, version)
	}
	return version
}

// covers reports whether the acceptance applies to this kind of gap.
func (f *acceptedFile) covers(kind api.GapKind) bool {
	accepted := acceptedKind(api.GapKind(f.Kind))
	gainedBuildID := accepted == api.GapNoID && kind == api.GapNoLines
	return accepted == kind || gainedBuildID // adding a build ID must not fail the check
}

// A gapQuery is everything about a gap that decides which acceptances may cover it.
type gapQuery struct {
	gapKey
	after string
}

// An assignment distributes scoped acceptances among one set of files: the pushed, the shipped or the expected ones.
type assignment struct {
	programs []*program
	present  map[fileKey]bool // keys of programs; filled on first use
	taken    map[gapKey]bool  // exact keys of the accepted files that are assigned
	tried    map[gapQuery]int // how many candidates are used up, which keeps the work linear
}

// beginAssignment resets the assignment of scoped acceptances. programs are the files whose gaps will be reported next.
func (r *report) beginAssignment(programs []*program) {
	r.assignment = assignment{programs: programs, taken: map[gapKey]bool{}, tried: map[gapQuery]int{}}
}

// scopedAcceptanceOf returns the scoped acceptance that covers a file of a gap, or nil. Repeated calls return the same result.
func (r *report) scopedAcceptanceOf(g gap, file string) *catalog.Acceptance {
	if len(r.accepted.files) == 0 {
		return nil
	}
	kind := acceptedKind(g.kind)
	keys := fileKeys(g.platform.String(), path.Join(g.folder, file), versionOfPath(kind, r.Version, g.after))
	exact := gapQuery{gapKey{keys[0], kind}, g.after}
	a, decided := r.assigned[exact]
	if !decided {
		a = r.assign(g, keys)
		r.assigned[exact] = a
	}
	return a
}

// assign finds the scoped acceptance that best matches the file with the given keys and marks it as taken, or returns nil. An
// inexact match counts only if the acceptance is still free and no other file matches it more closely.
func (r *report) assign(g gap, keys []fileKey) *catalog.Acceptance {
	x, kind := &r.assignment, acceptedKind(g.kind)
	for level, key := range keys {
		query := gapQuery{gapKey{key, kind}, g.after}
		for _, f := range r.accepted.files[key][x.tried[query]:] {
			x.tried[query]++
			if !f.covers(kind) || !r.accepted.ancestry.applies(f.Acceptance, g, r.Version) {
				continue
			}
			exact := gapKey{f.keys[0], kind}
			isBestMatch := level == 0 || (!x.taken[exact] && !x.hasAny(f.keys[:level]))
			if isBestMatch {
				x.taken[exact] = true
				return f.Acceptance
			}
		}
	}
	return nil
}

// acceptedOnlyInBaseline is called for a gap that is not accepted in this version. It returns the acceptance that covered the same
// loss in a baseline, such as a partial hotfix, so that the report can explain why it no longer applies. It returns nil if there
// is none.
func (r *report) acceptedOnlyInBaseline(g gap, file string) *catalog.Acceptance {
	exact := fileKey{0, g.platform.String(), path.Join(g.folder, file)}
	for _, f := range r.accepted.files[exact] {
		for _, baseline := range r.Compared {
			if f.covers(acceptedKind(g.kind)) && r.accepted.ancestry.applies(f.Acceptance, g, baseline) && f.After != "" {
				return f.Acceptance
			}
		}
	}
	return nil
}

// endedAcceptance is called for a gap that is not accepted. It returns the acceptance that would cover the gap if it had not been
// fixed in the meantime, or nil.
func (r *report) endedAcceptance(g gap, file string) *catalog.Acceptance {
	if len(r.accepted.files) == 0 || g.after == "" {
		return nil
	}
	kind := acceptedKind(g.kind)
	keys := fileKeys(g.platform.String(), path.Join(g.folder, file), versionOfPath(kind, r.Version, g.after))
	for _, key := range keys[:keysWithDirectory] {
		for _, f := range r.accepted.files[key] {
			if f.covers(kind) && r.accepted.ancestry.wasFixedSince(f.Acceptance, g) {
				return f.Acceptance
			}
		}
	}
	return nil
}

// hasAny reports whether any program has one of the keys, whether or not it has a gap.
func (x *assignment) hasAny(keys []fileKey) bool {
	if x.present == nil {
		x.present = map[fileKey]bool{}
		for _, g := range x.programs {
			file := path.Join(path.Dir(g.main.path), g.main.name)
			for _, key := range fileKeys(g.String(), file, g.main.from.Version) {
				x.present[key] = true
				if g.formerSystem != "" {
					key.platform = g.formerName()
					x.present[key] = true
				}
			}
		}
	}
	for _, key := range keys {
		if x.present[key] {
			return true
		}
	}
	return false
}
