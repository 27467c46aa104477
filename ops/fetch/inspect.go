package fetch

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/macho"
	"symkeep/internal/symfile/pe"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

// A file is a local file, with the facts that lead to the other files of its module.
type file struct {
	validate.Identity
	path string
	name string // from which its keys follow
	size int64

	image    bool   // it is a program or library
	fixed    bool   // ELF: it is not position-independent
	main     bool   // it is a program, and no library
	fromGo   bool   // ELF: the Go linker has made it
	dwarf    bool   // it has DWARF
	split    bool   // a part of its DWARF is in a .dwp file
	soname   string // ELF: the name by which programs load it
	checksum string // PE: the header SymbolChecksum for its portable PDB
}

// inspect reads a file. Damage is no error, but leaves facts unknown.
func inspect(path string) (*file, error) {
	r, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	fi, err := r.Stat()
	if err != nil {
		return nil, err
	}
	return inspectContent(r, fi.Size(), path)
}

func inspectContent(r io.ReaderAt, size int64, path string) (_ *file, err error) {
	f := &file{path: path, name: path, size: size}
	if f.Identity, err = validate.Identify(r, f.size, filepath.Base(path)); err != nil {
		return nil, &api.FileError{File: path, Err: err}
	}
	if f.Class != validate.ClassSymbol {
		return f, nil
	}
	switch f.Format {
	case symfile.ELF:
		if e, err := elf.Parse(r, f.size); err == nil {
			f.image, f.dwarf, f.soname = e.Executable(), e.DebugInfo() != nil, e.Soname()
			f.fixed = e.Type == elf.TypeExec
			f.fromGo = e.GoProgram()
			f.main = f.fixed || f.soname == "" && e.Section(".interp") != nil // libc has both
			f.split = f.ref(validate.RefDWO) != nil || namesDWO(e)
		}
	case symfile.PE:
		if p, err := pe.Open(r, f.size); err == nil {
			f.image, f.dwarf, f.checksum = true, p.HasDWARF(), pdbChecksum(p)
			f.main = strings.EqualFold(filepath.Ext(path), ".exe")
		}
	case symfile.MachO, symfile.FatMachO:
		if m, err := macho.Parse(r, f.size); err == nil {
			f.image, f.dwarf = m.Slices[0].Type != macho.TypeDSYM, m.Slices[0].Dwarf() != nil
			f.main = m.Slices[0].Type == macho.TypeExecute
		}
	}
	return f, nil
}

// namesDWO reports whether the strings of the DWARF data name a .dwo file. validate.Identify reads only the first unit, which may
// come from a library that was compiled without split DWARF.
func namesDWO(f *elf.File) bool {
	names := f.Section(".debug_str")
	if names == nil || f.Section(".debug_addr") == nil { // all split units have a table of addresses
		return false
	}
	r, _, err := f.Open(names)
	if err != nil {
		return false
	}
	defer r.Close()
	for in := bufio.NewReaderSize(io.LimitReader(r, maxStrings), 64<<10); err == nil || errors.Is(err, bufio.ErrBufferFull); {
		var name []byte
		if name, err = in.ReadSlice(0); bytes.HasSuffix(name, []byte(".dwo\x00")) {
			return true
		}
	}
	return false
}

// maxStrings bounds the bytes that namesDWO reads. Offsets into the strings usually have 32 bits.
const maxStrings = 4 << 30

// pdbChecksum returns the checksum without which NuGet's symbol server refuses the portable PDB of an image.
// Source: dotnet/symstore, HttpSymbolStore.cs.
func pdbChecksum(f *pe.File) string {
	entries, _ := f.Debug()
	for _, e := range entries {
		if e.Type != pe.DebugPDBChecksum {
			continue
		}
		if sum, err := f.Checksum(e); err == nil && slices.Contains([]string{"SHA256", "SHA384", "SHA512"}, sum.Algorithm) {
			return fmt.Sprintf("%s:%x", sum.Algorithm, sum.Digest)
		}
	}
	return ""
}

func (f *file) has(k symid.Key) bool {
	return slices.ContainsFunc(f.Keys, func(own catalog.RankedKey) bool { return own.Key.Index() == k.Index() })
}

// ref returns the first reference of a kind, or nil.
func (f *file) ref(kind validate.RefKind) *validate.Ref {
	if i := slices.IndexFunc(f.Refs, func(r validate.Ref) bool { return r.Kind == kind }); i >= 0 {
		return &f.Refs[i]
	}
	return nil
}

// namesPDB reports whether a PE image has a record with the GUID of a key.
func (f *file) namesPDB(k symid.Key) bool {
	return slices.ContainsFunc(f.Refs, func(r validate.Ref) bool { return strings.HasPrefix(k.ID, string(r.Debug.GUID[:])) })
}

// pdbKeys returns the keys under which a server may have the debug information of a PE image. It returns none for other files.
func (f *file) pdbKeys() (keys []symid.Key) {
	if r := f.ref(validate.RefPortablePDB); r != nil { // Microsoft's server has many of them converted to Windows PDBs of age 1
		return []symid.Key{symid.PDBKey(r.Name, r.Debug), symid.PDBKey(r.Name, symid.DebugID{GUID: r.Debug.GUID, Age: 1})}
	}
	r := f.ref(validate.RefPDB)
	if r == nil || r.Debug.GUID.IsZero() {
		return nil
	}
	if r.Name != "" {
		keys = append(keys, symid.PDBKey(r.Name, r.Debug))
	}
	if r.Name == "" || f.ref(validate.RefDebugLink) != nil { // from MinGW: gdb uses the GUID as the build id of the DWARF file
		keys = append(keys, symid.BuildIDKey(symid.BuildID(r.Debug.GUID[:]), symid.Debuginfo, ""))
	}
	return keys
}
