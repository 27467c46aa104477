package validate

import (
	"symkeep/internal/symfile/dwarf"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/pe"
	"symkeep/internal/symfile/portablepdb"
	"symkeep/internal/symid"
)

// rememberedFacts holds what one check left for the checks across the package: at
// most one of its fields is set. Each mirrors a type of facts field by field, which a
// test wants; a type without a mirror is not remembered.
type rememberedFacts struct {
	PE       *rememberedPE
	PDB      *rememberedPDB
	Portable *portablepdb.ID
	MachO    *rememberedMachO
	ELF      *rememberedELF
	Sym      *symFacts
}

type rememberedPE struct {
	Records    []pe.CodeView
	Checksums  []pe.Checksum
	Embedded   bool
	Assembly   assemblyFacts
	CLRVersion string
	Target     target
}

type rememberedPDB struct {
	ID       symid.DebugID
	Compiler bool
}

type rememberedMachO struct {
	Slices []rememberedSlice
	DSYM   bool
}

type rememberedSlice struct {
	Arch            string
	UUID            symid.GUID
	DWARF, DebugMap bool
}

type rememberedELF struct {
	Machine                   elfMachine
	Text                      *elfText
	Mini                      bool
	Build                     symid.BuildID
	Exe, Split, Debug, DWARF  bool
	Link                      *elf.DebugLink
	Alt                       *elf.AltLink
	Units                     dwarf.Facts // without the faults, which are findings already
	SplitUnits                []uint64
	SplitFile, SplitCollected bool // .dwo, .dwp
	Dart                      bool
	Target                    target
}

// freezeFacts reports false for facts that have no mirror.
func freezeFacts(facts any) (rememberedFacts, bool) {
	switch f := facts.(type) {
	case nil:
		return rememberedFacts{}, true
	case *symFacts:
		return rememberedFacts{Sym: f}, true
	case *peFacts:
		return rememberedFacts{PE: &rememberedPE{f.records, f.checksums, f.embedded, f.assembly, f.clrVersion, f.target}}, true
	case *pdbFacts:
		return rememberedFacts{PDB: &rememberedPDB{f.id, f.compiler}}, true
	case *portableFacts:
		return rememberedFacts{Portable: &f.id}, true
	case *machoFacts:
		m := &rememberedMachO{DSYM: f.dsym}
		for _, sl := range f.slices {
			m.Slices = append(m.Slices, rememberedSlice{sl.arch, sl.uuid, sl.dwarf, sl.debugMap})
		}
		return rememberedFacts{MachO: m}, true
	case *elfFacts:
		units := f.units
		units.Faults = nil
		return rememberedFacts{ELF: &rememberedELF{
			f.machine, f.text, f.mini, f.build, f.exe, f.split, f.debug, f.dwarf, f.link, f.alt, units, f.splitUnits, f.dwo, f.dwp, f.dart, f.target,
		}}, true
	}
	return rememberedFacts{}, false
}

// thaw returns the facts as the check left them.
func (r rememberedFacts) thaw() any {
	switch {
	case r.Sym != nil:
		return r.Sym
	case r.PE != nil:
		return &peFacts{r.PE.Records, r.PE.Checksums, r.PE.Embedded, r.PE.Assembly, r.PE.CLRVersion, r.PE.Target}
	case r.PDB != nil:
		return &pdbFacts{r.PDB.ID, r.PDB.Compiler}
	case r.Portable != nil:
		return &portableFacts{*r.Portable}
	case r.MachO != nil:
		m := &machoFacts{dsym: r.MachO.DSYM}
		for _, sl := range r.MachO.Slices {
			m.slices = append(m.slices, machoSlice{sl.Arch, sl.UUID, sl.DWARF, sl.DebugMap})
		}
		return m
	case r.ELF != nil:
		return r.ELF.thaw()
	}
	return nil
}

func (r *rememberedELF) thaw() *elfFacts {
	return &elfFacts{
		machine: r.Machine, text: r.Text, mini: r.Mini, build: r.Build, exe: r.Exe, split: r.Split, debug: r.Debug, dwarf: r.DWARF, link: r.Link, alt: r.Alt,
		units: r.Units, splitUnits: r.SplitUnits, dwo: r.SplitFile, dwp: r.SplitCollected, dart: r.Dart, target: r.Target,
	}
}
