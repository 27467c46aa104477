package addrmap

import (
	"cmp"
	"slices"
	"sort"
	"strings"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/debuginfo"
	"symkeep/internal/sys/lazyre"
)

// An owner is a part of a function, or a symbol, with all names that the file has for its code.
type owner struct {
	symfile.Range
	name   debuginfo.Text
	folded []debuginfo.Text
	symbol bool
	blocks []block
}

// A layer gives each address to at most one owner.
type layer struct {
	owners []owner
	spans  []span
}

// newLayer resolves the overlaps of owners, which are sorted by start: the owner that starts last counts.
func newLayer(owners []owner) layer {
	spans := make([]span, len(owners))
	for i, o := range owners {
		spans[i] = span{o.Start, o.End, int32(i)}
	}
	return layer{owners, new(flattener).flatten(make([]span, 0, len(spans)), spans)}
}

// at returns the owner of address or nil, and the next address at which that may change. Addresses must not fall between calls.
func (l *layer) at(address uint64) (*owner, uint64) {
	id, next := spanAt(&l.spans, address)
	if id == none {
		return nil, next
	}
	return &l.owners[id], next
}

// functionLayer sorts parts, and makes owners of them.
func (w *Writer) functionLayer(parts []part) layer {
	hasRows := func(p part) bool { return len(w.rows.blocks[p.first].rows) > 0 }
	slices.SortFunc(parts, func(a, b part) int {
		if a.Start != b.Start {
			return cmp.Compare(a.Start, b.Start)
		}
		return cmp.Or(trueFirst(hasRows(a), hasRows(b)), cmp.Compare(a.first, b.first))
	})
	owners := make([]owner, 0, len(parts))
	for len(parts) > 0 {
		n := 1
		for n < len(parts) && parts[n].Start == parts[0].Start {
			n++
		}
		name, folded := w.functionNames(parts[:n])
		if len(folded) == 0 && w.hasNamesake(parts[:n]) {
			folded = []debuginfo.Text{name}
		}
		// A part that is longer than the preferred one still owns the rest of its code.
		from, end := len(owners), uint64(0)
		for i, p := range parts[:n] {
			if p.End <= end {
				continue
			}
			if i > 0 {
				name, folded = w.exactName(p), nil
			}
			owners, end = append(owners, owner{Range: p.Range, name: name, folded: folded, blocks: w.rows.blocks[p.first : p.last+1]}), p.End
		}
		slices.Reverse(owners[from:])
		parts = parts[n:]
	}
	return newLayer(owners)
}

// functionNames returns the name of the first of some parts with the same start, and the other names of that code.
func (w *Writer) functionNames(parts []part) (name debuginfo.Text, folded []debuginfo.Text) {
	if parts[0].name == 0 {
		return 0, nil
	}
	name = w.exactName(parts[0])
	var others []debuginfo.Text
	for _, p := range parts[1:] {
		if p.name != parts[0].name {
			others = append(others, w.exactName(p))
		}
	}
	if folded = w.distinct(name, others); len(folded) > 0 {
		return name, folded
	}
	// Some linkers drop the debug information of the functions that they fold, and leave only their symbols. A single symbol
	// proves nothing, because it may spell the name of the function in another way.
	symbols := w.symbolsAt(parts[0].entry)
	if others = w.foldedSymbols(symbols); len(others) > 0 {
		folded = w.distinct(name, slices.Insert(others, 0, symbols[0].Name))
	}
	return name, folded
}

// hasNamesake reports whether the linker has folded another function of the same name into the first of some parts with the same
// start. That happens to static functions, and to overloads in a PDB, whose names have no parameters. The lines may then be those
// of the wrong function.
//
// Several units may also describe a single copy of an inline function. They agree on its first line.
func (w *Writer) hasNamesake(parts []part) bool {
	first := parts[0]
	if first.name == 0 {
		return false
	}
	return slices.ContainsFunc(parts[1:], func(p part) bool { return p.name == first.name && w.firstLine(p) != w.firstLine(first) }) ||
		hasTwins(w.symbolsAt(first.entry))
}

// firstLine returns the line of the outer function at the start of p, or 0.
func (w *Writer) firstLine(p part) uint32 {
	scopes, _ := decodeRows(&decoder{data: string(w.rows.blocks[p.first].rows)}, 0, nil)
	return scopes[0].place.line
}

// hasTwins reports whether the sorted symbols of one address have a name twice.
func hasTwins(symbols []debuginfo.Symbol) bool {
	for i := 1; i < len(symbols); i++ {
		if symbols[i].Name == symbols[i-1].Name {
			return true
		}
	}
	return false
}

// exactName returns the name of a function. If the debug information has only a short name, a mangled symbol at the entry adds
// the types of templates and parameters. Of several symbols, it has to contain the identifier of the function.
func (w *Writer) exactName(p part) debuginfo.Text {
	if !p.short {
		return p.name
	}
	identifier, _, _ := strings.Cut(w.texts.raw(p.name), "<")
	identifier = identifier[strings.LastIndexAny(identifier, ":~")+1:]
	symbols := w.symbolsAt(p.entry)
	for _, s := range symbols[:min(len(symbols), maxFolded)] {
		name := w.texts.raw(s.Name)
		mangled := strings.HasPrefix(name, "_Z") || strings.HasPrefix(name, "_R")
		if mangled && (len(symbols) == 1 || strings.Contains(name, identifier)) {
			return w.withoutClone(s.Name)
		}
	}
	return p.name
}

