package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/crash/inputs"
	"symkeep/internal/crash/profiles"
	"symkeep/internal/crash/texts"
	"symkeep/internal/files/extract"
	"symkeep/internal/render/tools"
	"symkeep/internal/symfile"
	"symkeep/internal/symid"
	"symkeep/internal/sys/localpath"
	"symkeep/internal/validate"
	"symkeep/ops"
)

// An input has the subjects and modules that the arguments name.
type input struct {
	subjects  []*subject
	modules   []*module          // each once, even if several subjects have it
	byID      map[string]*module // see module.id
	unread    []error            // of files that should have modules
	skipped   []string           // logs and debug files in folders that also have dumps or programs
	tooLong   []string           // texts in folders that were too large to search
	conflicts []string           // see linkSources

	mayLackIDs bool // it has a text or a profile, to which --product can apply
}

// A subject is a dump, crash report or profile. The programs and keys of one argument are a subject too.
type subject struct {
	name    string // for people
	modules []*module
	process bool // one process had loaded the modules, so tools search for them by name

	kind tools.Kinds // 0 if no tool opens it
	path string      // that tools open; empty for ids, and past maxCommands
	dir  string      // see byName
	arch string      // of a core dump or program

	layout coreLayout
}

// maxCommands bounds the files that get commands, because a packed dump needs an unpacked copy for them.
const maxCommands = 10

// errNoModule says that a file names no module. Folders have many such files.
var errNoModule = errors.New("expected a crash dump, crash report, profile, binary, or a log containing keys or build IDs")

// A reader fills an input, with the readers of find and symbolicate.
type reader struct {
	*input
	options *options
	tmp     *extract.Dir
	opened  int // subjects with a path

	// Of the current argument:
	loose *subject   // its programs and keys
	spare []*subject // logs and debug files inside it, which count only if it has nothing else
}

// readInput reads the arguments. It skips the results of earlier runs, if the output is inside a folder.
func (o *options) readInput(ctx context.Context, args []string) (*input, error) {
	r := reader{input: &input{byID: map[string]*module{}}, options: o, tmp: extract.New("", nil)}
	defer r.tmp.Close()
	for _, arg := range args {
		before := len(r.subjects) + len(r.unread)
		r.loose, r.spare = &subject{name: access.Redact(arg)}, nil
		if err := r.readArgument(ctx, arg); err != nil {
			return nil, err
		}
		found := len(r.subjects)+len(r.unread)+len(r.loose.modules) > before
		if !found && len(r.spare) == 0 && len(r.tooLong) > 0 {
			return nil, ops.Usage("%s: %w", r.tooLong[0], dumps.ErrLongText)
		}
		if !found && len(r.spare) == 0 {
			return nil, ops.Usage("%s: no crash dump, executable or library found", arg)
		}
		for _, s := range r.spare {
			if found {
				r.skipped = append(r.skipped, s.name)
			} else {
				r.loose.modules = append(r.loose.modules, s.modules...)
			}
		}
		r.addSubject(r.loose)
	}
	if len(r.modules) == 0 {
		return nil, errors.Join(r.unread...)
	}
	return r.input, nil
}

func (r *reader) readArgument(ctx context.Context, arg string) error {
	info, err := os.Stat(arg)
	if arg == "-" || err == nil && !info.IsDir() && !localpath.IsFile(info) {
		f := inputs.OpenPipe(ctx, arg)
		defer inputs.ClosePipe(f)
		f.Unpacked = "input" // tools cannot open it again
		return inputs.Unpack(ctx, r.tmp, f, r.visit)
	}
	files := inputs.List([]string{arg})
	if err != nil && len(files) == 1 && files[0].Err != nil {
		if r.addKeys(pastedQueries(arg)); len(r.loose.modules) == 0 {
			return ops.Usage("%s: %v, and it is not a valid key or hexadecimal ID", r.loose.name, access.Redact(files[0].Err.Error()))
		}
		return nil
	}
	for _, f := range files {
		if isInside(f.Name, r.options.dir) && !isInside(arg, r.options.dir) {
			continue
		}
		if err := inputs.Unpack(ctx, r.tmp, f, r.visit); err != nil {
			return err
		}
	}
	return nil
}

func isInside(path, dir string) bool {
	path, _ = filepath.Abs(path) // after an error Rel fails, too
	dir, _ = filepath.Abs(dir)
	rel, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rel)
}

// visit reads one plain file. A damaged file does not stop the others.
func (r *reader) visit(f inputs.File) error {
	name, err := cmp.Or(f.Unpacked, f.Name), f.Err
	if err == nil {
		err = r.read(f, name)
	}
	switch other := errors.Is(err, errNoModule); {
	case err == nil, errors.As(err, new(*fatalError)):
		return err
	case other && f.Named:
		return ops.Usage("%s: %w", f.Name, err)
	case !other || dumps.HasCrashName(name):
		r.unread = append(r.unread, fmt.Errorf("%s: %w", f.Name, api.WithoutFile(err)))
	}
	return nil
}

