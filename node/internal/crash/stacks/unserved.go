package stacks

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/internal/sys/admission"
	findings "symkeep/internal/validate"
	"symkeep/raftfsm/view"
)

// This file explains modules that were pushed without a build ID. Such a file has no key, so it is not in the index of names. Its
// contents are never used, because nothing proves that the process loaded the same file.

// maxUnservedSearch is the number of files that one request reads to find those without a build ID.
const maxUnservedSearch = 20_000

// mayLackID reports whether the module's file may have been pushed without a build ID. Windows binaries always have a key.
func (j *job) mayLackID(m *module) bool {
	_, isWindowsImage := symid.CutImageExtension(symid.Fold(m.Name))
	isWindows := isWindowsImage || m.Timestamp != 0 || strings.HasPrefix(j.crash.System.OS, "Windows")
	return len(m.Keys) == 0 && !isWindows && !m.Managed && !m.System && !m.Vendor
}

// explainUnserved replaces the problem of each module that the crashed version contains only without a build ID. It needs out.Build.
// A module without frames gets a problem only if it is exempt, so that a list of all modules need not report it.
func (j *job) explainUnserved(ctx context.Context, out *api.Stacks) error {
	var unidentified []int
	for i := range j.modules {
		m := &j.modules[i]
		lacksIDInDump := j.crash.Modules[i].Problem != ""
		if (m.reached || lacksIDInDump) && !m.unavailable && j.mayLackID(m) {
			unidentified = append(unidentified, i)
		}
	}
	if len(unidentified) == 0 || j.Files == nil || j.Exemption == nil {
		return nil
	}
	packages, err := j.crashedPackages(ctx, out.Build)
	if err != nil {
		return err
	}
	files, err := j.unservedFiles(packages)
	if err != nil {
		return err
	}
	for _, i := range unidentified {
		m := &j.modules[i]
		at := slices.IndexFunc(files, func(f view.Build) bool { return hasModuleName(f.File, m.Name) })
		if at < 0 {
			continue
		}
		hasID, err := j.hasBuildIn(packages, m)
		if err != nil {
			return err
		}
		if hasID {
			continue
		}
		if err := j.describeUnserved(ctx, &out.Modules[i], files[at]); err != nil {
			return err
		}
	}
	return nil
}

// crashedPackages returns the good packages of the version that the user has specified, or else of the newest version that matches the
// other modules.
func (j *job) crashedPackages(ctx context.Context, build api.CrashedBuild) (packages []catalog.Package, _ error) {
	filter := view.PackageFilter{Product: j.crash.Product, Version: j.crash.Version, State: catalog.StateGood}
	if filter.Version == "" {
		newest := build.BuildVersion
		if len(build.Candidates) > 0 {
			newest = build.Candidates[len(build.Candidates)-1]
		}
		if newest.Package == "" {
			return nil, nil
		}
		filter.Product, filter.Version = newest.Product, newest.Version
	}
	for p, err := range j.Catalog.EachPackage(ctx, filter, "") {
		if err != nil {
			return nil, err
		}
		if p.Version == filter.Version { // an empty filter matches every version
			packages = append(packages, p)
		}
		if len(packages) == maxPackages || filter.Version == "" {
			break
		}
	}
	return packages, nil
}

// unservedFiles returns the binaries without a build ID that run on the crashed system.
func (j *job) unservedFiles(packages []catalog.Package) (unserved []view.Build, _ error) {
	left := maxUnservedSearch
	for _, p := range packages {
		files, err := j.Files(p.ID, -1, left)
		if err != nil && !errors.Is(err, catalog.ErrNotFound) { // it may have been removed since it was listed
			return nil, err
		}
		for _, f := range files {
			isBinary := f.Kind == catalog.KindELF || f.Kind == catalog.KindMachO
			if isBinary && len(f.Keys) == 0 && findings.NotServed(f.Findings) && runsOn(f.Kind, f.Arch, j.crash.System) {
				unserved = append(unserved, view.Build{Package: p, File: f})
			}
		}
		left -= len(files)
		if left == 0 {
			break
		}
	}
	return unserved, nil
}

// hasModuleName reports whether a file has the name of a module, or that name followed by a version, as in libfoo.so.1.2.
func hasModuleName(f catalog.File, module string) bool {
	version, found := strings.CutPrefix(symid.Fold(path.Base(f.Path)), symid.Fold(module))
	isVersion := strings.HasPrefix(version, ".") && strings.Trim(version, ".0123456789") == ""
	return found && (version == "" || isVersion)
}

// hasBuildIn reports whether one of the packages has a file for the module that the user could select.
func (j *job) hasBuildIn(packages []catalog.Package, m *module) (bool, error) {
	names, err := j.fileNames(m.Name)
	if err != nil {
		return false, err
	}
	for _, p := range packages {
		for _, name := range names {
			files, err := j.Catalog.BuildsIn(p.ID, name)
			if err != nil {
				return false, err
			}
			if len(j.buildsOf(m, files)) > 0 {
				return true, nil
			}
		}
	}
	return false, nil
}

func (j *job) describeUnserved(ctx context.Context, out *api.StackModule, pushed view.Build) error {
	var exemption catalog.Exemption
	err := admission.Wait(ctx, func() (err error) { // waivers may have to be read from another node
		exemption, err = j.Exemption(ctx, pushed.Package, pushed.File)
		return err
	})
	if err != nil {
		return err
	}
	if !out.MissingSymbols && exemption == catalog.NotExempt { // no stack needs it
		return nil
	}
	version := strings.TrimSpace(pushed.Package.Product + " " + pushed.Package.Version)
	problem := fmt.Sprintf("%s, so %s in %s cannot be matched to it", catalog.NoBuildID, pushed.File.Path, version)
	why := &api.ModuleReport{Module: out.Filename, Problem: problem, Vendor: exemption != catalog.NotExempt}
	switch exemption {
	case catalog.NotExempt:
		accept := remedy.AcceptBinary.With(render.AcceptArguments(pushed.Package.Product, symid.BaseName(pushed.File.Path)))
		why.Parts = api.Advisory{Text: problem, Remedy: remedy.Say("link it with a build ID or, %s", accept)}
		why.Problem = why.Parts.Line()
	case catalog.ExemptWaiver:
		why.Parts.Text, why.Waived = problem, true
		why.Problem += "; the product has accepted this gap"
	default:
	}
	out.Why = why
	out.Builds = nil // they belong to other versions
	return nil
}
