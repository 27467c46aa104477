package dumps

import (
	"encoding/binary"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/minidump"
	"symkeep/internal/symid"
)

// A module collects the keys of a Module.
type module struct {
	name    string
	path    string
	arch    string
	system  bool
	vendor  bool
	keys    []moduleKey
	problem string
}

// A moduleKey is a key that a debugger may request. If a module has several keys with one role, one of them
// is enough.
type moduleKey struct {
	role api.KeyRole
	key  symid.Key
}

// add adds a key if its name is valid in a lookup path.
func (m *module) add(r api.KeyRole, k symid.Key) {
	if _, err := symid.ParseQuery(k.Query()); k.Valid() == nil && err == nil {
		m.keys = append(m.keys, moduleKey{r, k})
	}
}

// modulesSubject returns the keys of all modules. A module that was loaded twice is listed once.
func modulesSubject(ms []module) Subject {
	s := Subject{Modules: []Module{}}
	seen := map[string]bool{}
	for _, m := range ms {
		id := m.name
		for _, k := range m.keys {
			id += "\x00" + string(k.key.Index())
		}
		if seen[id] {
			continue
		}
		seen[id] = true
		out := Module{Name: m.name, Arch: m.arch, System: m.system, Vendor: m.vendor, Problem: m.problem, Path: m.path}
		for _, k := range m.keys {
			out.Roles, out.Keys = append(out.Roles, k.role), append(out.Keys, k.key)
			s.Queries = append(s.Queries, api.FindQuery{Q: k.key.Query(), Name: m.name})
		}
		s.Modules = append(s.Modules, out)
	}
	return s
}

// vdso has the names of a page that the kernel provides. It is not in any file, so nobody can push it.
var vdso = map[string]bool{"linux-gate.so": true, "linux-gate.so.1": true, "linux-vdso.so": true, "linux-vdso.so.1": true, "[vdso]": true}

// minidumpModules returns the modules of a minidump that somebody can push.
func minidumpModules(d *minidump.Dump) []module {
	var ms []module
	for _, from := range d.Modules {
		if m := minidumpModule(d, from); !vdso[m.name] {
			ms = append(ms, m)
		}
	}
	return ms
}

// minidumpModule returns a module with its keys. The keys depend on the system: the same record contains the id of a PDB on
// Windows, a part of the build id on Linux, and a UUID on macOS.
func minidumpModule(d *minidump.Dump, from minidump.Module) module {
	m := module{name: symid.BaseName(from.Name), path: from.Name, vendor: isVendorPath(from.Name)}
	switch {
	case from.Debug.Record == minidump.ELF:
		m.addBuildID(from.Debug.BuildID)
	case d.OS == minidump.MacOS || d.OS == minidump.IOS:
		m.addUUID(from.Debug)
	case d.OS == minidump.Windows || (d.OS == "" && from.Code.Timestamp != 0):
		m.addWindows(from)
	default:
		m.addBreakpad(from.Debug)
	}
	if len(m.keys) == 0 {
		m.problem = "the dump holds no id of it"
		if from.Damage != nil {
			m.problem = from.Damage.Error()
		}
	}
	return m
}

// addBuildID adds the keys of an ELF file: the executable, the debug file and the Breakpad file.
func (m *module) addBuildID(id symid.BuildID) {
	if strings.Trim(string(id), "\x00") == "" {
		return
	}
	m.add(api.KeyImage, symid.BuildIDKey(id, symid.Executable, m.name))
	m.add(api.KeyDebug, symid.BuildIDKey(id, symid.Debuginfo, m.name))
	m.add(api.KeySym, symid.BreakpadKey(m.name, id.DebugID(binary.LittleEndian)))
}

// addUUID adds the keys of a Mach-O file: the executable, the debug file and the Breakpad file.
func (m *module) addUUID(cv minidump.CodeView) {
	if cv.Record != minidump.RSDS || cv.GUID.IsZero() {
		return
	}
	m.add(api.KeyImage, symid.MachOKey(cv.GUID, symid.Executable, m.name))
	m.add(api.KeyDebug, symid.MachOKey(cv.GUID, symid.Debuginfo, m.name))
	m.addBreakpad(cv)
}

// addWindows adds the key of a PE image, which has its timestamp and size, and the keys of its PDB. A managed
// image also has a record of age 1, but the key of its portable PDB has another age.
func (m *module) addWindows(from minidump.Module) {
	if from.Code != (symid.CodeID{}) {
		m.add(api.KeyImage, symid.PEKey(m.name, from.Code))
	}
	cv := from.Debug
	if cv.Record == minidump.NoRecord && from.Code != (symid.CodeID{}) { // rust-minidump then requests this key
		m.add(api.KeySym, symid.TextByCodeKey(m.name, from.Code))
	}
	pdb := symid.BaseName(cv.Path)
	if cv.Record == minidump.NB10 { // the key has the same form as the key of an image
		m.add(api.KeyDebug, symid.PEKey(pdb, symid.CodeID{Timestamp: cv.Signature, ImageSize: cv.Age}))
	}
	if cv.Record != minidump.RSDS || cv.GUID.IsZero() {
		return
	}
	m.add(api.KeyDebug, symid.PDBKey(pdb, symid.DebugID{GUID: cv.GUID, Age: cv.Age}))
	if cv.Age == 1 {
		m.add(api.KeyDebug, symid.PDBKey(pdb, symid.DebugID{GUID: cv.GUID, Age: symid.PortableAge}))
	}
	m.addBreakpad(cv)
}

// addBreakpad adds the key of the Breakpad file. For an ELF file, older dumps only contain the first 16 bytes
// of the build id, which are enough for this key.
func (m *module) addBreakpad(cv minidump.CodeView) {
	if cv.Record != minidump.RSDS || cv.GUID.IsZero() {
		return
	}
	file := symid.BaseName(cv.Path)
	if file == "" {
		file = m.name
	}
	m.add(api.KeySym, symid.BreakpadKey(file, symid.DebugID{GUID: cv.GUID, Age: cv.Age}))
}

// mappedModule returns the module for a file that a core dump lists.
func mappedModule(from elf.Mapped) module {
	m := module{name: symid.BaseName(from.Path), path: from.Path, vendor: isVendorPath(from.Path)}
	for _, id := range from.BuildIDs {
		m.addBuildID(id)
	}
	switch {
	case len(m.keys) > 0:
	case from.Absent:
		m.problem = "its first page is not in the dump, so its build id is not known (see `ulimit -c`, and coredump_filter in core(5); qemu may leave it out)"
	case from.GoID:
		m.problem = "it has no build id: use Go 1.24 or later, or build with -ldflags='-B gobuildid'"
	default:
		m.problem = "it has no build id"
	}
	return m
}
