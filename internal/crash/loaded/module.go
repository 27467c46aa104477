// Package loaded describes the modules that a process had loaded: their keys, and whether they belong to the system.
package loaded

import (
	"encoding/binary"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/minidump"
	"symkeep/internal/symid"
)

// A Module collects the keys of an image that a dump or a report lists.
type Module struct {
	Name    string
	Path    string
	Arch    string
	System  bool
	Vendor  bool
	Keys    []Key
	Problem string
}

// A Key is a key that a debugger may request. If a module has several keys with one role, one of them
// is enough.
type Key struct {
	Role api.KeyRole
	Key  symid.Key
}

// Add adds a key if its name is valid in a lookup path.
func (m *Module) Add(r api.KeyRole, k symid.Key) {
	_, err := symid.ParseQuery(k.Query())
	if err == nil && k.Valid() == nil {
		m.Keys = append(m.Keys, Key{r, k})
	}
}

// VDSO lists the names of the kernel's virtual shared library. It does not exist as a file, so it cannot be pushed.
var VDSO = map[string]bool{"linux-gate.so": true, "linux-gate.so.1": true, "linux-vdso.so": true, "linux-vdso.so.1": true, "[vdso]": true}

// MinidumpModules returns all modules in a minidump except the vDSO.
func MinidumpModules(d *minidump.Dump) []Module {
	var ms []Module
	for _, from := range d.Modules {
		if m := MinidumpModule(d, from); !VDSO[m.Name] {
			ms = append(ms, m)
		}
	}
	return ms
}

// MinidumpModule returns a module with its lookup keys. They depend on the operating system: the same CodeView record contains a PDB ID on
// Windows, part of the build ID on Linux, and a UUID on macOS.
func MinidumpModule(d *minidump.Dump, from minidump.Module) Module {
	m := Module{Name: symid.BaseName(from.Name), Path: from.Name, Vendor: IsVendorModule(from.Name), System: IsJavaFile(from.Name)}
	if d.OS == minidump.Android && androidLibrary().MatchString(from.Name) {
		m.Vendor = true
	}
	switch {
	case from.Debug.Record == minidump.ELF:
		m.AddBuildID(from.Debug.BuildID)
	case d.OS == minidump.MacOS || d.OS == minidump.IOS:
		m.AddUUID(from.Debug)
	case d.OS == minidump.Windows || (d.OS == "" && from.Code.Timestamp != 0):
		m.AddWindows(from)
	default:
		m.addBreakpad(from.Debug)
	}
	if len(m.Keys) == 0 {
		m.Problem = "the dump does not include the module's ID"
		if from.Damage != nil {
			m.Problem = from.Damage.Error()
		}
	}
	return m
}

// AddBuildID adds the keys of an ELF file: the executable, the debug file and the Breakpad file.
func (m *Module) AddBuildID(id symid.BuildID) {
	if strings.Trim(string(id), "\x00") == "" {
		return
	}
	m.Add(api.KeyImage, symid.BuildIDKey(id, symid.Executable, m.Name))
	m.Add(api.KeyDebug, symid.BuildIDKey(id, symid.Debuginfo, m.Name))
	m.Add(api.KeySym, symid.BreakpadKey(m.Name, id.DebugID(binary.LittleEndian)))
}

// AddUUID adds the keys of a Mach-O file: the executable, the debug file and the Breakpad file.
func (m *Module) AddUUID(cv minidump.CodeView) {
	if cv.Record != minidump.RSDS || cv.GUID.IsZero() {
		return
	}
	m.Add(api.KeyImage, symid.MachOKey(cv.GUID, symid.Executable, m.Name))
	m.Add(api.KeyDebug, symid.MachOKey(cv.GUID, symid.Debuginfo, m.Name))
	m.addBreakpad(cv)
}

// AddWindows adds the keys of a PE binary, its PDB and its Breakpad file. A record with age 1 may belong to a .NET assembly, so it also
// gets the key of a portable PDB.
func (m *Module) AddWindows(from minidump.Module) {
	if from.Code != (symid.CodeID{}) {
		m.Add(api.KeyImage, symid.PEKey(m.Name, from.Code))
	}
	cv := from.Debug
	if cv.Record == minidump.NoRecord && from.Code != (symid.CodeID{}) { // rust-minidump then requests this key
		m.Add(api.KeySym, symid.TextByCodeKey(m.Name, from.Code))
	}
	pdb := symid.BaseName(cv.Path)
	if cv.Record == minidump.NB10 { // the key has the same form as the key of an image
		m.Add(api.KeyDebug, symid.PEKey(pdb, symid.CodeID{Timestamp: cv.Signature, ImageSize: cv.Age}))
	}
	if cv.Record != minidump.RSDS || cv.GUID.IsZero() {
		return
	}
	m.Add(api.KeyDebug, symid.PDBKey(pdb, symid.DebugID{GUID: cv.GUID, Age: cv.Age}))
	if cv.Age == 1 {
		m.Add(api.KeyDebug, symid.PDBKey(pdb, symid.DebugID{GUID: cv.GUID, Age: symid.PortableAge}))
	}
	m.addBreakpad(cv)
}

// addBreakpad adds the key of the Breakpad file. For an ELF file, older dumps only contain the first 16 bytes
// of the build id, which are enough for this key.
func (m *Module) addBreakpad(cv minidump.CodeView) {
	if cv.Record != minidump.RSDS || cv.GUID.IsZero() {
		return
	}
	file := symid.BaseName(cv.Path)
	if file == "" {
		file = m.Name
	}
	m.Add(api.KeySym, symid.BreakpadKey(file, symid.DebugID{GUID: cv.GUID, Age: cv.Age}))
}

// MappedModule returns the module for a file that a core dump lists.
func MappedModule(from elf.Mapped) Module {
	m := Module{Name: symid.BaseName(from.Path), Path: from.Path, Vendor: IsVendorPath(from.Path)}
	for _, id := range from.BuildIDs {
		m.AddBuildID(id)
	}
	switch {
	case len(m.Keys) > 0:
	case from.Absent:
		m.Problem = "the module's build ID is unknown because its first page is not in the dump (check `ulimit -c` and " +
			"coredump_filter in core(5); qemu may omit this page)"
	case from.GoID:
		m.Problem = "the module has no build ID: use Go 1.24 or later, or build with -ldflags='-B gobuildid'"
	case from.NotesAbsent:
		m.Problem = "no build ID was found in the parts of the module that the dump contains: link it with -Wl,--build-id"
	default:
		m.Problem = "the module has no build ID"
	}
	return m
}

// LoadedAt converts m to an api.CrashModule with the given address range.
func (m Module) LoadedAt(base, size api.Hex) api.CrashModule {
	out := api.CrashModule{
		Name:    api.Shorten(m.Name),
		Path:    m.Path,
		Base:    base,
		Size:    min(size, ^base),
		System:  m.System || VDSO[m.Name] || IsJavaFile(m.Name),
		Vendor:  m.Vendor,
		Problem: m.Problem,
	}
	for _, k := range m.Keys {
		out.Keys = append(out.Keys, api.ModuleKey{Role: k.Role, Q: k.Key.Query()})
	}
	return out
}
