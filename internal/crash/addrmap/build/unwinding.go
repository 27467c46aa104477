package build

import (
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/calls"
	"symkeep/internal/symfile/cfi"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/macho"
	"symkeep/internal/symfile/pe"
)

// Unwinding passes the unwind tables of an ELF, PE or Mach-O image to sink, and returns its code. It reads no names, so its time and
// memory are bounded.
func Unwinding(in Input, sink cfi.Sink) (calls.Image, error) {
	format, err := symfile.Sniff(in.File, in.File.Size())
	switch {
	case err != nil:
		return calls.Image{}, err
	case format == symfile.ELF:
		return unwindingOfELF(in, sink)
	case format == symfile.PE:
		return unwindingOfPE(in, sink)
	case format == symfile.MachO || format == symfile.FatMachO:
		return unwindingOfMachO(in, sink)
	}
	return calls.Image{}, ErrFormat
}

func unwindingOfELF(in Input, sink cfi.Sink) (calls.Image, error) {
	f, err := elf.Parse(in.File, in.File.Size())
	if err != nil {
		return calls.Image{}, err
	}
	if _, err := f.Rules(elfBase(f), sink); err != nil {
		return calls.Image{}, err
	}
	return f.Calls(elfBase(f))
}

func unwindingOfPE(in Input, sink cfi.Sink) (calls.Image, error) {
	f, err := pe.Open(in.File, in.File.Size())
	if err != nil {
		return calls.Image{}, err
	}
	if _, err := f.Rules(sink); err != nil {
		return calls.Image{}, err
	}
	_, err = f.DWARFRules(sink)
	return f.Calls(), err
}

func unwindingOfMachO(in Input, sink cfi.Sink) (calls.Image, error) {
	f, err := macho.Parse(in.File, in.File.Size())
	if err != nil {
		return calls.Image{}, err
	}
	s, err := sliceOf(f, in.UUID)
	if err != nil {
		return calls.Image{}, err
	}
	_, err = s.Rules(machoBase(s), sink)
	return s.Calls(machoBase(s)), err
}
