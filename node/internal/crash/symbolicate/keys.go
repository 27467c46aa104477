package symbolicate

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
)

// maxNames limits the names under which the files with one id are searched.
const maxNames = 8

// errAmbiguous says that a debug id does not identify one build.
var errAmbiguous = errors.New("the debug ID is ambiguous: it contains only the first 16 bytes of a build ID, and several builds match")

// moduleKeys has the lookups for the files of one module, as a debugger would send them. One lookup of each role is enough.
type moduleKeys map[api.KeyRole][]symid.Lookup

func parseKeys(keys []api.ModuleKey) (moduleKeys, error) {
	m := moduleKeys{}
	for _, k := range keys {
		q, err := symid.ParseQuery(k.Q)
		if err != nil || len(q.Lookup.Keys) == 0 {
			return nil, errmsg.Errorf(catalog.ErrInvalid, "invalid key %.200q: expected a lookup path such as app.pdb/ID/app.pdb", k.Q)
		}
		q.Lookup.Keys = q.Keys                       // without the key of the image, if a Breakpad file is named by its image
		if len(keys) == 1 && isPortable(q.Keys[0]) { // an assembly in a trace of .NET. In a dump, it also has the key of its image
			return moduleKeys{k.Role: {q.Lookup}}, nil
		}
		m.addLookup(k.Role, q.Lookup)
	}
	return m, nil
}

// keysOfDebugID returns the keys that the name of a debug file and a debug id lead to. The ids of ELF and Mach-O files have the age 0.
func keysOfDebugID(name string, id symid.DebugID) moduleKeys {
	m := moduleKeys{}
	if id.Age != 0 || strings.HasSuffix(symid.Fold(name), ".pdb") {
		m.add(api.KeyDebug, symid.PDBKey(name, id))
	}
	m.add(api.KeySym, symid.BreakpadKey(name, id))
	return m
}

// add adds a key if it is valid.
func (m moduleKeys) add(role api.KeyRole, k symid.Key) {
	if k.Valid() != nil {
		return
	}
	if l, err := symid.ParseLookup(k.Query()); err == nil {
		m.addLookup(role, l)
	}
}

func (m moduleKeys) addLookup(role api.KeyRole, l symid.Lookup) {
	if len(l.Keys) > 1 && l.Keys[0].Kind == symid.KindStore { // a symbol index may assign the path of an image to another program
		l.Keys = l.Keys[1:]
	}
	if !isPortable(l.Keys[0]) && !slices.ContainsFunc(m[role], func(have symid.Lookup) bool { return have.Keys[0].Index() == l.Keys[0].Index() }) {
		m[role] = append(m[role], l)
	}
}

// first returns the first key of a kind that a lookup of the role has.
func (m moduleKeys) first(role api.KeyRole, kind symid.Kind) (symid.Key, bool) {
	for _, l := range m[role] {
		if l.Keys[0].Kind == kind {
			return l.Keys[0], true
		}
	}
	return symid.Key{}, false
}

// stored returns the keys under which a package may have the file of a role. Upstreams are only asked for the lookups themselves.
func (m moduleKeys) stored(role api.KeyRole) (keys []symid.Key) {
	for _, l := range m[role] {
		keys = append(keys, l.Keys...)
	}
	pdb, ok := m.first(api.KeyDebug, symid.KindPDB)
	switch {
	case ok && role == api.KeyDebug: // MinGW writes the id of a PDB into the image, but the debug information is DWARF
		compressed, _ := pdb.Compressed()
		keys = append(keys, compressed, symid.BuildIDKey(symid.BuildID(pdb.ID), symid.Debuginfo, ""))
	case ok && role == api.KeyImage && len(keys) == 0:
		keys = append(keys, symid.BuildIDKey(symid.BuildID(pdb.ID), symid.Executable, ""))
	}
	return keys
}

