package validate

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/breakpad"
	"symkeep/internal/symfile/dwarf"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/macho"
	"symkeep/internal/symfile/pdb"
	"symkeep/internal/symfile/pe"
	"symkeep/internal/symfile/wasm"
)

// CodePrivate is the finding code for a file that must not be published to customers. It is reported only if a policy denies it.
const CodePrivate = "GEN-PRIVATE"

// checkPrivate reports every file that contains more than code, function names and unwind info. It reopens the files, because their
// recorded qualities omit debug info that is corrupt or covers little of the code.
func checkPrivate(p *pkg) error {
	if !p.denies(CodePrivate) {
		return nil
	}
	for _, s := range p.subjects {
		neverUploaded := s.ignored && !s.BuildSystem
		isMetadata := s.Source == "" && (s.Class == ClassIndex || bundleList(s.Path))
		if neverUploaded || isMetadata || s.Stored || s.size == 0 {
			continue
		}
		in, c, err := p.open(s)
		if err != nil {
			return err
		}
		what, err := s.privateContent(in)
		c.Close()
		switch {
		case in.failure() != nil:
			return fmt.Errorf("check %q: %w", s.Path, in.failure())
		case err != nil:
			s.add(CodePrivate, 0, "is corrupt, so it cannot be checked for private symbols")
		case what != "":
			s.add(CodePrivate, 0, "%s", what)
		}
	}
	return nil
}

// privateContent describes the private content of a file, or returns "" if it has none. Unknown formats are treated as private.
func (s *subject) privateContent(r io.ReaderAt) (string, error) {
	if s.Source != "" || s.Kind == catalog.KindSource {
		return "is a source file", nil
	}
	if facts, ok := s.facts.(*peFacts); ok && facts.embedded {
		return "contains an embedded portable PDB", nil
	}
	switch s.Format {
	case symfile.PE:
		return privateDWARF(pe.Open(r, s.size))
	case symfile.ELF:
		return privateELF(elf.Parse(r, s.size))
	case symfile.Wasm:
		return privateDWARF(wasm.Parse(r, s.size))
	case symfile.MachO, symfile.FatMachO:
		return privateMachO(macho.Parse(r, s.size))
	case symfile.PDB7:
		return privatePDB(pdb.Open(r, s.size))
	case symfile.MSFZ:
		f, _, err := pdb.OpenMSFZ(r, s.size)
		return privatePDB(f, err)
	case symfile.Breakpad:
		return privateBreakpad(io.NewSectionReader(r, 0, s.size))
	case symfile.Metadata:
		return "is a portable PDB, which always contains private symbols", nil
	case symfile.PerfMap:
		return "", nil
	}
	return "may contain private symbols or source code, because symkeep cannot inspect this file type", nil
}

// privateSections lists the DWARF sections that contain names, lines or source text. A tool may strip some and leave the others.
var privateSections = []string{"info", "types", "line", "line_str", "str", "macro", "macinfo", "pubtypes"}

// privateDWARF describes the first private DWARF section in f, or returns "". Like the functions below, it takes both results of a parser,
// and passes on the parser's error.
func privateDWARF(f dwarf.File, err error) (string, error) {
	if err != nil {
		return "", err
	}
	for _, name := range privateSections {
		if found := slices.Concat(f.DebugSections(name), f.DebugSections(name+".dwo")); len(found) > 0 {
			return "contains DWARF debug info in " + found[0].Name, nil
		}
	}
	return "", nil
}

// privateELF describes the DWARF, stabs, CTF or BTF debug info in f, or returns "" if there is none.
func privateELF(f *elf.File, err error) (string, error) {
	if err != nil {
		return "", err
	}
	for _, c := range f.Sections {
		if slices.Contains([]string{".stab", ".ctf", ".BTF"}, c.Name) && c.HasContent() { // strip does not remove the types in the last two
			return "contains debug info in " + c.Name, nil
		}
	}
	return privateDWARF(f, nil)
}

// privateMachO describes the first private DWARF section in any slice of f, or returns "".
func privateMachO(f *macho.File, err error) (string, error) {
	if err != nil {
		return "", err
	}
	for i := range f.Slices {
		what, err := privateDWARF(&f.Slices[i], nil)
		if what != "" || err != nil {
			return what, err
		}
	}
	return "", nil
}

// privatePDB describes the private symbols, types or sources in f, or returns "". The PDB's stripped flag is not enough, because tools can
// add types and sources to a stripped PDB.
func privatePDB(f *pdb.File, err error) (string, error) {
	if err != nil {
		return "", err
	}
	contents, err := f.CheckModules()
	if err != nil {
		return "", err
	}
	if err := cmp.Or(f.InfoErr, f.Info.NamesErr, f.DBIErr); err != nil {
		return "", err
	}
	for m, err := range f.Modules() {
		if err == nil {
			err = contents.Check(m)
		}
		hasPrivateFunctions := contents.Procs > 0 && !f.DBI.Stripped
		hasPrivateSymbols := contents.Lines || contents.Vars > 0 || hasPrivateFunctions
		if err != nil || hasPrivateSymbols {
			return "contains private symbols", err
		}
	}
	switch {
	case f.Types() > 0:
		return "contains type information", nil
	case hasSources(f):
		return "contains source files or links to them", nil
	}
	return "", nil
}

// privateBreakpad describes the line and inline records in a Breakpad file, or returns "" if there are none.
func privateBreakpad(r io.Reader) (string, error) {
	var damage error
	facts, err := breakpad.Scan(r, &symRecords{}, func(e *breakpad.RecordError) bool {
		damage = e
		return true
	})
	if facts.Lines+facts.Inlines > 0 {
		return "contains line records", nil
	}
	return "", cmp.Or(err, damage, facts.ModuleErr)
}
