package addrmap

import (
	"maps"
	"slices"

	"symkeep/internal/symfile/debuginfo"
)

// The table of facts has what an image says outside its code. Its keys are offsets.
const (
	pdbFact  = 0 // the headers are at this offset, so no ThrowInfo is
	maxFacts = 1 << 14
)

// ThrownType records the type that the ThrowInfo at an offset describes.
func (w *Writer) ThrownType(offset uint64, name string) {
	if offset != pdbFact && len(w.facts) < maxFacts {
		w.addFact(offset, name)
	}
}

// SetPDB records the lookup path of the PDB of an image.
func (w *Writer) SetPDB(path string) { w.addFact(pdbFact, path) }

func (w *Writer) addFact(key uint64, text string) {
	if len(text) <= debuginfo.MaxText {
		w.facts[key] = text
	}
}

func (w *Writer) writeFacts(out *pageWriter) {
	for _, key := range slices.Sorted(maps.Keys(w.facts)) {
		out.add(key, []byte(w.facts[key]))
	}
	out.endTable()
}

// ThrownType returns the type of a C++ exception whose ThrowInfo is at an offset, or an empty text.
func (x *Index) ThrownType(offset uint64) (string, error) {
	if offset == pdbFact {
		return "", nil
	}
	return x.fact(offset)
}

// PDB returns the lookup path of the PDB that an image names, or an empty text.
func (x *Index) PDB() (string, error) { return x.fact(pdbFact) }

func (x *Index) fact(key uint64) (string, error) {
	found, text, err := x.find(factTable, key)
	if found != key {
		return "", err
	}
	return text, err
}
