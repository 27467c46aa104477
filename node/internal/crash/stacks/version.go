package stacks

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/signature"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
)

// This file finds the version that has crashed. Many versions may share a module, so all own modules of the process count.

const (
	maxVersioned = 64 // modules whose packages a request reads
	maxOwners    = 32 // packages of one module
	manyOwners   = 12 // from this number on, LookupAll may have left out packages
)

var libraryName = lazyre.New(`(?i)\.(?:dll|dylib|node|pyd|so[.\d]*)$`)

// priority is lowest for the module that says most about the version: the program, and then the libraries in the stacks.
func (m *module) priority() (p int) {
	if libraryName().MatchString(m.Name) {
		p += 2
	}
	if !m.reached {
		p++
	}
	return p
}

// addBuild adds the version of the crash, and the links from frames to their repositories.
func (j *job) addBuild(out *api.Stacks) error {
	own, err := ownModules(j.Catalog, j.modules, out.Modules)
	if err != nil {
		return err
	}
	fit, note, err := j.versions(own)
	if slices.ContainsFunc(own, func(m *module) bool { return m.byVersion }) {
		fit = j.preferSpecified(fit)
	}
	out.Build = describeVersions(fit, note)
	j.linkFrames(out.Threads, fit)
	return err
}

// preferSpecified returns the packages of the version that the user has specified, or all packages if none is of that version.
func (j *job) preferSpecified(packages []catalog.Package) []catalog.Package {
	specified := slices.DeleteFunc(slices.Clone(packages), func(p catalog.Package) bool {
		return p.Version != j.crash.Version || j.crash.Product != "" && p.Product != j.crash.Product
	})
	if j.crash.Version == "" || len(specified) == 0 {
		return packages
	}
	return specified
}

// ownModules returns the application's modules with their owners, in order of priority. It sets Pushed in their answers.
func ownModules(c Catalog, modules []module, answers []api.StackModule) (own []*module, err error) {
	var order []int
	for i, m := range modules {
		if len(m.Keys) > 0 && (!m.Unloaded || m.reached) && signature.IsOwn(m.CrashModule, api.StackModule{Pushed: m.reached}) {
			order = append(order, i)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return modules[a].priority() - modules[b].priority() })
	for _, i := range order[:min(len(order), maxVersioned)] {
		m := &modules[i]
		if m.owners, err = ownersOf(c, m); err != nil {
			return nil, err
		}
		if answers[i].Pushed = len(m.owners) > 0; signature.IsOwn(m.CrashModule, answers[i]) {
			own = append(own, m)
		}
	}
	return own, nil
}

// ownersOf returns the packages that have a module, the oldest first. Failed and deleted packages count only if no good one has it.
func ownersOf(c Catalog, m *module) (owners []catalog.Package, _ error) {
	ids, err := packagesWith(c, m)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		switch p, err := c.Package(id); {
		case errors.Is(err, catalog.ErrNotFound): // removed since the lookup
		case err != nil:
			return nil, err
		case p.Product != catalog.SystemProduct:
			owners = append(owners, p)
		}
	}
	return owners, nil
}

// packagesWith returns the sorted IDs of the packages that have a module other than as a system file. It sets m.moreOwners.
func packagesWith(c Catalog, m *module) (ids []catalog.PackageID, _ error) {
	if m.selected != "" && !m.isSystemFile {
		return []catalog.PackageID{m.selected}, nil
	}
	files, err := filesOf(c, m.Keys)
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		if f.State != files[0].State {
			continue
		}
		switch file, err := c.File(f.Package, f.File); {
		case errors.Is(err, catalog.ErrNotFound): // removed since the lookup
		case err != nil:
			return nil, err
		case !catalog.IsSystemFile(file.Path):
			ids = append(ids, f.Package)
		}
	}
	m.moreOwners = len(ids) >= manyOwners
	slices.Sort(ids)
	return slices.Compact(ids), nil
}

