package build

import (
	"fmt"

	"symkeep/internal/crash/addrmap"
	"symkeep/internal/symfile/dwarf/functions"
	"symkeep/internal/symfile/macho"
	"symkeep/internal/symid"
)

func readMachO(in Input, w *addrmap.Writer) error {
	f, err := macho.Parse(in.File, in.File.Size())
	if err != nil {
		return err
	}
	s, err := sliceOf(f, in.UUID)
	if err != nil {
		return err
	}
	w.Base = machoBase(s)
	if err := addDWARF(in, functions.Module{File: s, Code: s.Code()}, w); err != nil {
		return err
	}
	rules, err := addGoOfMachO(in, s, w)
	if err != nil {
		return err
	}
	damaged, err := s.Rules(w.Base, rules)
	if w.Damaged += damaged; err != nil {
		return err
	}
	if err := s.CodeSymbols(w.Base, w); err != nil {
		return err
	}
	return w.AddCalls(s.Calls(w.Base))
}

func sliceOf(f *macho.File, uuid symid.GUID) (*macho.Slice, error) {
	if uuid == (symid.GUID{}) && len(f.Slices) == 1 {
		return &f.Slices[0], nil
	}
	var found []symid.GUID
	for i := range f.Slices {
		s := &f.Slices[i]
		if s.HasUUID && s.UUID == uuid {
			return s, nil
		}
		found = append(found, s.UUID)
	}
	return nil, fmt.Errorf("the Mach-O file has the UUIDs %v, expected %v", found, uuid)
}

// machoBase returns the address of the segment __TEXT.
func machoBase(s *macho.Slice) uint64 {
	for _, segment := range s.Segments {
		if segment.Name == "__TEXT" {
			return segment.Address
		}
	}
	return 0
}
