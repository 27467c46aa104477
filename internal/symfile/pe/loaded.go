package pe

import "io"

// OpenLoaded is Open for an image in the memory of a process, where each section lies at its relative address. r starts at the base.
func OpenLoaded(r io.ReaderAt, size int64) (*File, error) {
	f, err := Open(r, size)
	if err != nil {
		return nil, err
	}
	f.SymbolsOff, f.SymbolCount = 0, 0 // the loader does not map them
	for i := range f.Sections {
		if s := &f.Sections[i]; s.RawOffset != 0 {
			s.RawOffset = s.VirtualAddress
		}
	}
	return f, nil
}
