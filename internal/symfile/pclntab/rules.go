package pclntab

import (
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/cfi"
)

// Rules passes the rules for unwinding to sink, and returns the code that they cover. They hold for the stack that a function was
// called on. If the function has a Role, it may have switched to another one. Errors come from sink.
func (t *Table) Rules(arch *cfi.Arch, sink cfi.Sink) (covered symfile.Ranges, err error) {
	var b cfi.Builder
	var sizes runs
	var end uint64
	for i := range t.table.count {
		code, record := t.table.code(i), t.table.record(i)
		if code.Start < end || code.End < code.Start {
			continue
		}
		sizes = t.table.decodeRuns(sizes[:0], t.table.u32(record, funcFrameSizes), code.Size())
		if len(sizes) == 0 || !t.table.isCode(symfile.RangeAt(code.Start, sizes.end())) { // code of C, and marks of the linker
			continue
		}
		end = code.End
		unknown, start := t.table.losesSP(record), code.Start-t.base
		for _, size := range sizes {
			if b.Reset(); unknown || size.value < 0 {
				b.Op(cfi.Unknown).Set(arch.SP)
			} else {
				frameRule(&b, arch, int64(size.value))
			}
			part := symfile.Range{Start: start, End: code.Start - t.base + size.end}
			if err := sink.Rule(part, b.Rule()); err != nil {
				return covered, err
			}
			covered.Add(part)
			start = part.End
		}
	}
	return covered, nil
}

// losesSP reports whether a function without a role writes a value to the stack pointer that the assembler could not follow.
func (t *table) losesSP(record []byte) bool {
	const writesSP = 2 // FuncFlagSPWrite, since Go 1.17
	if uint64(len(record)) < t.fixedLen || record[t.fixedLen-3]&writesSP == 0 {
		return false
	}
	return assemblyRoles[string(textAt(t.funcNames, t.u32(record, funcName)))] == Ordinary
}

// frameRule writes the rule of a function that has moved the stack pointer by size bytes.
//
// Source: "Architecture specifics" in src/cmd/compile/abi-internal.md of Go.
func frameRule(b *cfi.Builder, arch *cfi.Arch, size int64) {
	word := int64(arch.Word)
	switch {
	case arch == cfi.ARM64 && size == 0:
		b.Current(cfi.LR, 0).Set(cfi.PC).Current(cfi.SP, 0).Set(cfi.SP)
		return
	case arch == cfi.ARM64:
		b.Restore(cfi.FP, cfi.SP, -word).Restore(cfi.PC, cfi.SP, 0).Current(cfi.SP, size).Set(cfi.SP)
		return
	case arch == cfi.X86: // it has no frame pointer, and no function preserves the register
		b.Op(cfi.Unknown).Set(cfi.EBP)
	case size > 0:
		b.Restore(cfi.RBP, cfi.RSP, size-word)
	}
	b.Restore(arch.PC, arch.SP, size).Current(arch.SP, size+word).Set(arch.SP)
}
