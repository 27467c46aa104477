package fetch

import (
	"cmp"
	"context"
	"encoding/hex"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/crash/profiles"
	"symkeep/internal/symfile"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
	"symkeep/internal/sys/textfile"
	"symkeep/internal/validate"
)

// This file turns crash dumps, binaries, keys and IDs into the modules to download.

// dumpModule converts a module from a crash dump, sorting its keys into binary, debug info and (for minidumps) Breakpad keys.
func dumpModule(from dumps.Module, format symfile.Format) *module {
	m := &module{Name: from.Name, System: from.System || from.Path == profiles.Kernel, origin: from.Path, problem: from.Problem, listed: &from}
	for i, k := range from.Keys {
		switch role := from.Roles[i]; {
		case role == api.KeyImage:
			m.image = append(m.image, k)
		case role == api.KeyDebug:
			m.debug = append(m.debug, k)
		case k.Kind == symid.KindBreakpad && format == symfile.Minidump: // Breakpad reads no other dumps
			m.breakpad = append(m.breakpad, k)
		}
	}
	return m
}

// programModules returns the module whose debug info a local binary needs, or one module per architecture for a Mach-O file.
func programModules(f *file) (modules []*module) {
	name := validate.ServedName(filepath.ToSlash(f.name), catalog.Digest{})
	for _, k := range f.Keys {
		isMachOSlice := k.Key.Kind == symid.KindMachO
		isFirstELFKey := f.Kind == catalog.KindELF && len(modules) == 0
		if k.Key.Artifact == symid.Executable && (isMachOSlice || isFirstELFKey) {
			debug := k.Key
			debug.Artifact = symid.Debuginfo
			modules = append(modules, &module{Name: name, program: f, debug: []symid.Key{debug}})
		}
	}
	switch {
	case f.Kind == catalog.KindPE:
		modules = []*module{{Name: name, program: f, debug: f.pdbKeys(), problem: "it does not reference a PDB"}}
	case len(modules) == 0:
		modules = []*module{{Name: name, program: f, problem: "it has no build ID"}}
	}
	return modules
}

// textModules returns the modules referenced by a text, either in its stack frames or by the keys in queries. Modules without an ID
// are included too.
func textModules(crash api.Crash, queries []api.FindQuery) (modules []*module) {
	ids, stems := map[string]bool{}, map[string]bool{}
	for _, from := range crash.Modules {
		m := dumps.Module{Name: from.Name, System: from.System, Vendor: from.Vendor}
		for _, k := range from.Keys {
			if q, err := symid.ParseQuery(k.Q); err == nil && len(q.Keys) > 0 {
				m.Roles = append(m.Roles, k.Role)
				m.Keys = append(m.Keys, q.Keys[0])
				ids[q.Keys[0].ID] = true
			}
		}
		if len(m.Keys) > 0 {
			modules = append(modules, dumpModule(m, symfile.Unknown))
		}
	}
	for _, q := range queries {
		m := queryModule(q)
		alreadyListed := slices.ContainsFunc(m.keys(), func(k symid.Key) bool { return ids[k.ID] })
		if !alreadyListed {
			modules = append(modules, m)
			stems[moduleStem(m.Name)] = true
		}
	}
	for _, from := range crash.Modules {
		if len(from.Keys) == 0 && !stems[moduleStem(from.Name)] {
			m := dumpModule(dumps.Module{Name: from.Name, System: from.System, Vendor: from.Vendor}, symfile.Unknown)
			m.problem = "the input contains no ID for it: " + selectBuild
			m.lacksID = true
			modules = append(modules, m)
		}
	}
	return modules
}

const selectBuild = "select the build with --product and --version"

// moduleStem lowercases a file name and removes its extension or library version, so that a binary, its debug file and its name in a
// stack trace compare equal.
func moduleStem(name string) string {
	name, _ = symid.CutImageExtension(symid.Lower(name))
	name = strings.TrimSuffix(strings.TrimSuffix(name, ".pdb"), ".debug")
	if stem, _, versioned := strings.Cut(name, ".so."); versioned {
		return stem + ".so"
	}
	return name
}

// pastedQueries extracts the keys from an argument that is not a file: a key, an ID, a URL or pasted log lines.
func pastedQueries(arg string) []api.FindQuery {
	if q, ok := dumps.PastedQuery(arg); ok {
		return []api.FindQuery{{Q: q}}
	}
	log, _ := dumps.FromText("", []byte(arg)) // the caller has a better error
	return log.Queries
}

