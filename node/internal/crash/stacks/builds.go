package stacks

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/cfi"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
	"symkeep/raftfsm/view"
)

// This file finds the build of a module without an id, by its name and the product and version of the crash.

const (
	maxPackages = 500  // that product and version may select
	maxListed   = 10   // builds in an answer
	maxSonames  = 100  // versions of a library, such as libfoo.so.1.2 for libfoo.so.1
	maxSimilar  = 2000 // names that begin as a name of WinDbg does
)

// A build has the files of a module that belong to one link.
type build struct {
	id      string
	aliases []string // see aliasesOf
	first   api.ModuleBuild
	keys    []api.ModuleKey
	stamp   uint32 // of its Windows image, or 0 if no file tells
	problem string // why it has no keys

	paths    []pushedPath
	assembly *catalog.File // of a .NET build; nil if only its PDB was pushed
}

const problemNoID = "the crash does not include the module's ID"

// selectPackages returns the good packages with the product and version of a crash, or one more than maxPackages of them.
func (s *Service) selectPackages(ctx context.Context, c *api.Crash) (ids []catalog.PackageID, err error) {
	if c.Product == "" && c.Version == "" {
		return nil, nil
	}
	for p, err := range s.Catalog.EachPackage(ctx, view.PackageFilter{Product: c.Product, Version: c.Version, State: catalog.StateGood}, "") {
		if err != nil {
			return nil, err
		}
		if ids = append(ids, p.ID); len(ids) > maxPackages {
			break
		}
	}
	return ids, nil
}

// identify sets the keys of a module if exactly one build fits. Otherwise it sets the problem, and lists builds. For a .NET
// assembly, several builds may fit, and identify also opens their files.
//
// Without a version, a build that has one does not fit even if the cluster has no other, because the crash may be of a build that nobody
// pushed.
func (j *job) identify(ctx context.Context, index int) error {
	m := &j.modules[index]
	packages, err := j.packages() // first, because it waits until the catalog is up to date
	if err != nil {
		return err
	}
	name := m.Name
	if m.Managed {
		name = assemblyName(m)
	}
	names, err := j.fileNames(name)
	if program, _, isTitle := strings.Cut(m.Name, " "); isTitle && len(names) == 0 && err == nil {
		names, err = j.fileNames(program) // a process may replace its name by a title, which mostly begins with the name
		m.guess = api.Advisory{Text: "the module was assumed to be " + program, Remedy: remedy.ConfirmProgram.With()}
	}
	if err != nil {
		return err
	}
	var selected []view.Build
	for _, id := range packages {
		for _, name := range names {
			files, err := j.Catalog.BuildsIn(id, name)
			if err = cmp.Or(err, ctx.Err()); err != nil {
				return err
			}
			selected = append(selected, files...)
		}
	}
	fit := buildsAt(j.buildsOf(m, selected), m.File)
	if m.Timestamp != 0 {
		return j.identifyByStamp(ctx, m, names, fit, len(packages))
	}
	if j.crash.Version != "" {
		if fit, err = j.buildsWithAnchor(ctx, m, fit); err != nil {
			return err
		}
	}
	needsVersion := j.crash.Version == "" && slices.ContainsFunc(fit, func(b build) bool { return b.first.Version != "" })
	hasKeys := slices.ContainsFunc(fit, func(b build) bool { return len(b.keys) > 0 })
	switch {
	case needsVersion || len(packages) > maxPackages:
	case m.Managed && hasKeys && len(fit) <= maxCandidates:
		return j.openCandidates(ctx, index, fit)
	case len(fit) == 1:
		m.selectBuild(fit[0])
		return nil
	}
	listed := fit
	if len(fit) == 0 {
		if listed, err = j.newestBuilds(m, names); err != nil {
			return err
		}
	}
	for _, b := range listed[:min(len(listed), maxListed)] {
		m.builds = append(m.builds, b.first)
	}
	why := whyNoBuild(j.crash, len(packages), len(fit), len(listed))
	switch {
	case len(packages) > maxPackages || len(listed) > 0:
	case catalog.SaysNoBuildID(m.Problem): // another name or version would not help
		return nil
	case j.mayLackID(m):
		m.unknownName, why = true, "apart from files without a build ID, "+why
	default:
		m.unknownName = true
	}
	m.Problem = cmp.Or(m.Problem, problemNoID) + ", and " + why
	return nil
}

