// Package shareaudit makes Windows binaries for tests of the file share, and compares a share with what HTTP serves. It reads a share
// as its clients do, and uses none of the code that writes one.
package shareaudit

import (
	"fmt"
	"os"
	"path/filepath"

	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
)

// A Module is the result of one link. Its number determines its IDs.
type Module struct {
	Name string // without an extension
	No   int
}

// A Form is one of the files of a module.
type Form int

// Forms.
const (
	DLL Form = iota
	FullPDB
	StrippedPDB
	Breakpad
	Forms // their number
)

// A Request is the path NAME/ID/NAME.
type Request struct{ Name, ID string }

func (m Module) guid() symid.GUID {
	return symid.GUID{0xAB, byte(m.No >> 16), byte(m.No >> 8), byte(m.No), 15: 1}
}

// Request returns the path at which debuggers ask for the DLL, or for the PDB.
func (m Module) Request(f Form) Request {
	if f == DLL {
		return Request{m.Name + ".dll", fmt.Sprintf("%08X3000", 0x5A000000+m.No)}
	}
	return Request{m.Name + ".pdb", m.guid().String() + "1"}
}

// Bytes returns the content of a file.
func (m Module) Bytes(f Form) []byte {
	switch f {
	case DLL:
		record := symfiletest.CodeView{GUID: m.guid(), Age: 1, Path: m.Name + ".pdb"}
		return symfiletest.PE{Timestamp: uint32(0x5A000000 + m.No), Records: []symfiletest.CodeView{record}}.Bytes()
	case FullPDB:
		compiland := symfiletest.Module{Name: "a.obj", Symbols: 100, Lines: true}
		return symfiletest.PDB{BlockSize: 512, GUID: m.guid(), Age: 1, Types: 3, Modules: []symfiletest.Module{compiland}}.Bytes()
	case StrippedPDB:
		return symfiletest.PDB{BlockSize: 512, GUID: m.guid(), Age: 1, Flags: 2}.Bytes()
	}
	return fmt.Appendf(nil, "MODULE windows x86_64 %s1 %s.pdb\nFILE 0 f.c\nFUNC 1000 10 0 f\n1000 10 1 0\n", m.guid(), m.Name)
}

// Write creates a file in dir, which may be missing. stem is its name without the extension, such as m.Name in another letter case.
func (m Module) Write(f Form, dir, stem string) error {
	extension := [Forms]string{".dll", ".pdb", ".pdb", ".sym"}[f]
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, stem+extension), m.Bytes(f), 0o644)
}
