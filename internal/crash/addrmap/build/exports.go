package build

import (
	"strings"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/debuginfo"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/pe"
)

// Exports calls visit for each function and C++ type_info symbol with a known size in an ELF or PE binary. A symbol ends at its Limit, or
// at the next symbol if that starts earlier.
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
		if s.Size > 0 {
			s.Limit = s.Addr + s.Size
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
