package pe

import "io"

// OpenLoaded is like Open for an image in process memory, where each section is at its RVA. r must start at the image base.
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