// filesOf returns the files of the first key that has any. The key of an image is last, because builds for Windows may share it.
func filesOf(c Catalog, keys []api.ModuleKey) ([]catalog.Candidate, error) {
	for _, role := range []api.KeyRole{api.KeyDebug, api.KeySym, api.KeyImage} {
		for _, key := range keys {
			if key.Role != role {
				continue
			}
			q, _ := symid.ParseQuery(key.Q) // an invalid query has no keys
			for _, k := range q.Keys {
				if files, err := c.LookupPreferGood(k.Index(), maxOwners); err != nil || len(files) > 0 {
					return files, err
				}
			}
		}
	}
	return nil, nil
}

func sameProduct(p, o catalog.Package) bool { return p.Product == o.Product }
func sameVersion(p, o catalog.Package) bool { return p.Product == o.Product && p.Version == o.Version }
func sameCommit(p, o catalog.Package) bool {
	return sameVersion(p, o) && p.Labels[catalog.LabelCommit] == o.Labels[catalog.LabelCommit]
}

// among returns the packages that are the same as one of others.
func among(packages, others []catalog.Package, same func(p, o catalog.Package) bool) []catalog.Package {
	return slices.DeleteFunc(slices.Clone(packages), func(p catalog.Package) bool {
		return !slices.ContainsFunc(others, func(o catalog.Package) bool { return same(p, o) })
	})
}

// versions returns the packages of the first pushed module whose versions the other modules confirm.
func (j *job) versions(own []*module) (fit []catalog.Package, note string, _ error) {
	first := slices.IndexFunc(own, func(m *module) bool { return len(m.owners) > 0 })
	switch {
	case len(own) == 0:
		return nil, "", nil
	case first < 0:
		return nil, j.notPushed(own[0]), nil
	case first > 0:
		note = fmt.Sprintf("the version was taken from %s; %s", own[first].Name, j.notPushed(own[0]))
	}
	fit, more := own[first].owners, own[first].moreOwners
	for _, m := range own[first+1:] {
		related := among(m.owners, fit, sameProduct)
		both := among(fit, related, sameCommit)
		if len(both) == 0 {
			both = among(fit, related, sameVersion)
		}
		switch {
		case len(related) == 0 || m.moreOwners:
		case more:
			fit, more = related, false
		case len(both) > 0:
			fit = both
		default:
			newest := related[len(related)-1]
			note = cmp.Or(note, fmt.Sprintf("%s is from %s %s", m.Name, newest.Product, newest.Version))
		}
	}
	for _, m := range own {
		var err error
		if fit, err = j.withoutOtherBuilds(fit, m); err != nil || len(fit) == 0 {
			return nil, j.notPushed(m), err
		}
	}
	return fit, note, nil
}

func (j *job) notPushed(m *module) string {
	if j.isScoped {
		return "no package that this token can read contains this build of " + m.Name
	}
	return "no package contains this build of " + m.Name
}

// withoutOtherBuilds removes the packages that have another build of a module that nobody has pushed.
func (j *job) withoutOtherBuilds(packages []catalog.Package, m *module) ([]catalog.Package, error) {
	if len(m.owners) > 0 {
		return packages, nil
	}
	names, err := j.fileNames(m.Name)
	return slices.DeleteFunc(slices.Clone(packages), func(p catalog.Package) bool {
		return slices.ContainsFunc(names, func(name string) bool {
			files, failed := j.Catalog.BuildsIn(p.ID, name)
			err = cmp.Or(err, failed)
			return len(files) > 0
		})
	}), err
}

func describeVersions(packages []catalog.Package, note string) api.CrashedBuild {
	var all []api.BuildVersion
	for _, p := range packages {
		v := api.BuildVersion{Product: p.Product, Version: p.Version, Commit: p.Labels[catalog.LabelCommit], CommitURL: repositoryOf(p).commitURL(), Package: p.ID}
		switch i := slices.IndexFunc(all, func(o api.BuildVersion) bool { return o.Product == v.Product && o.Version == v.Version }); {
		case i < 0:
			all = append(all, v)
		case v.Commit != "" && all[i].Commit != v.Commit: // several commits have built the same files
			all[i].Commit, all[i].CommitURL = "", ""
		}
	}
	if len(all) == 1 {
		return api.CrashedBuild{BuildVersion: all[0], Note: note}
	}
	return api.CrashedBuild{Candidates: all, Note: note}
}
