package validate

import (
	"symkeep/internal/catalog"
	"symkeep/internal/symfile/dwarf/functions"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/macho"
)

// CodeOtherLines says that two debug files have the same ID and describe the same code, but with different lines. Apple's linker and
// Dart's compiler derive the ID from the code alone, so a new comment is enough for that.
const CodeOtherLines = "GEN-OTHER-LINES"

// hasOtherLines reports whether two files from one link have different line information.
func (p *pkg) hasOtherLines(a, b *subject) (bool, error) {
	if !a.quality[catalog.QualityLines] || !b.quality[catalog.QualityLines] {
		return false, nil
	}
	if a.Kind == catalog.KindMachO {
		return p.compare(a, b, "other lines", otherLinesMachO)
	}
	if f, ok := b.facts.(*elfFacts); ok && f.dart {
		return p.compare(a, b, "other lines", otherLinesELF)
	}
	return false, nil
}

func otherLinesMachO(a, b *input) bool {
	x, y, ok := openBoth(macho.Parse, a, b)
	if !ok {
		return false
	}
	for i := range x.Slices {
		for j := range y.Slices {
			s, t := &x.Slices[i], &y.Slices[j]
			isSameSlice := s.UUID == t.UUID && s.Arch() == t.Arch()
			if isSameSlice && linesDiffer(functions.Module{File: s, Code: s.Code()}, functions.Module{File: t, Code: t.Code()}) {
				return true
			}
		}
	}
	return false
}

func otherLinesELF(a, b *input) bool {
	x, y, ok := openBoth(elf.Parse, a, b)
	return ok && linesDiffer(functions.Module{File: x, Code: x.Code()}, functions.Module{File: y, Code: y.Code()})
}

// linesDiffer returns false if it cannot read a module. Other checks report the reason.
func linesDiffer(a, b functions.Module) bool {
	x, err := functions.LineDigest(a)
	if err != nil {
		return false
	}
	y, err := functions.LineDigest(b)
	return err == nil && x != y
}
