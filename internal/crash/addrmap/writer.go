package addrmap

import (
	"cmp"
	"io"
	"sort"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/cfi"
	"symkeep/internal/symfile/debuginfo"
)

// A Writer makes an index. It is a debuginfo.Sink and a cfi.Sink. Readers pass on code in any order, so the writer holds all of
// it in memory, already encoded, until Finish. Names and paths, which are the larger part, can go to the disk: see SpillTo.
type Writer struct {
	Base       uint64          // for Index.Base
	Code       []symfile.Range // for Index.CodeRanges
	Damaged    int             // for Info.Damaged
	LacksSplit bool            // for Info.LacksSplit

	FixedAddresses bool // for Info.FixedAddresses

	texts    *texts
	rows     rowEncoder
	named    []part
	nameless []part
	symbols  []debuginfo.Symbol
	rules    rules
	sites    sites
	facts    map[uint64]string
	has      uint64
}

// A part is a contiguous range of a function.
type part struct {
	symfile.Range
	entry       uint64 // of the function
	name        debuginfo.Text
	short       bool
	first, last int32 // its blocks
}

// NewWriter returns a writer that stores names as demangle returns them. It calls demangle only for names that the index needs.
func NewWriter(demangle func(name string) string) *Writer {
	t := newTexts(demangle)
	return &Writer{texts: t, rows: rowEncoder{texts: t}, rules: rules{numbers: map[string]int32{}}, facts: map[uint64]string{}}
}

// SpillTo lets the writer use a temporary file. Call it before the other methods, and call Close at the end.
func (w *Writer) SpillTo(s Spill) { w.texts.store.spill = s }

// Close removes the temporary file, and returns the first error that the writer had with it.
func (w *Writer) Close() error { return w.texts.store.close() }

// Name implements debuginfo.Sink.
func (w *Writer) Name(name []byte) debuginfo.Text { return w.texts.number(w.texts.names, name) }

// Path implements debuginfo.Sink.
func (w *Writer) Path(path []byte) debuginfo.Text {
	n := w.texts.number(w.texts.paths, path)
	w.texts.list[n].readable = true
	return n
}

// Function implements debuginfo.Sink. If functions overlap, the function that starts last counts. If several have the same
// start, the first with lines counts, and the others are folded into it.
func (w *Writer) Function(f *debuginfo.Function) error {
	parts := &w.nameless
	if f.Name != 0 {
		parts = &w.named
		w.has |= hasFunctions
	}
	if len(f.Lines) > 0 {
		w.has |= hasLines
	}
	w.rows.begin(f)
	for rest := f.Ranges; len(rest) > 0; {
		r := rest[0]
		for rest = rest[1:]; len(rest) > 0 && rest[0].Start == r.End; rest = rest[1:] {
			r.End = rest[0].End
		}
		if r.Start < r.End && r.End <= maxOffset {
			first := int32(len(w.rows.blocks))
			w.rows.encode(r)
			*parts = append(*parts, part{r, f.Entry, f.Name, f.Short, first, int32(len(w.rows.blocks) - 1)})
		}
	}
	return w.texts.store.err
}

// Symbol implements debuginfo.Sink. A symbol without a name only ends the symbol before it, if that has no size.
func (w *Writer) Symbol(s debuginfo.Symbol) error {
	w.symbols = append(w.symbols, s)
	return w.texts.store.err
}

// Rule implements cfi.Sink. An empty rule, or one of more than 64 KiB, says that the code has no rule.
func (w *Writer) Rule(code symfile.Range, rule cfi.Rule) error {
	w.rules.add(code, rule)
	return nil
}

// Finish writes the index to out, one page for each call of Write. The error comes from out or from the temporary file. Only
// Close may follow.
func (w *Writer) Finish(out io.Writer) error {
	w.sortSymbols()
	functions, lines := w.functionLayer(w.named), w.functionLayer(w.nameless)
	symbols := w.symbolLayer(functions.spans)
	if len(symbols.spans) > 0 {
		w.has |= hasSymbols
	}
	pages, err := newPageWriter(out, w.head())
	if err != nil {
		return err
	}
	w.writeCode(pages, functions, lines, symbols)
	w.texts.write(pages)
	w.writeNames(pages)
	w.rules.write(pages)
	w.sites.write(pages)
	w.writeFacts(pages)
	return cmp.Or(w.texts.store.err, pages.close())
}

// writeCode writes the table of code. A function gives both name and rows. Elsewhere, the name comes from a symbol, and the rows
// come from code that has only lines.
func (w *Writer) writeCode(out *pageWriter, functions, lines, symbols layer) {
	var value []byte
	for address := uint64(0); address < maxOffset; {
		name, end := functions.at(address)
		rows := name
		if name == nil {
			var nameEnd, rowsEnd uint64
			name, nameEnd = symbols.at(address)
			rows, rowsEnd = lines.at(address)
			end = min(end, nameEnd, rowsEnd)
		}
		if name != nil || rows != nil {
			b := block{start: address}
			if rows != nil {
				b, end = rows.blockAt(address, end)
			}
			value = w.appendOwner(value[:0], symfile.Range{Start: address, End: end}, name)
			value = append(appendNumbers(value, address-b.start), b.rows...)
			out.add(address, value)
		}
		address = end
	}
	out.endTable()
}

// appendOwner appends the start of the entry for code, up to the names. o is nil for code without a name.
func (w *Writer) appendOwner(b []byte, code symfile.Range, o *owner) []byte {
	if o == nil {
		o = &owner{Range: code}
	}
	kind := uint64(len(o.folded)) << 1
	if o.symbol {
		kind |= 1
	}
	b = appendNumbers(b, code.Size(), code.Start-o.Start, o.End-code.End, kind, uint64(o.name))
	w.texts.use(o.name)
	for _, name := range o.folded {
		b = appendNumbers(b, uint64(name))
		w.texts.use(name)
	}
	return b
}

// blockAt returns the block that has address, and the end of the block or limit, whichever is lower.
func (o *owner) blockAt(address, limit uint64) (block, uint64) {
	n := sort.Search(len(o.blocks), func(i int) bool { return o.blocks[i].start > address })
	if n < len(o.blocks) {
		limit = min(limit, o.blocks[n].start)
	}
	return o.blocks[n-1], limit
}

// head returns the part of the directory in front of the tables.
func (w *Writer) head() []byte {
	if w.FixedAddresses {
		w.has |= fixedAddresses
	}
	if w.LacksSplit {
		w.has |= lacksSplit
	}
	ranges := w.Code[:min(len(w.Code), MaxCodeRanges)]
	if len(ranges) == 0 {
		return appendNumbers(nil, w.Base, w.has, uint64(w.Damaged))
	}
	head := appendNumbers(nil, w.Base, w.has|hasRanges, uint64(w.Damaged), uint64(len(ranges)))
	for _, r := range ranges {
		head = appendNumbers(head, r.Start, r.End-r.Start)
	}
	return head
}
