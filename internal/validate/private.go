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

// CodePrivate is the finding for a file that customers must not get. It is reported only if a policy denies it.
const CodePrivate = "GEN-PRIVATE"

// checkPrivate reports each file that has more than code, names of functions and unwind rules. It opens the files again, because their
// qualities omit debug information that is damaged, or covers little of the code.
func checkPrivate(p *pkg) error {
	if !p.denies(CodePrivate) {
		return nil
	}
	for _, s := range p.subjects {
		neverUploaded := s.ignored && !s.BuildSystem
		if neverUploaded || s.Stored || s.size == 0 || s.Source == "" && (s.Class == ClassIndex || bundleList(s.Path)) {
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

// privateContent says what is private in a file, or returns "". A format that it does not know counts as private.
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
		return privateRecords(io.NewSectionReader(r, 0, s.size))
	case symfile.Metadata:
		return "is a portable PDB, which always contains private symbols", nil
	case symfile.PerfMap:
		return "", nil
	}
	return "may contain private symbols or source code, because symkeep cannot inspect this file type", nil
}

// privateSections are the sections of DWARF with names, lines or source text. Each may remain if a tool removes only the others.
var privateSections = []string{"info", "types", "line", "line_str", "str", "macro", "macinfo", "pubtypes"}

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

func privateMachO(f *macho.File, err error) (what string, _ error) {
	for i := 0; err == nil && what == "" && i < len(f.Slices); i++ {
		what, err = privateDWARF(&f.Slices[i], nil)
	}
	return what, err
}

// privatePDB does not rely on the flag that says that a PDB is stripped, because tools add types and sources to such files.
func privatePDB(f *pdb.File, err error) (string, error) {
	if err != nil {
		return "", err
	}
	contents, err := f.CheckModules()
	if err = cmp.Or(err, f.InfoErr, f.Info.NamesErr, f.DBIErr); err != nil {
		return "", err
	}
	for m, err := range f.Modules() {
		if err == nil {
			err = contents.Check(m)
		}
		if err != nil || contents.Lines || contents.Vars > 0 || contents.Procs > 0 && !f.DBI.Stripped {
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

func privateRecords(r io.Reader) (string, error) {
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
