package fetch

import (
	"cmp"
	"errors"
	"os"
	"path"
	"slices"
	"strings"

	"symkeep/internal/render/tools"
	"symkeep/internal/symid"
)

// This file links downloaded files to the additional paths where debuggers and profilers look for them. A subject is one input,
// such as a crash dump or a profile.

// byName returns the directory in which the subject's files are linked under their original names. It is derived from the module IDs
// and cached, so crash dumps with the same modules share it.
func (s *subject) byName() string {
	if s.dir == "" {
		var ids []string
		for _, m := range s.modules {
			ids = append(ids, m.id())
		}
		slices.Sort(ids)
		s.dir = path.Join(byNameDir, shortHash(strings.Join(ids, "\n")))
	}
	return s.dir
}

// duplicateNames maps each module name to whether more than one module uses it.
func (s *subject) duplicateNames() map[string]bool {
	shared := map[string]bool{}
	for _, m := range s.modules {
		_, seen := shared[m.Name]
		shared[m.Name] = seen
	}
	return shared
}

// linkSubject creates the links that debuggers and profilers need for one input, in s.byName and in perf's build ID cache. If two
// modules have the same name, the first one wins, and ELF binaries are also linked under their full paths.
func (f *folder) linkSubject(s *subject) (err error) {
	taken := map[string]bool{}
	link := func(from string, elems ...string) {
		at := path.Join(elems...)
		if err != nil || from == "" || taken[at] {
			return
		}
		taken[at] = true
		if f.needsLink(at, from) {
			err = f.link(at, from)
		}
	}
	for _, m := range s.modules {
		if s.kind&(tools.Perf|tools.BuildIDs) != 0 && hasKind(m.image, symid.KindBuildID) {
			at, _ := place(m.image[0])
			link(m.pathOf(roleImage), perfDir, at, "elf")
			link(m.pathOf(roleDebug), perfDir, at, "debug")
		}
		if s.kind == tools.Pprof && len(m.image) > 0 { // pprof tries this directory first, and fails on names with spaces
			id := symid.BuildID(m.image[0].ID).String()
			link(m.pathOf(roleImage), s.byName(), id, "elf")
			link(m.pathOf(roleDWP), s.byName(), id, "elf"+dwpExt)
		}
		if s.kind == tools.Perf && isLinkName(m.Name) {
			link(cmp.Or(m.pathOf(roleDebug), m.pathOf(roleImage)), s.byName(), debugExt, m.Name)
		}
		for _, file := range m.Files {
			for _, name := range linkNames(m, file) {
				if s.process {
					link(file.Path, s.byName(), name)
				}
			}
		}
	}
	shared := s.duplicateNames()
	for _, m := range s.modules { // gdb and lldb also try the whole path
		if at, ok := m.originPlace(); ok && shared[m.Name] {
			link(m.pathOf(roleImage), s.byName(), at)
		}
	}
	return err
}

// originPlace returns the whole path of an ELF binary on the crashed machine, relative to a sysroot.
func (m *module) originPlace() (at string, ok bool) {
	at, ok = sourcePlace(m.origin)
	return at, ok && at[0] != '.' && hasKind(m.image, symid.KindBuildID)
}

// needsLink reports whether the path at should be linked to from: either it does not exist, or it is a different regular file that
// is no newer, such as a stripped version from an earlier run.
func (f *folder) needsLink(at, from string) bool {
	old, err := os.Lstat(f.path(at))
	if err != nil {
		return errors.Is(err, os.ErrNotExist)
	}
	now, err := os.Stat(f.path(from))
	if err != nil || !old.Mode().IsRegular() {
		return false
	}
	return !os.SameFile(old, now) && !old.ModTime().After(now.ModTime())
}

// isLinkName reports whether name is a safe file name that does not collide with the source or debug subdirectory.
func isLinkName(name string) bool {
	return isFileName(name) && !strings.EqualFold(name, sourceExt) && !strings.EqualFold(name, debugExt)
}

// linkNames returns the paths where gdb and lldb look for one of a module's files, relative to the directory of its binary.
func linkNames(m *module, s stored) (names []string) {
	if s.key.Kind == symid.KindPDB && isLinkName(s.key.Name) {
		return []string{s.key.Name}
	}
	for _, name := range m.names() {
		switch {
		case !isLinkName(name):
		case s.Role == roleImage:
			names = append(names, name)
		case s.Role == roleDWP:
			names = append(names, name+dwpExt)
		case s.key.Kind == symid.KindMachO:
			names = append(names, name+".dSYM/Contents/Resources/DWARF/"+name)
		}
	}
	return names
}
