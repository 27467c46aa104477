package portablepdb

import (
	"io"
	"math/bits"
)

// Tables of an assembly that precede MethodDef, or that their rows refer to. Source: ECMA-335 II.22.
const (
	tableModule = iota
	tableTypeRef
	tableTypeDef
	tableFieldPtr
	tableField
	tableMethodPtr
	tableParam       = 0x08
	tableModuleRef   = 0x1a
	tableTypeSpec    = 0x1b
	tableAssemblyRef = 0x23
)

// HasCode reports whether a method of an assembly has a body, from its metadata, the size bytes of r. Assemblies with only resources,
// forwarded types, interfaces, enums and delegates have none. It is false if CheckAssembly fails, and true if the methods cannot be read.
// Source: ECMA-335 II.24.2.6 "#~ stream" and II.22.26 "MethodDef".
func HasCode(r io.ReaderAt, size int64) bool {
	f, err := openRoot(r, size)
	if err != nil {
		return false
	}
	s, ok := f.tables()
	var head [24 + 4*tableCount]byte
	_, _ = r.ReadAt(head[:min(int64(len(head)), s.Size)], s.Off) // missing bytes stay zero
	valid := le.Uint64(head[8:])
	if !ok || valid&(1<<tableMethodDef) == 0 {
		return false
	}
	t := tables{heaps: head[6]}
	for i := range t.rows {
		if valid>>i&1 != 0 {
			t.rows[i] = le.Uint32(head[24+4*bits.OnesCount64(valid&(1<<i-1)):])
		}
	}
	if s.Name != "#~" || t.heaps > 7 || t.rows[tableMethodDef] == 0 { // compilers do not write these forms
		return true
	}
	at, widths := int64(24+4*bits.OnesCount64(valid)), t.assemblyRowWidths()
	for i := range tableMethodDef {
		at += int64(t.rows[i]) * int64(widths[i])
	}
	if at+int64(t.rows[tableMethodDef])*int64(widths[tableMethodDef]) > s.Size {
		return true
	}
	methods := window{r: r, s: s}
	for range t.rows[tableMethodDef] {
		if rva, err := methods.bytes(at, 4); err != nil || le.Uint32(rva) != 0 {
			return true
		}
		at += int64(widths[tableMethodDef])
	}
	return false
}

// assemblyRowWidths returns the bytes of a row in each table up to MethodDef.
func (t *tables) assemblyRowWidths() []int {
	text, guid, blob := t.width(column{kind: columnString}), t.width(column{kind: columnGUID}), t.width(column{kind: columnBlob})
	index := func(targets ...int) int { // the low bits select one of the targets
		for _, table := range targets {
			if t.rows[table] >= 1<<(16-bits.Len(uint(len(targets)-1))) {
				return 4
			}
		}
		return 2
	}
	return []int{
		tableModule:    2 + text + 3*guid,
		tableTypeRef:   index(tableModule, tableModuleRef, tableAssemblyRef, tableTypeRef) + 2*text,
		tableTypeDef:   4 + 2*text + index(tableTypeDef, tableTypeRef, tableTypeSpec) + index(tableField) + index(tableMethodDef),
		tableFieldPtr:  index(tableField),
		tableField:     2 + text + blob,
		tableMethodPtr: index(tableMethodDef),
		tableMethodDef: 8 + text + blob + index(tableParam),
	}
}
