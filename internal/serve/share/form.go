package share

import (
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// A form says what a tree holds. Each tree has one, which its marker names.
type form int

const (
	packed   form = 1 // a cabinet for each key of a PE image or a PDB, a link where possible; but see placeOf and putAny
	unpacked form = 2 // the files as they are, for clients that unpack nothing; bounded
)

// placeOf returns where the file of key belongs, or why nowhere.
func (f form) placeOf(key symid.Key) (place, skip) {
	if key.Kind != symid.KindPDB && key.Kind != symid.KindPE || key.Valid() != nil {
		return place{}, skipKind
	}
	folded := symid.Fold(key.Name)
	switch {
	case f == unpacked:
		return place{key.Name, key.StoreID(), key.Name}, skipOf(folded)
	case !symid.IsASCII(folded):
		// SymSrv unpacks a member only if the cabinet has its name in the code page of the client, which the node does not know.
		return place{folded, key.StoreID(), folded}, skipOf(folded)
	}
	return place{folded, key.StoreID(), symid.PackedName(folded)}, skipOf(folded)
}

// places returns all places in the folder of pl at which the node may have put a file.
func (f form) places(pl place) []place {
	if f == unpacked {
		return []place{pl}
	}
	return []place{pl.cabinet(), pl.plain()}
}

// placeFor returns where the file of a candidate belongs. Unpacked files are called as they were pushed: their clients do
// not ignore case where the file system does not.
func (f form) placeFor(pl place, c catalog.Candidate) place {
	if f == unpacked && symid.Lower(c.Name) == symid.Lower(pl.name) {
		pl.name, pl.leaf = c.Name, c.Name
	}
	return pl
}

// keyOf is the reverse of placeOf: the key whose folders are called name and id.
// Only the canonical spelling counts, since no other folder is ours. The folders of unpacked files
// are called as the file, in any case.
func (f form) keyOf(name, id string) (symid.Key, place, bool) {
	var keys []symid.Key
	if d, err := symid.ParseDebugID(id); err == nil {
		keys = append(keys, symid.PDBKey(name, d))
	}
	if c, err := symid.ParseCodeID(id); err == nil {
		keys = append(keys, symid.PEKey(name, c))
	}
	for _, k := range keys {
		if p, s := f.placeOf(k); s == skipNone && p.name == name && p.id == id {
			return k, p, true
		}
	}
	return symid.Key{}, place{}, false
}
