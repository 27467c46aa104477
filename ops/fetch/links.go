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

// This file gives the files of a subject the further paths at which its tools search.

// byName returns the folder in which the files of a subject have their names. Dumps with the same modules share it.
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

// sharedNames is true for the names that several modules have.
func (s *subject) sharedNames() map[string]bool {
	shared := map[string]bool{}
	for _, m := range s.modules {
		_, seen := shared[m.Name]
		shared[m.Name] = seen
	}
	return shared
}

// linkSubject fills the folder s.byName, and the folder of perf. If two modules have one name, the first one gets it.
func (f *folder) linkSubject(s *subject) (err error) {
	taken := map[string]bool{}
	link := func(from string, elems ...string) {
		at := path.Join(elems...)
		if err != nil || from == "" || taken[at] {
			return
		}
		if taken[at] = true; f.lacksLink(at, from) {
			err = f.link(at, from)
		}
	}
	for _, m := range s.modules {
		if s.kind&(tools.Perf|tools.BuildIDs) != 0 && hasKind(m.image, symid.KindBuildID) {
			at, _ := place(m.image[0])
			link(m.pathOf(roleImage), perfDir, at, "elf")
			link(m.pathOf(roleDebug), perfDir, at, "debug")
		}
		if s.kind == tools.Pprof && len(m.image) > 0 { // pprof tries this folder first, and fails on names with blanks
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
	shared := s.sharedNames()
	for _, m := range s.modules { // gdb and lldb also try the whole path
		if at, ok := sourcePlace(m.origin); ok && shared[m.Name] && at[0] != '.' && hasKind(m.image, symid.KindBuildID) {
			link(m.pathOf(roleImage), s.byName(), at)
		}
	}
	return err
}

// lacksLink reports whether a path is free, or has a file that is older than from, such as a stripped one that from has replaced.
func (f *folder) lacksLink(at, from string) bool {
	old, err := os.Lstat(f.path(at))
	if err != nil {
		return errors.Is(err, os.ErrNotExist)
	}
	now, err := os.Stat(f.path(from))
	return err == nil && old.Mode().IsRegular() && !os.SameFile(old, now) && !old.ModTime().After(now.ModTime())
}

// isLinkName reports whether a file in the folder of a subject can have a name.
func isLinkName(name string) bool {
	return isFileName(name) && !strings.EqualFold(name, sourceExt) && !strings.EqualFold(name, debugExt)
}

// linkNames returns the paths at which gdb and lldb search for a file of a module, relative to the folder of its image.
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
