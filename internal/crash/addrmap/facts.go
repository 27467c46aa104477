package addrmap

import (
	"maps"
	"slices"

	"symkeep/internal/symfile/debuginfo"
)

// The fact table stores information about a binary other than its code: the types of C++ exceptions, keyed by the offset of their
// ThrowInfo, and the lookup path of the PDB.
const (
	pdbFact  = 0 // offset 0 holds the file headers, so it cannot collide with a ThrowInfo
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

// addFact adds an entry to the fact table, unless the text is too long.
func (w *Writer) addFact(key uint64, text string) {
	if len(text) <= debuginfo.MaxText {
		w.facts[key] = text
	}
}

// writeFacts writes the fact table in key order.
func (w *Writer) writeFacts(out *pageWriter) {
	for _, key := range slices.Sorted(maps.Keys(w.facts)) {
		out.add(key, []byte(w.facts[key]))
	}
	out.endTable()
}

// ThrownType returns the type of a C++ exception whose ThrowInfo is at an offset, or "".
func (x *Index) ThrownType(offset uint64) (string, error) {
	if offset == pdbFact {
		return "", nil
	}
	return x.fact(offset)
}

// PDB returns the lookup path of the PDB that the binary references, or "".
func (x *Index) PDB() (string, error) { return x.fact(pdbFact) }

// fact returns the fact table entry with exactly this key, or "".
func (x *Index) fact(key uint64) (string, error) {
	found, text, err := x.find(factTable, key)
	if found != key {
		return "", err
	}
	return text, err
}
