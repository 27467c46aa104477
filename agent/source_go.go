package agent

import (
	"debug/buildinfo"
	"path"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile"
)

// `go build -trimpath` replaces the directory of each source file with its import path, such as example.org/lib@v1.2.0/x.go or
// runtime/proc.go. This file maps such paths to modules with the list that every Go binary contains. source_go_dirs.go finds the modules.

// A goBuild maps the trimmed paths of one binary.
type goBuild struct {
	machine   *goMachine
	binary    string // on this machine
	info      *debug.BuildInfo
	byPrefix  map[string]*goModule // by the start of their trimmed paths
	byPath    map[string]*goModule // by module path, which is all that a vendored C file has
	toolchain *goModule
	mainDir   func() string
}

// A goModule is a module of a binary, or the standard library.
type goModule struct {
	version string        // differs between binaries that have different code under the same paths
	own     bool          // it is built from the checkout
	dir     func() string // returns "" if this machine doesn't have the module in the right version
}

// A goSource is a source file in a goModule.
type goSource struct {
	*goModule
	rest string // its path in the module
}

// develVersion is the version of a module that was built from a directory.
const develVersion = "(devel)"

// goBuildOf returns nil unless f is a Go binary, or the separate debug file of one that is pushed too.
func (c *collector) goBuildOf(f *File) *goBuild {
	if !slices.Contains([]symfile.Format{symfile.ELF, symfile.PE, symfile.MachO}, f.Identity.Format) {
		return nil
	}
	for _, binary := range append([]*File{f}, c.byDebugID[debugIDOf(f)]...) {
		if info := readGoInfo(binary); info != nil {
			return newGoBuild(c.goMachine, realPath(binary.onDisk().Local), info)
		}
	}
	return nil
}

// debugIDOf returns an ID that a binary shares with its debug file, or "".
func debugIDOf(f *File) string {
	i := slices.IndexFunc(f.Identity.IDs, func(ids catalog.IDs) bool { return ids.DebugID != "" })
	if i < 0 {
		return ""
	}
	return f.Identity.IDs[i].DebugID
}

func readGoInfo(f *File) *debug.BuildInfo {
	file, err := f.open()
	if err != nil {
		return nil // reading its debug info reports this
	}
	defer file.Close()
	info, _ := buildinfo.Read(file) // the error is usually that it isn't a Go binary
	return info
}

func newGoBuild(machine *goMachine, binary string, info *debug.BuildInfo) *goBuild {
	b := &goBuild{machine: machine, binary: binary, info: info, byPrefix: map[string]*goModule{}, byPath: map[string]*goModule{}}
	version := toolchainVersion(info.GoVersion)
	b.toolchain = &goModule{version: version, dir: sync.OnceValue(func() string { return machine.standardLibrary(version) })}
	b.mainDir = sync.OnceValue(b.findMainDir)
	for _, dep := range info.Deps {
		m := &goModule{own: isFromDirectory(dep), dir: sync.OnceValue(func() string { return b.findDependency(dep) })}
		if dep.Replace != nil {
			m.version = dep.Replace.Path + "@" + dep.Replace.Version
		}
		b.byPath[dep.Path] = m
		if dep.Version == develVersion { // a member of the workspace
			b.byPrefix[dep.Path] = m
		} else {
			b.byPrefix[dep.Path+"@"+dep.Version] = m
		}
	}
	if main := info.Main; main.Path != "" {
		b.byPrefix[main.Path] = &goModule{own: true, dir: b.mainDir}
		// `go install PACKAGE@VERSION` builds the main module in the module cache.
		b.byPrefix[main.Path+"@"+main.Version] = &goModule{own: true, dir: sync.OnceValue(func() string { return machine.cached(&main) })}
	}
	return b
}

// toolchainVersion removes the list of experiments from a version such as "go1.27.1-X:arenas".
func toolchainVersion(version string) string {
	version, _, _ = strings.Cut(version, "X:")
	return strings.TrimRight(version, " -")
}

func isFromDirectory(dep *debug.Module) bool {
	return dep.Version == develVersion || dep.Replace != nil && (dep.Replace.Version == develVersion || dep.Replace.Version == "")
}

// mayBeTrimmed reports whether a path in debug info may be one that Go has trimmed.
func mayBeTrimmed(name string) bool {
	_, isC := cutCgoRoot(name)
	return isC || isRelative(name)
}

// cutCgoRoot removes the directory that Go puts before the trimmed paths of C files.
func cutCgoRoot(name string) (rest string, found bool) {
	name = strings.ReplaceAll(name, `\`, "/")
	if rest, found = strings.CutPrefix(name, "//_/_/"); found { // on Windows
		return rest, true
	}
	return strings.CutPrefix(name, "/_/")
}

// sourceOf returns the module of a file in debug info. The module is nil if the path is not a trimmed one. b may be nil.
func (b *goBuild) sourceOf(name string) goSource {
	if b == nil {
		return goSource{}
	}
	name, isC := cutCgoRoot(name)
	name = path.Clean(name)
	if !filepath.IsLocal(name) || hasDrive(name) {
		return goSource{}
	}
	if rest, found := strings.CutPrefix(name, "GOROOT/src/"); found && isC {
		return goSource{b.toolchain, rest}
	}
	modules := b.byPrefix
	if rest, found := strings.CutPrefix(name, "vendor/"); found && isC {
		modules, name = b.byPath, rest
	}
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		if m := modules[dir]; m != nil {
			return goSource{m, name[len(dir)+1:]}
		}
	}
	top, _, hasDir := strings.Cut(name, "/")
	isStandard := hasDir && !strings.Contains(top, ".") && (path.Ext(name) == ".go" || path.Ext(name) == ".s")
	if isStandard && !isC {
		return goSource{b.toolchain, name}
	}
	return goSource{}
}

// dropMixedVersions removes the Go files that the binaries need in different versions. A package has one file for each path.
func (c *collector) dropMixedVersions() {
	c.drop(mixed, func(f File) bool { return c.mixedVersions[f.Source] })
}

// noteGoVersion records the version in which a binary needs a source file.
func (c *collector) noteGoVersion(source, version string) {
	if first, found := c.goVersions[source]; !found {
		c.goVersions[source] = version
	} else if first != version {
		c.mixedVersions[source] = true
	}
}