// cloneSuffix matches what compilers append to the names of parts and copies of a function, such as .isra.0.
var cloneSuffix = lazyre.New(`(\.(isra|part|constprop|lto_priv|llvm|__uniq|cold)\.\d+|\.cold|\.localalias(\.\d+)?)+$`)

// withoutClone returns the name of a symbol without a cloneSuffix.
func (w *Writer) withoutClone(n debuginfo.Text) debuginfo.Text {
	name := w.texts.raw(n)
	dot := strings.IndexByte(name, '.')
	if dot <= 0 {
		return n
	}
	return w.Name([]byte(name[:dot] + cloneSuffix().ReplaceAllString(name[dot:], "")))
}

// distinct returns up to maxFolded of others that stand for other functions than name and each other. The variants of a
// constructor do not, because they have the same demangled name. Nor do internal aliases, such as __GI_clone for clone.
func (w *Writer) distinct(name debuginfo.Text, others []debuginfo.Text) (folded []debuginfo.Text) {
	if len(others) == 0 {
		return nil
	}
	seen := []string{w.texts.readable(w.withoutClone(name))}
	for _, other := range others {
		if other == name || len(folded) == maxFolded {
			continue
		}
		other = w.withoutClone(other)
		a := w.texts.readable(other)
		if a != "" && !slices.ContainsFunc(seen, func(b string) bool { return a == b || isAlias(a, b) || isAlias(b, a) }) {
			seen, folded = append(seen, a), append(folded, other)
		}
	}
	return folded
}

// isAlias reports whether alias is name with a prefix that starts and ends with an underscore.
func isAlias(alias, name string) bool {
	prefix, ok := strings.CutSuffix(alias, strings.TrimLeft(name, "_"))
	return ok && strings.HasPrefix(prefix, "_") && strings.HasSuffix(prefix, "_")
}

// foldedSymbols returns the names of the other functions among the symbols of one address, beside the first symbol.
//
// A C library has aliases for most functions, such as raise, gsignal and __GI_raise. They would mark every crash as ambiguous.
// So names of C do not count as folded if one of them is reserved for the library. A stripped library has lost most reserved names,
// but it exports the aliases as weak. Linkers fold exported functions only in their unsafe mode.
func (w *Writer) foldedSymbols(symbols []debuginfo.Symbol) []debuginfo.Text {
	if len(symbols) < 2 {
		return nil
	}
	names, strong := make([]debuginfo.Text, len(symbols)), 0
	for i, s := range symbols {
		if names[i] = s.Name; !s.WeakExport {
			strong++
		}
	}
	mangled := func(n debuginfo.Text) bool { return w.texts.readable(n) != w.texts.raw(n) }
	if (strong < 2 || slices.ContainsFunc(names, w.reserved)) && !slices.ContainsFunc(names, mangled) {
		return nil
	}
	return w.distinct(names[0], names[1:])
}

func (w *Writer) reserved(n debuginfo.Text) bool { return w.texts.list[n].reserved }

// sortSymbols sorts by address, and puts the best name of an address first. It removes the repeats of a global symbol, because
// a file may have it in two tables. Local symbols with the same name are different functions.
func (w *Writer) sortSymbols() {
	slices.SortFunc(w.symbols, func(a, b debuginfo.Symbol) int {
		if a.Addr != b.Addr {
			return cmp.Compare(a.Addr, b.Addr)
		}
		return cmp.Or(trueFirst(a.Name != 0, b.Name != 0), trueFirst(a.Global, b.Global), trueFirst(!w.reserved(a.Name), !w.reserved(b.Name)),
			cmp.Compare(w.texts.list[a.Name].size, w.texts.list[b.Name].size), cmp.Compare(a.Name, b.Name), cmp.Compare(b.Size, a.Size))
	})
	w.symbols = slices.CompactFunc(w.symbols, func(a, b debuginfo.Symbol) bool {
		return a.Addr == b.Addr && a.Name == b.Name && (a.Global || b.Global)
	})
}

// symbolsAt returns the symbols at address.
func (w *Writer) symbolsAt(address uint64) []debuginfo.Symbol {
	from := sort.Search(len(w.symbols), func(i int) bool { return w.symbols[i].Addr >= address })
	rest := w.symbols[from:]
	return rest[:sort.Search(len(rest), func(i int) bool { return rest[i].Addr > address })]
}

// symbolLayer makes owners of the symbols that name code outside functions.
func (w *Writer) symbolLayer(functions []span) layer {
	var owners []owner
	var sizedEnd uint64 // of the symbols with a size so far
	for rest := w.symbols; len(rest) > 0; {
		first, size, n := rest[0], uint64(0), 0
		for ; n < len(rest) && rest[n].Addr == first.Addr; n++ {
			size = max(size, rest[n].Size)
		}
		here := rest[:n]
		rest = rest[n:]
		function, change := spanAt(&functions, first.Addr)
		code := symfile.RangeAt(first.Addr, size)
		switch {
		case size > 0:
			sizedEnd = max(sizedEnd, code.End)
		case function == none && first.Addr >= sizedEnd: // otherwise the symbol would name the padding after a function
			code.End = min(first.Limit, change)
			if len(rest) > 0 {
				code.End = min(code.End, rest[0].Addr)
			}
		}
		if covered := function != none && code.End <= change; first.Name != 0 && code.Start < code.End && code.End <= maxOffset && !covered {
			owners = append(owners, owner{Range: code, name: first.Name, folded: w.foldedSymbols(here), symbol: true})
		}
	}
	return newLayer(owners)
}

// trueFirst compares two conditions for sorting.
func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}