var listedID = lazyre.New(`^([0-9a-fA-F]{16,128})?\s*([/\[].*)?$`)

// listedIDs parses the output of `perf buildid-list`, or a list with one ID per line. It returns nil for any other text.
func listedIDs(r io.Reader) (queries []api.FindQuery) {
	lines := textfile.NewLineScanner(r)
	for lines.Scan() {
		switch m := listedID().FindStringSubmatch(strings.TrimSpace(lines.Text())); {
		case m == nil, len(queries) == catalog.MaxFiles:
			return nil
		case m[1] != "" && !loaded.VDSO[m[2]]:
			queries = append(queries, api.FindQuery{Q: m[1], Name: symid.BaseName(m[2])})
		}
	}
	if lines.Err() != nil {
		return nil
	}
	return queries
}

// queryModule returns the module to download for a key or a bare ID. A bare ID is treated as a build ID until resolveID runs.
func queryModule(from api.FindQuery) *module {
	q, _ := symid.ParseQuery(from.Q) // without keys, the module reports its problem
	m := &module{Name: from.Name, System: from.Name == profiles.Kernel}
	if keys := q.Lookup.Keys; len(keys) > 0 {
		m.Name = cmp.Or(m.Name, symid.BaseName(q.Keys[0].Name), hex.EncodeToString([]byte(keys[0].ID)))
		m.addKeys(q.Keys...)
		return m
	}
	m.Name = cmp.Or(m.Name, from.Q)
	m.bare = from.Q
	m.problem = "the file name for this ID is unknown: pass the full key, such as app.pdb/ID/app.pdb"
	if len(q.Keys) > 0 {
		id := symid.BuildID(q.Keys[0].ID)
		m.image = []symid.Key{symid.BuildIDKey(id, symid.Executable, "")}
		m.debug = []symid.Key{symid.BuildIDKey(id, symid.Debuginfo, "")}
	}
	return m
}

// addKeys adds the alternative keys for one request path to the module's binary, debug info or Breakpad list. For an ELF or Mach-O
// binary, it also adds the key of the debug file.
func (m *module) addKeys(keys ...symid.Key) {
	k := keys[0]
	specific := slices.IndexFunc(keys, func(k symid.Key) bool { return k.Kind != symid.KindStore })
	if specific >= 0 {
		k = keys[specific]
	}
	byID := k.Kind == symid.KindBuildID || k.Kind == symid.KindMachO
	switch {
	case k.Artifact == symid.SymText:
		m.breakpad = append(m.breakpad, keys...)
	case k.Kind == symid.KindPE:
		m.image = append(m.image, keys...)
	case byID && k.Artifact == symid.Executable:
		k.Name = cmp.Or(k.Name, "_") // the path of a Mach-O image needs one
		m.image = append(m.image, k)
		fallthrough
	case byID:
		k.Artifact = symid.Debuginfo
		m.debug = append(m.debug, k)
	default:
		m.debug = append(m.debug, keys...)
	}
}

// resolveID looks up a module's bare ID on the server and replaces its keys with the full ones, because most keys include a file
// name. It keeps ELF build ID keys, and does nothing if one of the module's files has already been downloaded.
func (f *fetcher) resolveID(ctx context.Context, m *module) {
	if slices.ContainsFunc(m.keys(), f.folder.hasKey) {
		return
	}
	served, err := f.source.find(ctx, m.bare)
	if err != nil && len(m.debug) == 0 {
		m.problem = ""
		m.Missing = []lack{lackOf(roleDebug, err)}
	}
	named := module{}
	for _, file := range served {
		if q, err := symid.ParseQuery(strings.ReplaceAll(file.Key, "%", "%25")); err == nil && len(q.Keys) > 0 {
			named.addKeys(q.Keys...)
		}
	}
	needsFileName := hasKind(named.debug, symid.KindPDB) || !hasKind(named.debug, symid.KindBuildID)
	if len(named.keys()) > 0 && needsFileName {
		isBuildID := func(k symid.Key) bool { return k.Kind == symid.KindBuildID }
		m.image = slices.DeleteFunc(named.image, isBuildID)
		m.debug = slices.DeleteFunc(named.debug, isBuildID)
		m.breakpad = named.breakpad
		m.problem = ""
	}
}
