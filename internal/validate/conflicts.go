package validate

import (
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// checkConflicts is GEN-DUP, GEN-CASE, GEN-SAME-ID and GEN-CONFLICT: two files have
// one key. The same bytes are stored once. If the ranks differ, the file with the higher
// rank is served. Different bytes of the same rank are an error, unless both files come from one
// link or may share the key (catalog.MayShareKey): then the later file gets a lower rank. It gets a
// higher rank if it is a PDB that has only gained a source index, or the published form of a stored assembly.
func checkConflicts(p *pkg) error {
	seen := map[symid.IndexKey]*answers{}
	type pair struct {
		earlier, later *subject
		shared         bool
	}
	told := map[pair]precedence{}
	for _, s := range p.byPrecedence() {
		if s.ignored || s.Source != "" { // copies of a source file are no mistake
			continue
		}
		for i := range s.Keys {
			k := &s.Keys[i]
			if k.Rank == RankShared {
				continue
			}
			a := seen[k.Key.Index()]
			if a == nil {
				// Most keys have one file: its bytes need not be read.
				seen[k.Key.Index()] = &answers{first: s, rank: k.Rank}
				continue
			}
			digest, err := a.digestOf(p, s)
			if err != nil {
				return err
			}
			switch earlier := a.rival(digest, k.Rank); {
			case earlier == nil:
				first := len(s.found)
				s.warnOtherProgram(a.first, k.Rank > a.rank)
				s.linkToStored(first, a.first)
			case a.lowered[earlier] && earlier.SHA256 != digest: // of a higher quality, and there by giving way
				k.Rank = a.free(digest, k.Rank)
				a.lowered[s] = true
			default:
				at := pair{earlier, s, mayShare(earlier, s, k.Key)}
				if _, known := told[at]; !known {
					first := len(s.found)
					if told[at], err = p.compareAnswers(earlier, s, k.Key); err != nil {
						return err
					}
					s.linkToStored(first, earlier)
				}
				if above := a.byRank[k.Rank+RankIndexed]; told[at] == laterFirst && (above == nil || above.SHA256 == digest) {
					k.Rank += RankIndexed
				} else if told[at] != conflicting {
					k.Rank = a.free(digest, k.Rank)
					a.lowered[s] = true
				}
			}
			a.add(s, digest, k.Rank)
		}
	}
	return nil
}

// linkToStored links the findings from a position on to the package of the file that they mention, if that is a stored file.
func (s *subject) linkToStored(first int, other *subject) {
	for i := first; i < len(s.found) && other.Package != ""; i++ {
		s.found[i].Finding = s.found[i].LinkedTo(other.Package)
	}
}

// byPrecedence returns the files in the order in which they claim keys. Published assemblies come before the compiler's output, and
// build system files lose every conflict.
func (p *pkg) byPrecedence() []*subject {
	var stored, published, publishedDependencies, product, buildSystem []*subject
	for _, s := range p.subjects {
		switch {
		case s.Stored:
			stored = append(stored, s)
		case s.assembly().Published && !s.BuildSystem:
			published = append(published, s)
		case s.assembly().Published && s.isBundledDependency():
			publishedDependencies = append(publishedDependencies, s)
		case s.BuildSystem:
			buildSystem = append(buildSystem, s)
		default:
			product = append(product, s)
		}
	}
	return slices.Concat(stored, published, publishedDependencies, product, buildSystem)
}

// A precedence says which of two files with the same key and rank is served.
type precedence int

const (
	conflicting precedence = iota
	earlierFirst
	laterFirst
)

// compareAnswers reports what it means that s answers the key of an earlier file.
func (p *pkg) compareAnswers(earlier, s *subject, k symid.Key) (precedence, error) {
	if earlier.SHA256 == s.SHA256 {
		p.addDuplicate(earlier, s)
		return earlierFirst, nil
	}
	if of := oneLink[s.Kind]; of != nil && earlier.Kind == s.Kind {
		linked, err := p.compare(earlier, s, "one link", of)
		if err != nil {
			return conflicting, err
		}
		if linked {
			return earlierFirst, p.addOtherForm(earlier, s)
		}
	}
	if unstamped(k) {
		s.add("PE-TS0", 0, "%s also has timestamp 0 and the same size, so debuggers will download that file instead of this one", earlier.Path)
		return earlierFirst, nil
	}
	if mayShare(earlier, s, k) {
		return s.compareSameID(earlier), nil
	}
	if s.Kind == catalog.KindPDB && earlier.Kind == s.Kind {
		gained, err := p.compare(earlier, s, "gained index", gainedIndex)
		if err != nil {
			return conflicting, err
		}
		if gained {
			s.addIndexed(earlier)
			return laterFirst, nil
		}
	}
	s.add("GEN-CONFLICT", 0, "key %s has different content in %s (%d bytes, sha256 %s; this file: %d bytes, sha256 %s)",
		keyPath(k), earlier.Path, earlier.size, earlier.SHA256, s.size, s.SHA256)
	return conflicting, nil
}

// addIndexed reports that s is an earlier PDB with a source index. That is no mistake if the earlier PDB is in another package.
func (s *subject) addIndexed(earlier *subject) {
	severity := catalog.Warning
	if earlier.Stored {
		severity = catalog.Info
	}
	s.addAs(severity, "GEN-DUP", 0, "is a source-indexed copy of %s, and replaces it", earlier.Path)
}

// warnOtherProgram is GEN-SAME-ID for two ELF images of different rank, which are usually one program
// before and after strip. If their code has another size or address, they are two programs, and
// debuggers get the richer file for both.
func (s *subject) warnOtherProgram(earlier *subject, richer bool) {
	f, ok := earlier.facts.(*elfFacts)
	g, also := s.facts.(*elfFacts)
	if !ok || !also || !f.exe || !g.exe || f.text == nil || g.text == nil || *f.text == *g.text || s.hasFound("GEN-SAME-ID") {
		return
	}
	served := earlier
	if richer {
		served = s
	}
	s.add("GEN-SAME-ID", 0, "%s is a different binary with the same ID, so debuggers will download %s for both", earlier.Path, served.Path)
}

// addOtherForm reports that s comes from the same link as an earlier file. The signed one of two
// images should be the one that is served.
func (p *pkg) addOtherForm(earlier, s *subject) error {
	otherLines, err := p.hasOtherLines(earlier, s)
	if err != nil {
		return err
	}
	if otherLines {
		s.add(CodeOtherLines, 0, "has the same ID as %s but different line numbers, and debuggers will download that file", earlier.Path)
		return nil
	}
	hint := ""
	if s.Kind == catalog.KindPE && !earlier.Stored {
		alike, err := p.compare(earlier, s, "signed alike", signedAlike)
		if err != nil {
			return err
		}
		if !alike {
			hint = "; one of them is signed, so push only the signed file"
		}
	}
	severity := catalog.Warning
	isUnixBinary := (s.Kind == catalog.KindELF || s.Kind == catalog.KindMachO) && len(s.programs) > 0
	if isUnixBinary && !earlier.Stored { // installing or packaging a binary rewrites its library search path
		severity = p.harmlessDuplicate()
	}
	s.addAs(severity, "GEN-DUP", 0, "is a variant of %s from the same linker run%s", earlier.Path, hint)
	return nil
}

// ExcuseStoredVariant makes a GEN-DUP about a binary and its variant in another package informational. The user cannot avoid that:
// unchanged libraries are signed again, and a launcher gets the name and version of each new application.
func ExcuseStoredVariant(kind catalog.FileKind, f *catalog.Finding) {
	if isBinary(kind) && f.Code == "GEN-DUP" && f.Severity == catalog.Warning {
		makeInfo(f, catalog.ReasonSameCode)
	}
}

// mayShare is catalog.MayShareKey for two files of the package.
func mayShare(a, b *subject, k symid.Key) bool {
	return catalog.MayShareKey(k, catalog.FileReport{Kind: a.Kind, Quality: a.qualities()}, catalog.FileReport{Kind: b.Kind, Quality: b.qualities()})
}

// unstamped reports whether a key is that of a PE image with the timestamp 0: builds share it.
func unstamped(k symid.Key) bool {
	return k.Kind == symid.KindPE && strings.HasPrefix(k.ID, "\x00\x00\x00\x00")
}

// MayGiveWay reports whether a file may be good beside another one that answers its keys at the
// same rank with other bytes: Package tells then.
func MayGiveWay(r catalog.FileReport) bool {
	return oneLink[r.Kind] != nil || slices.ContainsFunc(r.Keys, func(k catalog.RankedKey) bool { return unstamped(k.Key) })
}

// answers are the files of one key: the first of each content and of each rank.
type answers struct {
	first    *subject
	rank     int
	byDigest map[catalog.Digest]*subject // nil until there is a second file
	byRank   map[int]*subject
	lowered  map[*subject]bool // those that gave way
}

// digestOf returns the digest of the second or a later file.
func (a *answers) digestOf(p *pkg, s *subject) (catalog.Digest, error) {
	if a.byDigest == nil {
		d, err := p.digest(a.first)
		if err != nil {
			return d, err
		}
		a.byDigest = map[catalog.Digest]*subject{d: a.first}
		a.byRank = map[int]*subject{a.rank: a.first}
		a.lowered = map[*subject]bool{}
	}
	return p.digest(s)
}

// rival returns the file that has the same content or, without one, the same rank.
func (a *answers) rival(d catalog.Digest, rank int) *subject {
	if same := a.byDigest[d]; same != nil {
		return same
	}
	return a.byRank[rank]
}

// free returns the highest rank from rank down that no other content has. All that come
// too late for one share rank 0.
func (a *answers) free(d catalog.Digest, rank int) int {
	for rank > 0 && a.byRank[rank] != nil && a.byRank[rank].SHA256 != d {
		rank--
	}
	return rank
}

func (a *answers) add(s *subject, d catalog.Digest, rank int) {
	if a.byDigest[d] == nil {
		a.byDigest[d] = s
	}
	if a.byRank[rank] == nil {
		a.byRank[rank] = s
	}
}

// addDuplicate says that s holds the bytes of an earlier file.
func (p *pkg) addDuplicate(earlier, s *subject) {
	if s.name != earlier.name && symid.Lower(s.name) == symid.Lower(earlier.name) {
		s.add("GEN-CASE", 0, "the name differs from %s only in case, and the content is the same", earlier.Path)
		return
	}
	s.addAs(p.harmlessDuplicate(), "GEN-DUP", 0, "is identical to %s", earlier.Path)
}

// harmlessDuplicate returns the severity of a GEN-DUP that needs no action unless the policy denies it. An info has no advice.
func (p *pkg) harmlessDuplicate() catalog.Severity {
	if p.denies("GEN-DUP") {
		return catalog.Warning
	}
	return catalog.Info
}

// keyPath shows a key as the path a debugger sends.
func keyPath(k symid.Key) string {
	if paths := k.Paths(); len(paths) > 0 {
		return paths[0]
	}
	return fmt.Sprintf("%x", string(k.Index()))
}
