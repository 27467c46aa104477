package build

import (
	"strings"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/debuginfo"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/pe"
)

// Exports visits the symbols of an ELF or PE image whose ends are known: its functions, and the descriptions of its C++ types. The Limit of
// each symbol is its end, unless the next symbol starts before that.
func Exports(in Input, visit func(s debuginfo.Symbol, name string)) error {
	format, err := symfile.Sniff(in.File, in.File.Size())
	if err != nil {
		return err
	}
	if format == symfile.PE {
		f, err := pe.Open(in.File, in.File.Size())
		if err != nil {
			return err
		}
		return f.CodeSymbols(debuginfo.EachSymbol(visit))
	}
	f, err := elf.Parse(in.File, in.File.Size())
	if err != nil {
		return err
	}
	err = f.CodeSymbols(elfBase(f), debuginfo.EachSymbol(func(s debuginfo.Symbol, name string) {
		if s.Limit = s.Addr + s.Size; s.Size > 0 {
			visit(s, name)
		}
	}))
	if err != nil {
		return err
	}
	return f.TypeNames(elfBase(f), func(offset uint64, name string) { visit(debuginfo.Symbol{Addr: offset, Limit: offset + 1}, name) })
}

// TypeName returns the type for a symbol such as _ZTISt9bad_alloc, or "" for other symbols.
func TypeName(symbol string) string {
	symbol, _, _ = strings.Cut(symbol, ".") // link-time optimization adds suffixes
	if name, ok := strings.CutPrefix(Readable(symbol), "typeinfo for "); ok {
		return name
	}
	return ""
}
