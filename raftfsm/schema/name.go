package schema

import (
	"fmt"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// A NameRow records that a package has keys with an id and a name. Its value is the number of candidate rows
// with these keys. Package ids sort by time, so reading the rows of a name backwards begins with the newest
// package.
type NameRow struct {
	Name string // folded, see IndexName
	Pkg  catalog.PackageID
	ID   symid.IndexKey // without the name at its end
}

// Encode returns the key of the row: name, NUL, package, id. Names do not contain NUL.
func (r NameRow) Encode() []byte {
	b := append(NamePrefix(r.Name), r.Pkg...)
	return append(b, r.ID...)
}

// NamePrefix returns the first bytes of all rows with a name.
func NamePrefix(name string) []byte { return append([]byte(name), 0) }

// DecodeName decodes the key of a row whose name has n bytes.
func DecodeName(k []byte, n int) NameRow {
	if len(k) < n+1+PackageLen+2 {
		panic(fmt.Sprintf("raftfsm: name row: key of %d bytes with a name of %d", len(k), n))
	}
	rest := k[n+1:]
	return NameRow{string(k[:n]), catalog.PackageID(rest[:PackageLen]), symid.IndexKey(rest[PackageLen:])}
}

// NameOf returns the name row that counts a candidate row. If keys of this kind have no name, the name row
// has the name of the file.
func NameOf(k, v []byte) NameRow {
	n := len(k) - CandidateTail
	key := symid.IndexKey(k[2:n])
	r := NameRow{Pkg: DecodeCandidate(k, n).Pkg, ID: key}
	switch symid.Kind(key[0]) {
	case symid.KindBuildID, symid.KindMachO:
		r.Name = IndexName(string(v[8:]))
	default:
		at := strings.LastIndexFunc(string(key), func(c rune) bool { return c < 0x20 }) // the artifact
		r.Name, r.ID = string(key[at+1:]), key[:at+1]
	}
	return r
}

// IndexName returns the name under which Carriers and Waiting find a file if its key has no name. This is the
// folded base name without the suffix of split debug data.
func IndexName(base string) string {
	name := symid.Fold(base)
	for _, suffix := range []string{".debug", ".dbg"} {
		if short := strings.TrimSuffix(name, suffix); short != "" && short != name {
			return short
		}
	}
	return name
}

// Key returns the index key of the candidate rows that this row counts.
func (r NameRow) Key() symid.IndexKey {
	switch symid.Kind(r.ID[0]) {
	case symid.KindBuildID, symid.KindMachO:
		return r.ID
	}
	return r.ID + symid.IndexKey(r.Name)
}
