// Package dumps finds the keys in a file that a debugger would request. For a symbol file or a program,
// these are its own keys. For a minidump, an ELF core dump, a profile or an Apple crash report, they are the keys of the
// loaded modules. For a log of a debugger, they are the keys in its text, even if it was pasted from a
// chat or a web page. The package also assigns the answers of the cluster to the modules.
//
// Dumps may have any size, because they are not loaded into memory. A log is loaded, and may have up to 64
// MiB. The files are not trusted, so a node reads them in a child process with limited memory.
package dumps

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/crash/profiles"
	"symkeep/internal/crash/texts"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/minidump"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

// A Subject has the keys that a file contains.
type Subject struct {
	Queries []api.FindQuery `json:"queries"`
	// Modules has the modules of a dump or crash report, in the order of their queries. It is nil for other files.
	Modules []Module `json:"modules"`
	// Profile is the format of a profile. Only the process that has read the file knows it.
	Profile profiles.Format `json:"-"`

	binaryQueries []int // those that ask for the file itself, if it is a binary
}

// A Module is an image that a process had loaded.
type Module struct {
	Name    string        `json:"name"` // base name
	Arch    string        `json:"arch,omitempty"`
	System  bool          `json:"system,omitempty"`  // part of macOS or iOS, so only Apple has the symbols
	Vendor  bool          `json:"vendor,omitempty"`  // its folder or name belongs to the system or a runtime
	Roles   []api.KeyRole `json:"roles,omitempty"`   // one for each of its queries
	Problem string        `json:"problem,omitempty"` // why it has no queries

	// Only the process that has read the file knows the following.
	Keys []symid.Key `json:"-"` // one for each of its queries
	Path string      `json:"-"` // on the machine that wrote the dump; empty if unknown
}

// Read returns the keys in a file. path is the name of the file in errors and keys; Read does not open it.
func Read(f *os.File, size int64, path string) (s Subject, err error) {
	id, err := validate.Identify(f, size, validate.ServedName(filepath.ToSlash(path), catalog.Digest{}))
	if err != nil {
		return s, &api.FileError{File: path, Err: err}
	}
	switch {
	case id.Class == validate.ClassDump && id.Format == symfile.Minidump:
		var d *minidump.Dump
		if d, err = minidump.Parse(f, size); err == nil {
			return modulesSubject(append(loaded.MinidumpModules(d), minidumpAssemblies(f, size, d)...)), nil
		}
	case id.Class == validate.ClassDump && id.Format == symfile.ELF:
		var ms []loaded.Module
		if ms, err = coreModules(f, size); err == nil {
			return modulesSubject(ms), nil
		}
	case id.Class == validate.ClassDump:
		err = errors.New("unsupported core dump format, expected a minidump or an ELF core dump")
	case id.Class == validate.ClassCompressed:
		err = errmsg.New(nil, remedy.Say("decompress it first"), "the file is compressed")
	case id.Class == validate.ClassUnknown || id.Format == symfile.Markup: // a JSON file may be a crash report
		if s, err = profileSubject(f, size); err != nil {
			break
		}
		if s.Profile != 0 {
			return s, nil
		}
		if size <= texts.MaxSize {
			return logSubject(path, f)
		}
		err = ErrLongLog
	default:
		return ownKeys(path, id)
	}
	return s, &api.FileError{File: path, Err: err}
}

// ownKeys returns the keys of a symbol file or program, each with the path that people should see. It omits
// shared keys, for which nodes may serve another file, and other spellings of the same name.
func ownKeys(path string, id validate.Identity) (Subject, error) {
	var s Subject
	for i, k := range id.Keys {
		respelled := slices.ContainsFunc(id.Keys[:i], func(earlier catalog.RankedKey) bool {
			low, ok := earlier.Key.Lowered()
			return ok && low.Index() == k.Key.Index()
		})
		if k.Rank == validate.RankShared || respelled {
			continue
		}
		if isBinaryKey(k.Key) {
			s.binaryQueries = append(s.binaryQueries, len(s.Queries))
		}
		s.Queries = append(s.Queries, api.FindQuery{Q: k.Key.Query(), Name: symid.BaseName(path)})
	}
	if len(s.Queries) == 0 {
		err := errmsg.New(nil, remedy.Say("run `symkeep check FILE` on it for details"),
			"debuggers cannot request this file, even if it was pushed, because it has no key")
		return s, &api.FileError{File: path, Err: err}
	}
	return s, nil
}

// coreModules returns the modules of an ELF core dump.
func coreModules(f *os.File, size int64) ([]loaded.Module, error) {
	core, err := elf.Parse(f, size)
	if err != nil {
		return nil, err
	}
	mapped, err := core.Core()
	if err != nil {
		return nil, err
	}
	var ms []loaded.Module
	for _, m := range mapped {
		ms = append(ms, loaded.MappedModule(m))
	}
	managed, err := coreAssemblies(core)
	return append(ms, managed...), err
}

// modulesSubject returns the keys of all modules. A module that was loaded twice is listed once.
func modulesSubject(ms []loaded.Module) Subject {
	s := Subject{Modules: []Module{}}
	seen := map[string]bool{}
	for _, m := range ms {
		id := m.Name
		for _, k := range m.Keys {
			id += "\x00" + string(k.Key.Index())
		}
		if seen[id] {
			continue
		}
		seen[id] = true
		out := Module{Name: m.Name, Arch: m.Arch, System: m.System, Vendor: m.Vendor, Problem: m.Problem, Path: m.Path}
		for _, k := range m.Keys {
			out.Roles, out.Keys = append(out.Roles, k.Role), append(out.Keys, k.Key)
			s.Queries = append(s.Queries, api.FindQuery{Q: k.Key.Query(), Name: m.Name})
		}
		s.Modules = append(s.Modules, out)
	}
	return s
}
