package build

import (
	"symkeep/internal/crash/addrmap"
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
	code, err := f.Calls(w.Base)
	if err != nil {
		return err
	}
	return w.AddCalls(code)
}

// elfBase returns the address of the first PT_LOAD segment.
func elfBase(f *elf.File) uint64 {
	const load = 1
	for _, s := range f.Segments {
		if s.Type == load {
			return s.Addr
		}
	}
	return 0
}
