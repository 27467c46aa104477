package build

import (
	"bytes"
	"fmt"
	"io"
	"slices"

	"symkeep/internal/crash/addrmap"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symfile/debuginfo"
	"symkeep/internal/symfile/dwarf/functions"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symid"
)

// errRelocatable is the error for kernel modules and object files.
var errRelocatable = errmsg.New(nil, remedy.Say("use eu-addr2line or gdb instead"),
	"relocatable ELF files, such as kernel modules, cannot be symbolicated because they have no fixed addresses")

// addDWARF adds the functions of m, for which the caller has set the files and the code. w.Base is set already.
func addDWARF(in Input, m functions.Module, w *addrmap.Writer) error {
	m.Base, m.TempDir, m.Unreadable = w.Base, in.TempDir, unreadable(w)
	gaps, err := functions.Read(m, w)
	w.Damaged += gaps.Damaged
	w.LacksSplit = gaps.LacksSplit
	return err
}

// unreadable returns a function that reports whether Readable fails on a name of C++. Demangling is expensive, so it tries each name
// once, and only if the name may have an expression. Compilers disagree about the mangling of those.
func unreadable(w *addrmap.Writer) func([]byte) bool {
	failed := map[debuginfo.Text]bool{}
	return func(name []byte) bool {
		has := func(code string) bool { return bytes.Contains(name, []byte(code)) }
		if !bytes.HasPrefix(name, []byte("_Z")) || !has("X") && !has("DT") && !has("Dt") {
			return false
		}
		number := w.Name(name)
		if _, tried := failed[number]; !tried {
			failed[number] = Readable(string(name)) == string(name)
		}
		return failed[number]
	}
}

// addELFDWARF is addDWARF for an ELF file, which may have a dwz and a dwp file.
func addELFDWARF(in Input, f *elf.File, w *addrmap.Writer) (err error) {
	m := functions.Module{File: f, Code: f.Code()}
	if link, _ := f.AltLink(); link != nil && in.Dwz != nil { // a damaged link costs only the names in the dwz file
		if m.Common, err = openDwz(in.Dwz, link.BuildID); err != nil {
			return fmt.Errorf("dwz file: %w", err)
		}
	}
	if in.Dwp != nil {
		if m.Package, err = elf.Parse(in.Dwp, in.Dwp.Size()); err != nil {
			return fmt.Errorf("dwp file: %w", err)
		}
	}
	return addDWARF(in, m, w)
}

// openDwz checks the build id, because references into another file would give wrong names.
func openDwz(file *io.SectionReader, want symid.BuildID) (*elf.File, error) {
	f, err := elf.Parse(file, file.Size())
	if err != nil {
		return nil, err
	}
	id, err := f.Identity()
	if err == nil && !slices.Contains(id.BuildIDs, want) {
		err = fmt.Errorf("found build IDs %v, expected %v", id.BuildIDs, want)
	}
	return f, err
}
