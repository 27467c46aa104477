package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/tools"
	"symkeep/internal/symid"
	"symkeep/internal/sys/localpath"
	"symkeep/internal/validate"
	"symkeep/ops"
)

// A module is a program or library. The exported fields are its result, and one line of --json.
type module struct {
	Name    string       `json:"module"`
	System  bool         `json:"system,omitempty"`  // a system library that may lack files; it does not count
	Files   []stored     `json:"files,omitempty"`   // that the folder has
	Missing []lack       `json:"missing,omitempty"` // empty if the module is complete
	Sources *sourceCount `json:"sources,omitempty"` // with --sources, if its debug file names any

	program *file  // the image, if an argument names it; nil for a module of a dump
	origin  string // path of the image according to a dump
	problem string // why debug is empty, if it is
	lacksID bool   // a text or a profile has only its name
	bare    string // the id, if the input has no whole key

	listed  *dumps.Module // nil unless a dump, a profile or a stack trace lists the module
	foreign bool          // it is not the team's own; see classify
	why     string        // the server's reason for its missing files; may be empty

	soname    string
	fromGo    bool
	isProgram bool     // an ELF image that is no library
	isFixed   bool     // an ELF image that is not position-independent
	debugFile *file    // nil if it is missing
	sources   []string // paths inside the folder
	units     []string // the same for its compiled source files, even if they are missing

	named         map[string]bool // the source files to download; see scanSourcePaths
	traversedDirs map[string]bool // see addTraversedDirs
	sourcePaths   sourceList      // only recorded if the map exists

	image, debug, breakpad []symid.Key // of each list, the first key that has a file is enough
}

// A role says which file of a module is meant.
type role string

const (
	roleImage    role = "image"
	roleDebug    role = "debug"
	roleDWZ      role = "dwz"
	roleDWP      role = "dwp"
	roleBreakpad role = "sym"
	roleSource   role = "source"
)

// A stored file is in the folder.
type stored struct {
	Role role   `json:"role"`
	Path string `json:"path"` // inside the folder, with slashes
	key  symid.Key
	kind tools.Files
}

// A lack is a file that a module needs and did not get.
type lack struct {
	Role   role   `json:"role,omitempty"`
	Reason string `json:"reason"`
	Retry  bool   `json:"retry,omitempty"` // another run may get the file

	isMiss    bool // the server has said that it doesn't have the file
	isRefusal bool // another token may get it
}

func (m *module) keys() []symid.Key { return slices.Concat(m.image, m.debug, m.breakpad) }

// stored returns the file with a role, or a zero value.
func (m *module) stored(as role) stored {
	if i := slices.IndexFunc(m.Files, func(s stored) bool { return s.Role == as }); i >= 0 {
		return m.Files[i]
	}
	return stored{}
}

func (m *module) pathOf(as role) string { return m.stored(as).Path }

// debugKey returns the key of debugFile, or a zero key.
func (m *module) debugKey() symid.Key {
	return cmp.Or(slices.Concat([]symid.Key{m.stored(roleDebug).key}, m.debug, m.debugFile.pdbKeys())...)
}

// id is equal for modules that need the same files.
func (m *module) id() string {
	parts := []string{m.Name + m.bare}
	for _, k := range m.keys() {
		parts = append(parts, string(k.Index()))
	}
	if m.program != nil && m.program.dwarf {
		parts = append(parts, "not stripped")
	}
	return strings.Join(parts, "\x00")
}

// names returns the names by which debuggers know the image. A core dump has the name of the file, but gdb uses the name by which
// the process has loaded it.
func (m *module) names() []string {
	if m.soname == "" || m.soname == m.Name {
		return []string{m.Name}
	}
	return []string{m.Name, m.soname}
}

