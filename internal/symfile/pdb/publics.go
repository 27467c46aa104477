package pdb

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"sort"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/debuginfo"
	"symkeep/internal/symfile/msvc"
)

// readPublics passes on the public symbols of code. A symbol ends with the contribution of its module, because a static function
// has no public symbol. Source: microsoft/microsoft-pdb, include/cvinfo.h, PUBSYM32.
func (r *functionReader) readPublics() error {
	const nameAt = 10
	trim := msvc.TrimConvention
	if r.f.DBI.Arch() == symfile.ArchX86 {
		trim = msvc.TrimX86
	}
	s := r.f.optionalStream(r.f.DBI.SymbolStream)
	r.records.start(s, 0, s.Size())
	var publics []namedCode
	var destructors deletingDestructors
	for r.records.more() {
		rec, err := r.records.next()
		if err != nil { // the publics that are lost would end the others
			return err
		}
		if rec.kind != symPublic || len(rec.body) <= nameAt {
			continue
		}
		r.passThrownType(le.Uint16(rec.body[8:]), le.Uint32(rec.body[4:]), textAt(rec.body, nameAt))
		code := r.layout.code(le.Uint16(rec.body[8:]), le.Uint32(rec.body[4:]), math.MaxUint32)
		if s, ok := r.layout.shareAt(code.Start); ok {
			code.End = min(code.End, s.End)
		}
		if code.Size() > 0 {
			name := textAt(rec.body, nameAt)
			if p := (namedCode{code, r.sink.Name(trim(name))}); !destructors.add(name, p) {
				publics = append(publics, p)
			}
		}
	}
	for _, p := range boundPublics(destructors.appendTo(publics), r.overruns) {
		if err := r.passPublic(p); err != nil {
			return err
		}
	}
	return nil
}

// A throwSink is a debuginfo.Sink that also wants the types of C++ exceptions, by the offset of their ThrowInfo.
type throwSink interface {
	ThrownType(offset uint64, name string)
}

// passThrownType passes on a public symbol if it names a ThrowInfo, and no tool has reordered the image.
func (r *functionReader) passThrownType(section uint16, offset uint32, symbol []byte) {
	name := msvc.ThrownType(symbol)
	if sink, ok := r.sink.(throwSink); ok && name != "" && section > 0 && int(section) <= len(r.layout.sections) && len(r.layout.moves) == 0 {
		sink.ThrownType(r.layout.sections[section-1].Start+uint64(offset), name)
	}
}

// deletingDestructors collects the symbols of deleting destructors. Unless a program deletes arrays of a class, the vector
// destructor is only an alias of the scalar destructor. It would mark the code as folded.
type deletingDestructors struct{ scalar, vector []namedCode }

// add adds p and reports true if name is a deleting destructor.
func (d *deletingDestructors) add(name []byte, p namedCode) bool {
	switch {
	case bytes.HasPrefix(name, []byte("??_G")):
		d.scalar = append(d.scalar, p)
	case bytes.HasPrefix(name, []byte("??_E")):
		d.vector = append(d.vector, p)
	default:
		return false
	}
	return true
}

// appendTo appends the destructors that are not aliases.
func (d *deletingDestructors) appendTo(publics []namedCode) []namedCode {
	scalar := make(map[uint64]bool, len(d.scalar))
	for _, p := range d.scalar {
		scalar[p.Start] = true
	}
	return slices.Concat(publics, d.scalar, slices.DeleteFunc(d.vector, func(p namedCode) bool { return scalar[p.Start] }))
}

// boundPublics ends each symbol at the next one. A symbol also ends with the function that covers it, so boundPublics
// restarts it after each function in overruns.
func boundPublics(publics []namedCode, overruns []symfile.Range) []namedCode {
	slices.SortStableFunc(publics, func(a, b namedCode) int { return cmp.Compare(a.Start, b.Start) })
	after := func(addr uint64) int {
		return sort.Search(len(publics), func(i int) bool { return publics[i].Start > addr })
	}
	for i, p := range publics {
		if next := after(p.Start); next < len(publics) {
			publics[i].End = min(p.End, publics[next].Start)
		}
	}
	var again []namedCode
	for _, function := range overruns {
		if n := after(function.End - 1); n > 0 && publics[n-1].Start >= function.Start && publics[n-1].End > function.End {
			again = append(again, namedCode{symfile.Range{Start: function.End, End: publics[n-1].End}, publics[n-1].name})
		}
	}
	return append(publics, again...)
}

// passPublic passes on a symbol for each piece of p, which a tool may have scattered after the link.
func (r *functionReader) passPublic(p namedCode) error {
	pieces := []symfile.Range{p.Range}
	if moves := r.layout.moves; len(moves) > 0 {
		if err := r.spend(moves.cost(&debuginfo.Function{Ranges: pieces})); err != nil {
			return err
		}
		pieces = moves.ranges(pieces)
	}
	for _, piece := range pieces {
		if err := r.sink.Symbol(debuginfo.Symbol{Name: p.name, Addr: piece.Start, Limit: piece.End, Global: true}); err != nil {
			return err
		}
	}
	return nil
}