func (m *module) selectBuild(b build) {
	m.Keys, m.Problem, m.arch = b.keys, b.problem, b.first.File.Arch
	m.selected, m.isSystemFile = b.first.Package, catalog.IsSystemFile(b.first.File.Path)
}

func whyNoBuild(c *api.Crash, packages, fit, listed int) string {
	selection := strings.TrimSpace(c.Product + " " + c.Version)
	switch {
	case packages > maxPackages:
		return fmt.Sprintf("more than %d packages match %q", maxPackages, selection)
	case listed == 0:
		return api.NoFileOfName
	case selection == "":
		return "no product or version was specified"
	case fit == 0:
		return fmt.Sprintf("none of its builds matches %q", selection)
	case fit == 1:
		return "no version was specified"
	}
	return fmt.Sprintf("%d of its builds match %q", fit, selection)
}

func (j *job) newestBuilds(m *module, names []string) ([]build, error) {
	var newest []view.Build
	for _, name := range names {
		files, _, err := j.Catalog.Builds(name, "", 2*maxListed)
		if err != nil {
			return nil, err
		}
		newest = append(newest, files...)
	}
	return j.buildsOf(m, newest), nil
}

// buildsOf groups the files that have the name of a module.
func (j *job) buildsOf(m *module, files []view.Build) []build {
	if m.Managed {
		return assemblyBuilds(files)
	}
	return addBuilds(nil, files, j.crash.System)
}

// fileNames returns the names in the catalog that the files of a module may have. Windows debuggers omit the extension, and
// loaders know a library by the name of a link to it.
func (j *job) fileNames(module string) (known []string, err error) {
	name := symid.Fold(module)
	names := []string{name}
	switch stem, isImage := symid.CutImageExtension(name); {
	case isImage:
		names = append(names, stem+".pdb")
	case path.Ext(name) == ".so" || strings.Contains(name, ".so."):
		longer, err := j.Catalog.ModuleNames(name+".", maxSonames)
		if err != nil {
			return nil, err
		}
		names = append(names, slices.DeleteFunc(longer, func(n string) bool { return strings.Trim(n[len(name):], ".0123456789") != "" })...)
		symbolFiles, err := j.dartSymbolFiles(name)
		if err != nil {
			return nil, err
		}
		names = append(names, symbolFiles...)
	default:
		names = append(names, symid.WindowsNames(name)...)
		respelled, err := j.respelledNames(name)
		if err != nil {
			return nil, err
		}
		names = append(names, respelled...)
	}
	for _, name := range names {
		found, err := j.Catalog.HasName(name)
		if err != nil {
			return nil, err
		}
		if found {
			known = append(known, name)
		}
	}
	return known, nil
}

// baseSuffix matches the address of a module at the end of its name.
var baseSuffix = lazyre.New(`_[0-9a-f]{3,12}0000$`)

// respelledNames returns the names of Windows files in which WinDbg replaces characters to get the name of a module. It calls
// my-app.v2.exe my_app_v2. If an earlier module has that name, it appends the extension or the address, as in app_exe and
// app_7ff61a2b0000. Only an image fits these, because app.pdb may belong to the earlier module.
func (j *job) respelledNames(module string) ([]string, error) {
	prefix, _, found := strings.Cut(module, "_")
	if !found {
		return nil, nil
	}
	names, err := j.Catalog.ModuleNames(prefix, maxSimilar)
	withoutBase := baseSuffix().ReplaceAllString(module, "")
	return slices.DeleteFunc(names, func(name string) bool {
		ext := path.Ext(name)
		stem := strings.Map(asInWinDbg, strings.TrimSuffix(name, ext))
		_, isImage := symid.CutImageExtension(name)
		fits := stem == module && (isImage || ext == ".pdb") || isImage && stem+"_"+ext[1:] == module || ext == ".dll" && stem == withoutBase
		return !fits || name == module+ext
	}), err
}

func asInWinDbg(r rune) rune {
	if unicode.IsLetter(r) || unicode.IsDigit(r) {
		return r
	}
	return '_'
}