// addByDebugID adds the keys of the ELF or Mach-O files of a module of which only the key of the Breakpad file is known.
func (m moduleKeys) addByDebugID(ctx context.Context, l Locator) error {
	text, ok := m.first(api.KeySym, symid.KindBreakpad)
	starts := text.BuildIDStarts()
	if !ok || starts == nil || len(m[api.KeyDebug])+len(m[api.KeyImage]) > 0 {
		return nil
	}
	id := debugIDOf(text)
	if id.GUID.IsZero() {
		return nil
	}
	search := []symid.BareID{{Kind: symid.KindMachO, ID: string(id.GUID[:])}}
	for _, start := range starts { // a shorter build id was padded with zeros
		search = append(search, symid.BareID{Kind: symid.KindBuildID, ID: strings.TrimRight(string(start), "\x00")})
	}
	found, err := l.ServedKeys(ctx, search)
	var build symid.BuildID
	for _, k := range found {
		switch b := symid.BuildID(k.ID); {
		case k.Kind != symid.KindBuildID || b.DebugID(binary.LittleEndian) != id && b.DebugID(binary.BigEndian) != id:
		case build != "" && build != b:
			return errAmbiguous
		default:
			build = b
		}
	}
	for role, artifact := range map[api.KeyRole]symid.Artifact{api.KeyDebug: symid.Debuginfo, api.KeyImage: symid.Executable} {
		if build != "" {
			m.add(role, symid.BuildIDKey(build, artifact, text.Name))
		} else {
			m.add(role, symid.MachOKey(id.GUID, artifact, text.Name))
		}
	}
	return err
}

// addByImage adds the keys of the PDB and the Breakpad file that belong to a PE image of a package. Some dumps have only the timestamp
// and the size of an image.
func (s *Service) addByImage(ctx context.Context, m moduleKeys, image catalog.Candidate) error {
	f, err := s.views(ctx).File(image.Package, image.File)
	if err != nil || f.Kind != catalog.KindPE || len(f.IDs) == 0 || f.IDs[0].DebugID == "" {
		return notLocal(err)
	}
	id, err := symid.ParseDebugID(f.IDs[0].DebugID)
	if err != nil {
		return err
	}
	var names []string
	for _, finding := range f.Findings {
		if name, missing, ok := finding.MissingPDB(); ok && missing == id {
			names = append(names, name)
		}
	}
	pdb := symid.PDBKey("", id)
	compressed, _ := pdb.Compressed()
	for _, start := range []symid.Key{pdb, compressed, symid.BreakpadKey("", id)} {
		for _, k := range s.keysWithID(ctx, start) {
			names = append(names, k.Name)
		}
	}
	if len(names) == 0 { // a file with DWARF has the id without a name
		m.add(api.KeyDebug, symid.BuildIDKey(symid.BuildID(pdb.ID), symid.Debuginfo, ""))
	}
	for _, name := range names {
		m.add(api.KeyDebug, symid.PDBKey(name, id))
		m.add(api.KeySym, symid.BreakpadKey(name, id))
	}
	return nil
}

// isOtherBuild reports whether a PE image refers to another PDB than the module does. If linkers write a fixed timestamp, different
// builds have the same key.
func (s *Service) isOtherBuild(ctx context.Context, m moduleKeys, image catalog.Candidate) bool {
	pdb, ok := m.first(api.KeyDebug, symid.KindPDB)
	if !ok {
		return false
	}
	f, err := s.views(ctx).File(image.Package, image.File)
	if err != nil || len(f.IDs) == 0 || f.IDs[0].DebugID == "" || f.IDs[0].DebugID == debugIDOf(pdb).String() {
		return false
	}
	return !slices.ContainsFunc(f.Keys, func(k symid.Key) bool { return k.ID == pdb.ID }) // an image may have several records
}

// keysWithID returns the keys in the local catalog that differ from k only in their name. Their packages may be in any state.
func (s *Service) keysWithID(ctx context.Context, k symid.Key) (keys []symid.Key) {
	found, _ := s.views(ctx).WithID(k.Kind, k.ID+string(rune(k.Artifact)), maxNames) // it fails only while the node stops
	for _, x := range found {
		if k, err := symid.ParseIndexKey(x); err == nil {
			keys = append(keys, k)
		}
	}
	return keys
}

// debugIDOf returns the id in the key of a PDB or a Breakpad file.
func debugIDOf(k symid.Key) symid.DebugID {
	return symid.DebugID{GUID: symid.GUID([]byte(k.ID)), Age: binary.BigEndian.Uint32([]byte(k.ID[len(symid.GUID{}):]))}
}

// isPortable reports whether a key is for a portable PDB, which describes no native code.
func isPortable(k symid.Key) bool {
	return k.Kind == symid.KindPDB && debugIDOf(k).Age == symid.PortableAge
}

// notLocal converts an error about the rows of a file that was just located. Another member may have found it, because this node's catalog
// is behind or corrupt, so the client should try again.
func notLocal(err error) error {
	if !errors.Is(err, catalog.ErrNotFound) {
		return err
	}
	return errmsg.Errorf(catalog.ErrUnavailable, "a file was found, but this node's catalog doesn't describe it")
}
