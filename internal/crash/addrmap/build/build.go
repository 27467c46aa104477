// Package build makes the index of a symbol file. It recognizes the format, and lets the readers below package symfile fill an
// addrmap.Writer. Each format has a file here.
//
// The package parses and demangles foreign bytes, so a node calls it only in the child process. Commands also call Unwinding.
package build

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"symkeep/internal/crash/addrmap"
	"symkeep/internal/symfile"
	"symkeep/internal/symid"
)

// ErrFormat says that a file has a format without code, or one that no reader supports.
var ErrFormat = errors.New("not an ELF, Mach-O, PE, PDB or Breakpad file")

// Input names the files of one index.
type Input struct {
	File *io.SectionReader
	// UUID selects the slice of a Mach-O file. It may be zero if the file has only one. Other formats ignore it.
	UUID symid.GUID
	// Dwz and Dwp are the common file of dwz and the package of split DWARF that belong to an ELF file, or nil.
	Dwz, Dwp *io.SectionReader
	// TempDir is a folder for large unpacked sections and for names. If it is empty, the folder of the system is used.
	TempDir string
}

// size returns the bytes of all files.
func (in Input) size() (size int64) {
	for _, f := range []*io.SectionReader{in.File, in.Dwz, in.Dwp} {
		if f != nil {
			size += f.Size()
		}
	}
	return size
}

// namesInMemory is how many bytes of names a build collects before it uses the disk.
const namesInMemory = 32 << 20

// Index writes the index of in.File to out. A damaged part of the file costs only its own functions, and counts in
// addrmap.Info.Damaged. After an error, the caller discards what was written.
func Index(in Input, out io.Writer) (err error) {
	format, err := symfile.Sniff(in.File, in.File.Size())
	if err != nil {
		return err
	}
	read, ok := readers[format]
	if !ok {
		return ErrFormat
	}
	w := addrmap.NewWriter(Readable)
	w.SpillTo(addrmap.Spill{Dir: in.TempDir, After: namesInMemory, Limit: in.size()})
	defer func() { err = cmp.Or(w.Close(), err) }() // a reader may have taken the error of the disk for damage
	if err := read(in, w); err != nil {
		return err
	}
	if err := w.Finish(out); err != nil {
		return fmt.Errorf("write the index: %w", err)
	}
	return nil
}

var readers = map[symfile.Format]func(Input, *addrmap.Writer) error{
	symfile.ELF:      readELF,
	symfile.MachO:    readMachO,
	symfile.FatMachO: readMachO,
	symfile.PE:       readPE,
	symfile.PDB7:     readPDB,
	symfile.MSFZ:     readMSFZ,
	symfile.Metadata: readPortablePDB,
	symfile.Breakpad: readBreakpad,
}
