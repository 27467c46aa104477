package build

import (
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/symfile/pdb"
	"symkeep/internal/symfile/portablepdb"
)

func readPDB(in Input, w *addrmap.Writer) error {
	f, err := pdb.Open(in.File, in.File.Size())
	if err != nil {
		return err
	}
	return addPDB(f, w)
}

func readMSFZ(in Input, w *addrmap.Writer) error {
	f, _, err := pdb.OpenMSFZ(in.File, in.File.Size())
	if err != nil {
		return err
	}
	return addPDB(f, w)
}

// addPDB leaves w.Base at 0, because a PDB does not have the base of its image.
func addPDB(f *pdb.File, w *addrmap.Writer) error {
	damaged, err := f.Functions(w)
	if w.Damaged += damaged; err != nil {
		return err
	}
	damaged, err = f.Rules(w)
	w.Damaged += damaged
	return err
}

func readPortablePDB(in Input, w *addrmap.Writer) error {
	f, err := portablepdb.Open(in.File, in.File.Size())
	if err != nil {
		return err
	}
	w.Damaged, err = f.Functions(w)
	return err
}
