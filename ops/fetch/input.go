package fetch

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/files/walk"
	"symkeep/internal/symfile"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
	"symkeep/ops"
)

// An input has the dumps and modules that the arguments name.
type input struct {
	dumps   []dump
	modules []*module          // each once, even if several dumps have it
	byID    map[string]*module // see module.id
}

// A dump is a dump or crash report.
type dump struct {
	path    string
	modules []*module
}

// errNoModule says that a file is neither a dump nor a program. Folders have many such files.
var errNoModule = errors.New("wanted a dump, a crash report, a program or a library")

// readInput reads the files that the arguments name. It skips the results of earlier runs, if output is inside a folder.
func readInput(ctx context.Context, args []string, output string) (*input, error) {
	in := &input{byID: map[string]*module{}}
	for _, arg := range args {
		files, err := filesOf(arg)
		if err != nil {
			return nil, err
		}
		found := false
		for _, f := range files {
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			if isInside(f.Local, output) && !isInside(arg, output) {
				continue
			}
			switch err := in.read(f); {
			case err == nil:
				found = true
			case !errors.Is(err, errNoModule):
				return nil, err
			case f.Explicit:
				return nil, ops.Usage("%w", err)
			}
		}
		if !found {
			return nil, ops.Usage("%s: no dump, program or library found", arg)
		}
	}
	return in, nil
}

// filesOf returns the files that an argument names, without the advice of package walk about uploads.
func filesOf(arg string) ([]walk.File, error) {
	files, err := walk.Files([]string{arg}, &walk.Exclusion{}, func(string, string) {})
	if unreadable, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, unreadable
	}
	return files, err
}

func isInside(path, dir string) bool {
	path, _ = filepath.Abs(path) // after an error Rel fails, too
	dir, _ = filepath.Abs(dir)
	rel, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rel)
}

// read adds the modules of a file.
func (in *input) read(from walk.File) error {
	f, err := inspect(from.Local)
	switch {
	case err != nil:
		return err
	case f.Class == validate.ClassDump, f.Class != validate.ClassSymbol && (from.Explicit || isReportName(from.Local)):
		return in.readDump(f)
	case !f.image:
		return fmt.Errorf("%s: a debug file or a damaged file, %w", from.Local, errNoModule)
	}
	for _, m := range programModules(f) {
		in.add(m)
	}
	return nil
}

// isReportName reports whether a file may be a crash report of Apple. Reading all text files of a folder would be expensive.
func isReportName(path string) bool {
	ext := strings.ToLower(filepath.Ext(path))
	return ext == ".ips" || ext == ".crash"
}

func (in *input) readDump(f *file) error {
	r, err := os.Open(f.path)
	if err != nil {
		return err
	}
	defer r.Close()
	s, err := dumps.Read(r, f.size, f.path)
	switch {
	case err != nil && (f.Class == validate.ClassDump || f.Class == validate.ClassCompressed):
		return err
	case len(s.Modules) == 0:
		return fmt.Errorf("%s: no modules found, %w", f.path, errNoModule)
	}
	d := dump{path: f.path}
	for _, from := range s.Modules {
		d.modules = append(d.modules, in.add(dumpModule(from, f.Format)))
	}
	in.dumps = append(in.dumps, d)
	return nil
}

// add adds a module, or returns an equal module that was added before.
func (in *input) add(m *module) *module {
	id := m.id()
	if in.byID[id] == nil {
		in.byID[id], in.modules = m, append(in.modules, m)
	}
	return in.byID[id]
}

func dumpModule(from dumps.Module, format symfile.Format) *module {
	m := &module{Name: from.Name, System: from.System, origin: from.Path, problem: from.Problem}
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

// programModules returns the module of a local image, or one for each slice of a Mach-O file.
func programModules(f *file) (modules []*module) {
	name := validate.ServedName(filepath.ToSlash(f.path), catalog.Digest{})
	for _, k := range f.Keys {
		if k.Key.Artifact == symid.Executable && (k.Key.Kind == symid.KindMachO || f.Kind == catalog.KindELF && len(modules) == 0) {
			debug := k.Key
			debug.Artifact = symid.Debuginfo
			modules = append(modules, &module{Name: name, program: f, debug: []symid.Key{debug}})
		}
	}
	switch {
	case f.Kind == catalog.KindPE:
		modules = []*module{{Name: name, program: f, debug: f.pdbKeys(), problem: "it names no PDB"}}
	case len(modules) == 0:
		modules = []*module{{Name: name, program: f, problem: "it has no build id"}}
	}
	return modules
}