// fetchModule fetches the files of a module, and records the result in it.
func (f *fetcher) fetchModule(ctx context.Context, m *module) (err error) {
	if m.bare != "" {
		f.resolveID(ctx, m)
	}
	image := m.program
	if len(m.image) > 0 {
		if err := f.copyOrigin(m); err != nil {
			return err
		}
		if image, err = f.need(ctx, m, roleImage, request{keys: m.image}); err != nil {
			return err
		}
	}
	if image != nil {
		m.soname, m.isProgram, m.isFixed = image.soname, image.main && image.Kind == catalog.KindELF, image.fixed
		m.fromGo = image.fromGo
	}
	debug, err := f.fetchDebug(ctx, m, image)
	if err != nil {
		return err
	}
	m.debugFile = debug
	if err := f.fetchBreakpad(ctx, m); err != nil {
		return err
	}
	switch {
	case debug != nil && debug.Kind == catalog.KindELF && hasKind(m.debug, symid.KindBuildID):
		return f.fetchParts(ctx, m, debug)
	case debug != nil && debug.Kind == catalog.KindPE && image != nil:
		return f.linkForLLDB(image)
	}
	return nil
}

// fetchBreakpad fetches the only file that minidump_stackwalk reads. Few builds have one, so a module with other keys is complete
// without it, unless its download breaks.
func (f *fetcher) fetchBreakpad(ctx context.Context, m *module) error {
	if len(m.breakpad) == 0 {
		return nil
	}
	r := request{keys: m.breakpad}
	if m.debugFile != nil || len(m.Missing) > 0 {
		_, err := f.get(ctx, r)
		if errors.Is(err, catalog.ErrNotFound) || errors.Is(err, errName) || err != nil && f.source.unavailable() != nil {
			return nil
		}
	}
	_, err := f.need(ctx, m, roleBreakpad, r)
	return err
}

func (m *module) mayRetry() bool {
	return slices.ContainsFunc(m.Missing, func(l lack) bool { return l.Retry })
}

// copyOrigin copies an image from the sysroot, or an ELF image from this machine if it is still at the path that the dump names. The
// servers of most distributions have no images, and with the settings for the folder, gdb searches nowhere else.
func (f *fetcher) copyOrigin(m *module) error {
	k := m.image[0]
	to, ok := place(k)
	if !ok || f.folder.has(to) {
		return nil
	}
	var paths []string
	switch {
	case f.sysroot != nil:
		paths = f.sysroot.Paths(m.origin, m.image)
	case k.Kind == symid.KindBuildID && runtime.GOOS != "windows" && filepath.IsAbs(m.origin): // on Windows, it could lead to another machine
		paths = []string{m.origin}
	}
	for _, path := range paths {
		if fi, err := os.Stat(path); err == nil && localpath.IsFile(fi) {
			if local, err := inspect(path); err == nil && local.has(k) {
				return f.folder.copy(to, path)
			}
		}
	}
	return nil
}

// fetchDebug returns the file with the debug information of a module, or nil. image is nil if it is missing.
func (f *fetcher) fetchDebug(ctx context.Context, m *module, image *file) (*file, error) {
	r := request{keys: m.debug}
	switch {
	case image == nil:
	case hasKind(m.debug, symid.KindPDB) && !image.namesPDB(m.debug[0]): // another build has the same timestamp and size
	case image.dwarf && hasKind(m.image, symid.KindBuildID):
		// The image is its own debug file. The link is for users who open the dump with a stripped copy.
		from, _ := place(m.image[0])
		if to, _ := place(m.debug[0]); !f.folder.has(to) {
			if err := f.folder.link(to, from); err != nil {
				return nil, err
			}
		}
	case image.Embedded, image.dwarf && !hasKind(image.pdbKeys(), symid.KindPDB):
		return image, nil
	case len(image.pdbKeys()) > 0: // a dump may lack the id, and does not say whether the PDB is portable
		r = request{keys: image.pdbKeys(), checksum: image.checksum}
	}
	if len(r.keys) > 0 {
		return f.need(ctx, m, roleDebug, r)
	}
	if m.problem != "" {
		m.Missing = append(m.Missing, lack{Role: roleDebug, Reason: m.problem})
	}
	return nil, nil
}

func hasKind(keys []symid.Key, kind symid.Kind) bool {
	return slices.ContainsFunc(keys, func(k symid.Key) bool { return k.Kind == kind })
}

