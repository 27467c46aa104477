package elf

import (
	"bytes"

	"symkeep/internal/symfile/debuginfo"
)

// TypeNames calls visit for each C++ std::type_info symbol, such as _ZTISt9bad_alloc, with its offset from base.
func (f *File) TypeNames(base uint64, visit func(offset uint64, symbol string)) error {
	const symObject = 1
	table := f.symtab()
	for i := range f.Sections {
		if s := &f.Sections[i]; table == nil && s.Type == sectionDynsym && f.fits(s.Offset, s.Size) {
			table = s
		}
	}
	if table == nil || f.linked(table) == nil {
		return nil
	}
	var symbols debuginfo.SymbolTable
	entry, info, _ := f.symbolLayout()
	err := f.table("symbol table", table.Offset, table.Size/uint64(entry), entry, func(b []byte) {
		if addr, _ := f.symbolExtent(b); b[info]&0xf == symObject && addr > base {
			symbols.Add(debuginfo.Symbol{Addr: addr - base}, f.Order.Uint32(b))
		}
	})
	if err != nil {
		return err
	}
	typeName := func(name []byte) []byte {
		if !bytes.HasPrefix(name, []byte("_ZTI")) {
			return nil
		}
		return functionName(name)
	}
	return symbols.Flush(f.Raw(f.linked(table)), typeName, debuginfo.EachSymbol(func(s debuginfo.Symbol, name string) { visit(s.Addr, name) }))
}
