package api

import (
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
)

// maxNamed is how many modules an error of NameModules lists.
const maxNamed = 10

// NameModules says which files the modules without an id are. Each choice has the form NAME=FILE, where NAME is the name in the crash
// and FILE the name or path in the package. The error wraps catalog.ErrInvalid.
func (c *Crash) NameModules(choices []string) error {
	named := slices.Clone(c.Modules)
	for _, choice := range choices {
		at := strings.LastIndex(choice, "=") // a process title may have the sign, too
		if at <= 0 || symid.BaseName(choice[at+1:]) == "" {
			return errmsg.Errorf(catalog.ErrInvalid, "module %.200q: expected NAME=FILE, where NAME is the module in the crash and FILE is the pushed file", choice)
		}
		name, found := choice[:at], false
		for i, m := range c.Modules {
			if len(m.Keys) == 0 && (strings.EqualFold(m.Name, name) || strings.EqualFold(m.Name, symid.BaseName(name))) {
				named[i], found = m.Renamed(choice[at+1:]), true
			}
		}
		if !found {
			return errmsg.Errorf(catalog.ErrInvalid, "module %.200q: the name does not match any module in the crash that is missing an ID%s", name, c.listWithoutID())
		}
	}
	c.Modules = named
	return nil
}

// Renamed returns the module with the name of a file that the user has pushed.
func (m CrashModule) Renamed(file string) CrashModule {
	m.Name, m.System, m.Vendor = symid.BaseName(file), false, false
	m.File = file
	return m
}

func (c *Crash) listWithoutID() string {
	var names []string
	for _, m := range c.Modules {
		if len(m.Keys) == 0 && len(names) < maxNamed {
			names = append(names, fmt.Sprintf("%.200q", m.Name))
		}
	}
	if names == nil {
		return ""
	}
	return "; expected a name such as " + strings.Join(names, ", ")
}

// NoFileOfName ends the problem of a module without an id whose name the cluster does not know.
const NoFileOfName = "no good package has a file with its name"

// BuildFiles returns the value of CrashModule.File that selects each of m.Builds. It returns nil unless there are several builds that
// a product and a version cannot distinguish.
func (m StackModule) BuildFiles() (files []string) {
	if len(m.Builds) < 2 {
		return nil
	}
	uses := map[string]int{}
	for _, b := range m.Builds {
		if b.Product != m.Builds[0].Product || b.Version != m.Builds[0].Version {
			return nil
		}
		uses[b.File.Path]++
	}
	for _, b := range m.Builds {
		file := b.File.Path
		if uses[file] > 1 {
			file = string(b.Package) + "/" + file
		}
		if slices.Contains(files, file) { // the slices of a universal binary
			return nil
		}
		files = append(files, file)
	}
	return files
}
