package addrmap

import "symkeep/internal/symfile/debuginfo"

// maxFolded is how many other names an index has for one function. Linkers fold thousands of empty functions into one.
const maxFolded = 64

// A Location is what an index says about an offset. Its strings share memory with whole pages, so a caller that stores them
// for long should clone them.
type Location struct {
	// Function is the demangled name of the outer function. It is empty for padding and other code without a name, which may
	// still have a file and a line.
	Function string
	// Entry and Size describe the contiguous part of the function that has the offset. So Entry is the start of the cold part if
	// the offset lies there, and is never above the offset.
	Entry, Size uint64
	// File and Line are the place in the outer function: the place of the outermost inlined call, if there is one. They are empty
	// and 0 if they are unknown.
	File string
	Line uint32
	// Inlines has the inlined functions, the innermost first.
	Inlines []Inline
	// Folded has up to 64 other names of the same code. If there is one, the index cannot tell which function was called.
	// It has the name in Function if the only other functions have that name, too.
	Folded []string
	// FromSymbol says that the name comes from a symbol, and not from debug information.
	FromSymbol bool
}

// An Inline is a place in an inlined function.
type Inline struct {
	Function string
	File     string
	Line     uint32
}

// Lookup returns the location of offset, which is the zero value if the index has nothing there. A caller with many offsets
// should sort them: then it unpacks each page of code once, even if the cache is smaller than the index.
func (x *Index) Lookup(offset uint64) (Location, error) {
	start, value, err := x.find(codeTable, offset)
	if value == "" {
		return Location{}, err
	}
	d := decoder{data: value}
	size := d.number()
	if offset-start >= size && !d.failed {
		return Location{}, nil
	}
	texts := textReader{x: x}
	var at Location
	before, after, kind := d.number(), d.number(), d.number()
	if before > start || kind>>1 > maxFolded {
		d.fail()
	}
	if at.Function = texts.get(d.number()); at.Function != "" {
		at.Entry, at.Size, at.FromSymbol = start-before, before+size+after, kind&1 != 0
	}
	for i := uint64(0); i < kind>>1 && !d.failed; i++ {
		at.Folded = append(at.Folded, texts.get(d.number()))
	}
	skip := d.number()
	var buffer [24]scope
	scopes, current := decodeRows(&d, skip+offset-start, buffer[:0])
	s := &scopes[current]
	if d.failed || s.depth > debuginfo.MaxDepth {
		return Location{}, damaged("the entry for offset %#x is malformed", start)
	}
	if s.depth > 0 {
		at.Inlines = make([]Inline, s.depth)
	}
	here := s.place
	for i := range at.Inlines {
		at.Inlines[i] = Inline{Function: texts.get(uint64(s.name)), File: texts.get(uint64(here.file)), Line: here.line}
		here, s = s.call, &scopes[s.parent]
	}
	at.File, at.Line = texts.get(uint64(here.file)), here.line
	if texts.err != nil {
		return Location{}, texts.err
	}
	return at, nil
}

// A textReader reads names and paths, and stores the first error.
type textReader struct {
	x   *Index
	err error
}

func (t *textReader) get(number uint64) string {
	if number == 0 || t.err != nil {
		return ""
	}
	key, text, err := t.x.find(textTable, number)
	if t.err = err; err == nil && (key != number || text == "") {
		t.err = damaged("string %d is missing", number)
	}
	return text
}