// addBuilds adds the files of good packages that run on a system, each to the build with its id.
func addBuilds(builds []build, files []view.Build, system api.SystemInfo) []build {
	for _, f := range files {
		for _, ids := range f.File.IDs {
			keys := keysOf(f.File, ids)
			if f.Package.State != catalog.StateGood || len(keys) == 0 || !runsOn(f.File.Kind, ids.Arch, system) {
				continue
			}
			id := cmp.Or(ids.DebugID, ids.CodeID)
			aliases := aliasesOf(f.File, id)
			at := slices.IndexFunc(builds, func(b build) bool { return slices.Contains(aliases, b.id) || slices.Contains(b.aliases, id) })
			if at < 0 {
				at, builds = len(builds), append(builds, build{id: id, first: describeBuild(f, ids)})
			}
			if len(aliases) > len(builds[at].aliases) {
				builds[at].aliases = aliases
			}
			builds[at].paths = append(builds[at].paths, pushedPath{f.Package.ID, f.File.Path})
			builds[at].stamp = cmp.Or(builds[at].stamp, stampOf(f.File))
			for _, k := range keys {
				if !slices.Contains(builds[at].keys, k) {
					builds[at].keys = append(builds[at].keys, k)
				}
			}
		}
	}
	return builds
}

// aliasesOf returns the IDs that stand for the same build as id. An ELF file is always one build, but a big-endian file has a debug ID
// in each byte order, because tools disagree on which to use.
func aliasesOf(f catalog.File, id string) (aliases []string) {
	if f.Kind != catalog.KindELF {
		return []string{id}
	}
	for _, ids := range f.IDs {
		aliases = append(aliases, cmp.Or(ids.DebugID, ids.CodeID))
	}
	return aliases
}

// describeBuild returns one architecture of a file, as answers list it.
func describeBuild(f view.Build, ids catalog.IDs) api.ModuleBuild {
	p, file := f.Package, f.File
	file.Arch, file.IDs, file.Keys = ids.Arch, []catalog.IDs{ids}, nil
	return api.ModuleBuild{File: file, Package: p.ID, Product: p.Product, Version: p.Version, State: p.State, OpenedAt: p.OpenedAt}
}

// kindsOf has the kinds of file for each system, except for Breakpad files, which exist for all.
var kindsOf = map[string][]catalog.FileKind{
	"Windows NT": {catalog.KindPE, catalog.KindPDB},
	"Linux":      {catalog.KindELF}, "Android": {catalog.KindELF},
	"Mac OS X": {catalog.KindMachO}, "iOS": {catalog.KindMachO},
}

// runsOn reports whether a file may belong to a system, as far as the crash describes it.
func runsOn(kind catalog.FileKind, arch string, system api.SystemInfo) bool {
	if kinds, known := kindsOf[system.OS]; known && kind != catalog.KindBreakpad && !slices.Contains(kinds, kind) {
		return false
	}
	if system.CPU == symfile.ArchARM { // package cfi doesn't know it
		return arch == "" || arch == symfile.ArchARM || strings.HasPrefix(arch, "armv")
	}
	cpu := cfi.ArchOf(system.CPU)
	return cpu == nil || arch == "" || cfi.ArchOf(arch) == cpu
}

// keysOf returns the keys of the module that one architecture of a file belongs to.
func keysOf(f catalog.File, ids catalog.IDs) (keys []api.ModuleKey) {
	name := path.Base(f.Path)
	add := func(role api.KeyRole, k symid.Key) { keys = append(keys, api.ModuleKey{Role: role, Q: k.Query()}) }
	debugID, noDebugID := symid.ParseDebugID(ids.DebugID)
	buildID, noBuildID := symid.ParseBuildID(ids.BuildID)
	codeID, noCodeID := symid.ParseCodeID(ids.CodeID)
	switch {
	case f.Kind == catalog.KindELF && noBuildID == nil:
		add(api.KeyImage, symid.BuildIDKey(buildID, symid.Executable, ""))
		add(api.KeyDebug, symid.BuildIDKey(buildID, symid.Debuginfo, ""))
	case f.Kind == catalog.KindMachO && noDebugID == nil:
		add(api.KeyImage, symid.MachOKey(debugID.GUID, symid.Executable, name))
		add(api.KeyDebug, symid.MachOKey(debugID.GUID, symid.Debuginfo, name))
	case f.Kind == catalog.KindPE && noCodeID == nil:
		add(api.KeyImage, symid.PEKey(name, codeID))
	case f.Kind == catalog.KindPDB && noDebugID == nil:
		add(api.KeyDebug, symid.PDBKey(name, debugID))
	case f.Kind == catalog.KindBreakpad:
		if at := slices.IndexFunc(f.Keys, func(k symid.Key) bool { return k.Kind == symid.KindBreakpad }); at >= 0 {
			add(api.KeySym, f.Keys[at])
		}
	}
	return keys
}
