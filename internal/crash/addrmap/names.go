package addrmap

import (
	"cmp"
	"slices"
	"sort"
	"strings"

	"symkeep/internal/symfile/debuginfo"
)

// This file writes and reads the table of names, for frames such as app!main+0x1a.

// MaxCandidates is how many functions an index lists for one name. If it lists that many, the module may have more.
const MaxCandidates = 64

// A Candidate is a function that a frame such as app!main+0x1a may count from.
type Candidate struct {
	Start uint64
	// Holds says that the frame lies in the code of the function.
	Holds bool
	// Nearest says that no other function or symbol of the index starts between Start and the frame.
	Nearest bool
}

// Candidates returns the functions with a name, for a frame that lies distance bytes after the start of one of them. It finds
// global symbols, which may be mangled, and functions as a PDB spells them. It ignores blanks in the name.
func (x *Index) Candidates(name string, distance uint64) ([]Candidate, error) {
	want := nameKey(name)
	key, value, err := x.find(nameTable, want)
	if key != want || err != nil {
		return nil, err
	}
	var starts []uint64
	for d := (decoder{data: value}); d.left() > 0; {
		if starts = append(starts, d.number()); d.failed || len(starts) > MaxCandidates {
			return nil, damaged("the offsets of %.100q are malformed", name)
		}
	}
	candidates := make([]Candidate, len(starts))
	for i, start := range starts {
		if candidates[i], err = x.candidate(start, min(distance, maxOffset), starts); err != nil {
			return nil, err
		}
	}
	return candidates, nil
}

// candidate describes the function at start, which is one of the functions at starts.
func (x *Index) candidate(start, distance uint64, starts []uint64) (Candidate, error) {
	first, firstErr := x.Lookup(start)
	at, atErr := x.Lookup(start + distance)
	last, _, lastErr := x.find(codeTable, start+distance)
	// Another part with the same name is cold code of the function, unless an overload starts there.
	isOverload := at.Entry != first.Entry && !at.FromSymbol && slices.Contains(starts, at.Entry)
	holds := at.Function != "" && at.Function == first.Function && !isOverload
	return Candidate{Start: start, Holds: holds, Nearest: last == start}, cmp.Or(firstErr, atErr, lastErr)
}

// writeNames writes the table for Candidates. The functions and symbols are sorted.
func (w *Writer) writeNames(out *pageWriter) {
	type entry struct{ key, offset uint64 }
	entries := make([]entry, 0, len(w.symbols))
	for _, s := range w.symbols {
		if name := w.texts.raw(s.Name); s.Global && name != "" {
			entries = append(entries, entry{nameKey(name), s.Addr})
			if strings.HasPrefix(name, "?") && w.lacksFunction(s) {
				entries = append(entries, entry{nameKey(w.texts.readable(s.Name)), s.Addr})
			}
		}
	}
	for _, p := range w.named {
		// Only a PDB or a Breakpad file has no symbol for a static function. Other systems print only global names.
		if s := w.symbolsAt(p.entry); len(s) == 0 || s[0].Global && s[0].Name != p.name {
			entries = append(entries, entry{nameKey(w.texts.raw(p.name)), p.entry})
		}
	}
	slices.SortFunc(entries, func(a, b entry) int {
		if a.key != b.key {
			return cmp.Compare(a.key, b.key)
		}
		return cmp.Compare(a.offset, b.offset)
	})
	var value []byte
	for entries = slices.Compact(entries); len(entries) > 0; {
		key, n := entries[0].key, 0
		for value = value[:0]; n < len(entries) && entries[n].key == key; n++ {
			if n < MaxCandidates {
				value = appendNumbers(value, entries[n].offset)
			}
		}
		out.add(key, value)
		entries = entries[n:]
	}
	out.endTable()
}

// lacksFunction reports whether fewer functions than symbols start at the address of s. Otherwise a function has the demangled
// name of s, which saves the time to demangle it.
func (w *Writer) lacksFunction(s debuginfo.Symbol) bool {
	first := sort.Search(len(w.named), func(i int) bool { return w.named[i].Start >= s.Addr })
	last := first + len(w.symbolsAt(s.Addr)) - 1
	return last >= len(w.named) || w.named[last].Start != s.Addr
}

// nameKey returns the upper 40 bits of the FNV-1a hash of name, after a last round that spreads its last byte. It skips blanks,
// because tools print both A<B<int> > and A<B<int>>.
func nameKey(name string) uint64 {
	const offsetBasis, prime = 0xcbf29ce484222325, 0x100000001b3
	hash := uint64(offsetBasis)
	for i := range len(name) {
		if name[i] != ' ' {
			hash = (hash ^ uint64(name[i])) * prime
		}
	}
	return hash * prime >> 24
}
