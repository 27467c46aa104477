package dumps

import (
	"os"
	"path"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/symfile/assembly"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/minidump"
	"symkeep/internal/symfile/pe"
	"symkeep/internal/symid"
)

// This file finds the managed assemblies in dumps of .NET processes, because lists of modules do not contain them.

// minidumpAssemblies returns the assemblies in the memory of a minidump that are not in its list of modules.
// It returns none if the list of memory ranges is damaged, so that the modules are still shown.
func minidumpAssemblies(f *os.File, size int64, d *minidump.Dump) (ms []loaded.Module) {
	memory, err := minidump.Memory(f, size)
	if err != nil {
		return nil
	}
	for _, a := range assembly.Find(memory, nil) {
		if !slices.ContainsFunc(d.Modules, func(m minidump.Module) bool {
			return a.Base >= m.Base && a.Base-m.Base < uint64(max(m.Code.ImageSize, 1))
		}) {
			ms = append(ms, assemblyModule(a, a.Name))
		}
	}
	return ms
}

// coreAssemblies returns the assemblies in a core dump. An assembly that was mapped from a file has the name
// of the file. It is listed even if its headers are not in the dump.
func coreAssemblies(core *elf.File) ([]loaded.Module, error) {
	files, err := core.CoreFiles()
	if err != nil {
		return nil, err
	}
	var places []uint64
	names := map[uint64]string{}
	for _, f := range files {
		places = append(places, f.Start)
		names[f.Start] = symid.BaseName(f.Path)
	}
	memory := core.CoreMemory()
	var ms []loaded.Module
	found := map[string]bool{}
	for _, a := range assembly.Find(memory, places) {
		name := a.Name
		if file := names[a.Base]; isAssemblyName(file) {
			name = file
		}
		found[name] = true
		ms = append(ms, assemblyModule(a, name))
	}
	for _, f := range files {
		var magic [2]byte
		name := names[f.Start]
		if _, err := memory.ReadAt(magic[:], int64(f.Start)); err == nil && isAssemblyName(name) && magic == [2]byte{} && !found[name] {
			ms = append(ms, loaded.Module{Name: name, Vendor: loaded.IsVendorAssembly(name), Problem: "the module's ID is unknown because its headers are not in the dump; dumps from dotnet-dump and createdump include them"})
		}
	}
	return ms, nil
}

func isAssemblyName(file string) bool {
	ext := strings.ToLower(path.Ext(file))
	return ext == ".dll" || ext == ".exe"
}

// assemblyModule returns the module for an assembly. An image that was compiled ahead of time may also refer
// to the PDB of its native code, which debuggers do not request.
func assemblyModule(a assembly.Assembly, name string) loaded.Module {
	m := loaded.Module{Name: name, Vendor: loaded.IsVendorAssembly(name)}
	m.Add(api.KeyImage, symid.PEKey(name, a.Code))
	portable := slices.ContainsFunc(a.Debug, func(cv pe.CodeView) bool { return cv.Portable })
	for _, cv := range a.Debug {
		if cv.Portable == portable {
			m.Add(api.KeyDebug, symid.PDBKey(cv.Name(), cv.DebugID()))
		}
	}
	if len(m.Keys) == 0 {
		m.Problem = "the dump does not include the module's ID"
	}
	return m
}
