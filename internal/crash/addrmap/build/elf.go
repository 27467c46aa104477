package build

import (
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/elf"
)

func readELF(in Input, w *addrmap.Writer) error {
	f, err := elf.Parse(in.File, in.File.Size())
	if err != nil {
		return err
	}
	if f.Type == elf.TypeRel {
		return errRelocatable
	}
	w.Base = elfBase(f)
	w.FixedAddresses = f.Type == elf.TypeExec
	w.Code = elfCodeRanges(f, w.Base)
	if err := addELFDWARF(in, f, w); err != nil {
		return err
	}
	rules, err := addGoOfELF(f, w)
	if err != nil {
		return err
	}
	damaged, err := f.Rules(w.Base, rules)
	if w.Damaged += damaged; err != nil {
		return err
	}
	if err := f.CodeSymbols(w.Base, w); err != nil {
		return err
	}
	if err := f.TypeNames(w.Base, func(offset uint64, symbol string) { w.ThrownType(offset, TypeName(symbol)) }); err != nil {
		return err
	}
	code, err := f.Calls(w.Base)
	if err != nil {
		return err
	}
	return w.AddCalls(code)
}

// elfCodeRanges returns the section .text and the executable segments, which a separate debug file also describes.
func elfCodeRanges(f *elf.File, base uint64) (ranges []symfile.Range) {
	const load, executable = 1, 1
	if s := f.Section(".text"); s != nil && s.Addr >= base {
		ranges = append(ranges, symfile.RangeAt(s.Addr-base, s.Size))
	}
	for _, s := range f.Segments {
		if s.Type == load && s.Flags&executable != 0 && s.Addr >= base {
			ranges = append(ranges, symfile.RangeAt(s.Addr-base, s.MemSize))
		}
	}
	return ranges
}

// elfBase returns the address of the first PT_LOAD segment. Firmware orders its segments by their place in flash memory, and may copy
// code to a lower address, which is then the base.
func elfBase(f *elf.File) (base uint64) {
	const load, executable = 1, 1
	isFirst := true
	for _, s := range f.Segments {
		if s.Type != load {
			continue
		}
		isLowerCode := s.Flags&executable != 0 && s.MemSize > 0 && s.Addr < base
		if isFirst || isLowerCode {
			base, isFirst = s.Addr, false
		}
	}
	return base
}
