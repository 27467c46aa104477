package validate

import (
	"cmp"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/pdb"
	"symkeep/internal/symfile/pe"
	"symkeep/internal/symfile/wasm"
	"symkeep/internal/symid"
)

// Files in different forms, such as a stripped and an unstripped binary, have different ranks, so they never conflict. That is right
// only if they describe the same code.

// An OtherCode says that a file has the ID of a Stored one, but belongs to different code.
type OtherCode struct {
	File   int `json:"file"`
	Stored int `json:"stored"`

	// OnlyLines says that the code itself could not be compared, and that only the line tables differ.
	OnlyLines bool `json:"only_lines,omitempty"`
}

// An evidence is the result of comparing two files with the same ID. Stronger evidence has a higher value.
type evidence int

const (
	noEvidence evidence = iota
	linesMismatch
	codeMatch
	codeMismatch
)

// findOtherCode compares the files that share an ID with a Stored one. A binary and its debug file are judged together, because often
// only one of them can be compared.
func (p *pkg) findOtherCode() (found []OtherCode, err error) {
	defer recovered(&err, "compare with stored files")
	stored, pushed := map[moduleID][]*subject{}, map[moduleID][]*subject{}
	var order []moduleID
	for _, s := range p.subjects {
		for _, ids := range s.IDs {
			id := s.moduleOf(ids)
			if s.Stored {
				stored[id] = append(stored[id], s)
				continue
			}
			if pushed[id] == nil {
				order = append(order, id)
			}
			pushed[id] = append(pushed[id], s)
		}
	}
	for _, id := range order {
		strongest, rival, err := p.strongestEvidence(stored[id], pushed[id])
		if err != nil {
			return nil, err
		}
		if strongest != codeMismatch && strongest != linesMismatch {
			continue
		}
		for _, s := range pushed[id] {
			found = append(found, OtherCode{File: s.No, Stored: rival.No, OnlyLines: strongest == linesMismatch})
		}
	}
	return found, nil
}

// A moduleID is what the keys of a binary and its debug files have in common.
type moduleID struct {
	kind     catalog.FileKind
	id, name string
}

func (s *subject) moduleOf(ids catalog.IDs) moduleID {
	m := moduleID{kind: s.Kind, id: cmp.Or(ids.CodeID, ids.DebugID)}
	if s.Kind == catalog.KindPE { // unrelated images may have the same timestamp and size
		m.name = symid.Fold(s.name)
	}
	return m
}

func (p *pkg) strongestEvidence(stored, pushed []*subject) (strongest evidence, rival *subject, err error) {
	for _, a := range stored {
		for _, b := range pushed {
			e, err := p.compareCode(a, b)
			if err != nil {
				return noEvidence, nil, err
			}
			if e > strongest {
				strongest, rival = e, a
			}
		}
	}
	return strongest, rival, nil
}

func (p *pkg) compareCode(a, b *subject) (evidence, error) {
	if a.Kind != b.Kind || a.SHA256 == b.SHA256 || a.failed() || b.failed() {
		return noEvidence, nil
	}
	mismatchIf := func(differs func(a, b *input) bool) (evidence, error) {
		found, err := p.compare(a, b, "other code", differs)
		if !found {
			return noEvidence, err
		}
		return codeMismatch, err
	}
	switch a.Kind {
	case catalog.KindELF:
		return p.compareELFCode(a, b)
	case catalog.KindMachO:
		if (len(a.programs) > 0) == (len(b.programs) > 0) { // a dSYM is compared only with another one
			return mismatchIf(func(a, b *input) bool { return !oneLinkMachO(a, b) })
		}
	case catalog.KindPE:
		return mismatchIf(otherCodePE)
	case catalog.KindPDB:
		return mismatchIf(otherCodePDB)
	case catalog.KindWasm:
		return mismatchIf(otherCodeWasm)
	}
	return noEvidence, nil
}

func (p *pkg) compareELFCode(a, b *subject) (evidence, error) {
	f, ok := a.facts.(*elfFacts)
	g, also := b.facts.(*elfFacts)
	if !ok || !also {
		return noEvidence, nil
	}
	bothHaveText := f.text != nil && g.text != nil && f.text.Size > 0 && g.text.Size > 0
	if f.machine != g.machine || (bothHaveText && *f.text != *g.text) {
		return codeMismatch, nil
	}
	bothHaveCode := f.exe && g.exe && bothHaveText
	bothHaveLines := a.quality[catalog.QualityLines] && b.quality[catalog.QualityLines]
	if !bothHaveCode && !bothHaveLines {
		return noEvidence, nil
	}
	linked, err := p.compare(a, b, "one link", oneLinkELF)
	switch {
	case bothHaveCode && linked:
		return codeMatch, err
	case bothHaveCode:
		return codeMismatch, err
	case linked:
		return noEvidence, err
	}
	return linesMismatch, err
}

// otherCodePE ignores a file that objcopy has split off, because it has no code.
func otherCodePE(a, b *input) bool {
	x, y, ok := openBoth(pe.Open, a, b)
	hasCode := func(f *pe.File) bool {
		return slices.ContainsFunc(codeOf(f), func(s *pe.Section) bool { return s.End() > 0 })
	}
	return ok && hasCode(x) && hasCode(y) && !oneLinkPE(a, b)
}

func otherCodePDB(a, b *input) bool {
	x, y, ok := openBoth(pdb.Open, a, b)
	if !ok {
		return false
	}
	p, xErr := x.Sections()
	q, yErr := y.Sections()
	return xErr == nil && yErr == nil && len(p) > 0 && len(q) > 0 && !slices.Equal(p, q)
}

func otherCodeWasm(a, b *input) bool {
	x, y, ok := openBoth(wasm.Parse, a, b)
	return ok && x.Code() != nil && y.Code() != nil && !slices.Equal(x.Code(), y.Code())
}