func (r *reader) read(from inputs.File, name string) error {
	f, err := inspectContent(from.Content, from.Size, name)
	switch {
	case err != nil:
		return err
	case f.image:
		return r.addProgram(from, f)
	case !from.Named && dumps.IsLongText(from.Content, from.Size):
		if format, _, _ := profiles.Read(from.Content, from.Size); format == 0 {
			if dumps.StartsLikeText(from.Content) {
				r.tooLong = append(r.tooLong, from.Name)
			}
			return errNoModule
		}
	}
	keys, err := dumps.Read(from.Content, from.Size, name)
	switch {
	case errors.Is(err, dumps.ErrLongLog), err != nil && (f.Class == validate.ClassDump || keys.Profile != 0 || dumps.StartsLikeDump(from.Content)):
		return err
	case len(keys.Modules) == 0:
		return r.readText(from, keys.Queries)
	}
	s := &subject{name: from.Name, process: true, kind: kindOf(f.Format, keys.Profile), arch: f.Arch}
	for _, m := range keys.Modules {
		module := dumpModule(m, f.Format)
		if keys.Profile != 0 && len(m.Keys) == 0 {
			module.lacksID = true
			module.problem += "; " + selectBuild
		}
		s.modules = append(s.modules, module)
	}
	r.mayLackIDs = r.mayLackIDs || keys.Profile != 0
	if s.kind == tools.Core && r.opened < maxCommands {
		s.layout = readCoreLayout(from.Content, from.Size)
	}
	r.addSubject(s)
	return r.locate(s, from)
}

func kindOf(format symfile.Format, profile profiles.Format) tools.Kinds {
	switch {
	case profile == profiles.Perf:
		return tools.Perf
	case profile == profiles.Pprof:
		return tools.Pprof
	case format == symfile.Minidump:
		return tools.Minidump
	case format == symfile.ELF:
		return tools.Core
	}
	return 0
}

func (r *reader) addProgram(from inputs.File, f *file) (err error) {
	f.path = from.Name
	r.loose.modules = append(r.loose.modules, programModules(f)...)
	if from.Unpacked != "" && f.dwarf && r.options.sources { // it names the source files
		f.path, err = storeInput(r.options.dir, from)
	}
	if err != nil || !from.Named {
		return err
	}
	r.loose.kind, r.loose.arch = tools.Program, f.Arch
	return r.locate(r.loose, from)
}

// readText adds a backtrace, a log, a list of ids or a debug file. queries are the keys that find sees in it.
func (r *reader) readText(from inputs.File, queries []api.FindQuery) error {
	crash, _ := dumps.ReadCrash(from.Content, from.Size, from.Name, texts.ExactOffsets) // most texts have no frames
	s := &subject{name: from.Name, modules: textModules(crash, queries)}
	r.mayLackIDs = r.mayLackIDs || len(s.modules) > 0
	hasIDs := slices.ContainsFunc(crash.Modules, func(m api.CrashModule) bool { return len(m.Keys) > 0 })
	switch {
	case len(s.modules) == 0 && from.Named:
		if r.addKeys(listedIDs(io.NewSectionReader(from.Content, 0, from.Size))); len(r.loose.modules) == 0 {
			return fmt.Errorf("no modules found, %w", errNoModule)
		}
	case len(s.modules) == 0:
		return errNoModule
	case from.Named || hasIDs || len(crash.Modules) > 0 && r.options.product != "":
		r.loose.modules = append(r.loose.modules, s.modules...)
	default:
		r.spare = append(r.spare, s)
	}
	return nil
}

func (r *reader) addKeys(queries []api.FindQuery) {
	for _, q := range queries {
		m := queryModule(q)
		if portable, ok := symid.PortableAlternative(m.debug); ok && !slices.Contains(m.debug, portable) {
			m.debug = append(m.debug, portable)
		}
		if r.loose.modules = append(r.loose.modules, m); m.bare != "" {
			r.loose.kind = tools.BuildIDs
		}
	}
}

// locate sets the path at which tools open a subject. That is a copy if they cannot open the file where it is.
func (r *reader) locate(s *subject, from inputs.File) (err error) {
	if s.kind == 0 || r.opened == maxCommands {
		return nil
	}
	r.opened++
	if s.path, err = filepath.Abs(from.Name); err != nil || from.Unpacked != "" || !tools.IsPrintable(s.path) {
		s.path, err = storeInput(r.options.dir, from)
	}
	return err
}

// addSubject adds a subject with its modules, unless it has none.
func (in *input) addSubject(s *subject) {
	for i, m := range s.modules {
		s.modules[i] = in.add(m)
	}
	if len(s.modules) > 0 {
		in.subjects = append(in.subjects, s)
	}
}

// add adds a module, or returns an equal module that was added before.
func (in *input) add(m *module) *module {
	id := m.id()
	if in.byID[id] == nil {
		in.byID[id], in.modules = m, append(in.modules, m)
	}
	return in.byID[id]
}