// linkForLLDB links the DWARF file of a MinGW program under the id that lldb uses, which is the GUID followed by the age.
func (f *fetcher) linkForLLDB(image *file) error {
	r := image.ref(validate.RefPDB)
	if r == nil {
		return nil
	}
	from, _ := place(symid.BuildIDKey(symid.BuildID(r.Debug.GUID[:]), symid.Debuginfo, ""))
	if !f.folder.has(from) {
		return nil
	}
	return f.folder.link(fmt.Sprintf("%s%08x.debug", strings.TrimSuffix(from, ".debug"), r.Debug.Age), from)
}

// fetchParts fetches the files into which dwz or the compiler has moved parts of an ELF debug file.
func (f *fetcher) fetchParts(ctx context.Context, m *module, debug *file) error {
	if r := debug.ref(validate.RefAltLink); r != nil {
		if _, err := f.need(ctx, m, roleDWZ, request{keys: []symid.Key{symid.BuildIDKey(r.Build, symid.Debuginfo, r.Name)}}); err != nil {
			return err
		}
	}
	if debug.split {
		return f.fetchDWP(ctx, m, debug)
	}
	return nil
}

func (f *fetcher) fetchDWP(ctx context.Context, m *module, debug *file) error {
	id, names := symid.BuildID(m.debug[0].ID), m.names()
	at, _ := place(symid.StoreKey("any"+dwpExt, id.String()))
	if !f.folder.has(at) { // the module may have been renamed since its push
		pushed, err := f.source.pushedNames(ctx, id)
		if errors.As(err, new(*fatalError)) {
			return err
		}
		names = append(pushed, names...)
	}
	dwp, err := f.need(ctx, m, roleDWP, request{keys: dwpKeys(id, names)})
	if dwp == nil {
		return err
	}
	// gdb searches under the name of the image: beside the debug file, or at the top of the folder if the image has the DWARF data.
	dir := path.Dir(at)
	if debug == m.program {
		dir = "."
	}
	for _, name := range m.names() {
		if isFileName(name + dwpExt) {
			err = errors.Join(err, f.folder.link(path.Join(dir, name+dwpExt), at))
		}
	}
	return err
}

// dwpKeys returns the keys that a .dwp file may have. It has no id of its own, so its key has its name and the build id of its
// image. The name may belong to the image or to the debug file.
func dwpKeys(id symid.BuildID, names []string) (keys []symid.Key) {
	for _, name := range names {
		for _, stem := range []string{strings.TrimSuffix(name, ".debug"), name, strings.TrimSuffix(name, path.Ext(name))} {
			if k := symid.StoreKey(stem+dwpExt, id.String()); !slices.Contains(keys, k) {
				keys = append(keys, k)
			}
		}
	}
	return keys
}

// need gets a file, and records it in the module. If the file is missing, need records the reason and returns nil without an error.
func (f *fetcher) need(ctx context.Context, m *module, as role, r request) (*file, error) {
	k, err := f.get(ctx, r)
	if fatal, ok := errors.AsType[*fatalError](err); ok {
		return nil, fatal.error
	}
	if err != nil {
		m.Missing = append(m.Missing, lackOf(as, err))
		return nil, nil
	}
	at, _ := place(k)
	got, err := inspect(f.folder.path(at))
	if err == nil {
		m.Files = append(m.Files, stored{as, at, k, filesOf(got, k)})
	}
	return got, err
}

const reasonNotFound = "not on the server"

func lackOf(as role, err error) lack {
	switch invalid, isInvalid := errors.AsType[api.TokenError](err); {
	case isInvalid:
		return lack{Role: as, Reason: invalid.Error(), isRefusal: true}
	case errors.Is(err, api.ErrUpstreamDown):
		return lack{Role: as, Reason: "not on the server, and an upstream is down", Retry: true}
	case errors.Is(err, api.ErrEmbedsSource):
		return lack{Role: as, Reason: "it embeds source code, so a token with access to source files is required", isRefusal: true}
	case as == roleSource && errors.Is(err, api.ErrRefused):
		return lack{Role: as, Reason: "a token with access to source files is required", isRefusal: true}
	case errors.Is(err, catalog.ErrNotFound):
		return lack{Role: as, Reason: reasonNotFound, isMiss: true}
	}
	return lack{Role: as, Reason: errmsg.Line(err), Retry: ops.IsTemporary(err)}
}
