package stacks

import (
	"cmp"
	"context"
	"path"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
)

// Apple's linker and Dart's compiler derive an ID from the code alone. If only comments or formatting change, several debug files have
// the same ID but different lines. This file selects the one of the version that has crashed. If the version is unknown, it flags the
// frames on which these variants disagree.

// maxVariants is the number of other debug files that are compared for one module. Each needs an index. A lookup that reaches
// its limit returns more files than this, so none is overlooked.
const maxVariants = 6

const (
	guessOtherVariant = "another build has the same ID but a different line here, so specify the version that crashed"
	guessNotCompared  = "other builds have the same ID and may have different lines, so specify the version that crashed"
)

// dartSymbolFile matches the names that Flutter gives to debug files. Other ELF files with one build ID have the same lines.
var dartSymbolFile = lazyre.New(`\.symbols(?:-\d+\.part\.so)?$`)

// openVariants opens the files of a module. If it has several possible debug files, it opens the others too.
func (j *job) openVariants(ctx context.Context, m *module) (Module, error) {
	variants, key, err := j.variantsOf(m)
	if err != nil {
		return nil, err
	}
	if len(variants) < 2 {
		return j.Open(ctx, m.Keys)
	}
	ofVersion, err := j.variantsInVersion(key, variants)
	if err != nil {
		return nil, err
	}
	if len(ofVersion) == 0 {
		j.openOthers(ctx, m, variants[1:])
		return j.Open(ctx, m.Keys)
	}
	m.byVersion = true
	j.openOthers(ctx, m, ofVersion[1:])
	return j.OpenVariant(ctx, m.Keys, ofVersion[0])
}

// openOthers opens the debug files with which the frames of a module are compared. If it cannot, all these frames are guesses.
func (j *job) openOthers(ctx context.Context, m *module, others []catalog.Candidate) {
	if len(others) > maxVariants {
		m.guess.Text = cmp.Or(m.guess.Text, guessNotCompared)
		return
	}
	for _, c := range others {
		other, err := j.OpenVariant(ctx, m.Keys, c)
		if err != nil {
			m.guess.Text = cmp.Or(m.guess.Text, guessNotCompared)
			return
		}
		m.variants = append(m.variants, other)
	}
}

// variantsOf returns the different dSYMs or Dart symbol files of a module, and their key. The one that debuggers get is first.
func (j *job) variantsOf(m *module) ([]catalog.Candidate, symid.IndexKey, error) {
	i := slices.IndexFunc(m.Keys, func(k api.ModuleKey) bool { return k.Role == api.KeyDebug })
	if i < 0 || j.OpenVariant == nil {
		return nil, "", nil
	}
	q, _ := symid.ParseQuery(m.Keys[i].Q) // an invalid query has no keys
	i = slices.IndexFunc(q.Keys, func(k symid.Key) bool { return k.Kind == symid.KindMachO || k.Kind == symid.KindBuildID })
	if i < 0 {
		return nil, "", nil
	}
	key := q.Keys[i]
	files, err := j.Catalog.Lookup(key.Index())
	if key.Kind == symid.KindBuildID {
		files = slices.DeleteFunc(files, func(f catalog.Candidate) bool { return !dartSymbolFile().MatchString(f.Name) })
	}
	return distinctContent(files), key.Index(), err
}

func distinctContent(files []catalog.Candidate) (distinct []catalog.Candidate) {
	for _, f := range files {
		if !slices.ContainsFunc(distinct, func(d catalog.Candidate) bool { return d.Digest == f.Digest }) {
			distinct = append(distinct, f)
		}
	}
	return distinct
}

// variantsInVersion returns the debug files with a key in the version that has crashed. known has some files with that key. A lookup
// returns only a limited number of them, so the others are found by name.
func (j *job) variantsInVersion(key symid.IndexKey, known []catalog.Candidate) (found []catalog.Candidate, _ error) {
	packages, err := j.packagesOfVersion()
	if err != nil || len(packages) > maxPackages {
		return nil, err
	}
	var names []string
	for _, c := range known {
		names = append(names, c.Name)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		for _, id := range packages {
			builds, err := j.Catalog.BuildsIn(id, name)
			if err != nil {
				return nil, err
			}
			for _, b := range builds {
				if slices.ContainsFunc(b.File.Keys, func(k symid.Key) bool { return k.Index() == key }) {
					found = append(found, catalog.Candidate{Package: id, File: b.File.No, Name: path.Base(b.File.Path), Digest: b.File.SHA256})
				}
			}
		}
	}
	return distinctContent(found), nil
}

// findPackagesOfVersion returns the packages of the version that the user has specified, or else of the only version that fits all
// modules. It works on its own copy of the modules, because it runs while they are being opened.
func (j *job) findPackagesOfVersion(ctx context.Context) ([]catalog.PackageID, error) {
	if j.crash.Version != "" {
		return j.packages()
	}
	own, err := ownModules(j.Catalog, modulesOf(j.crash), make([]api.StackModule, len(j.crash.Modules)))
	if err != nil {
		return nil, err
	}
	fit, note, err := j.versions(own)
	if err != nil {
		return nil, err
	}
	if v := describeVersions(fit, note); v.Version != "" && note == "" {
		return j.selectPackages(ctx, &api.Crash{Product: v.Product, Version: v.Version})
	}
	return j.packages()
}

// variantsDisagree reports whether another debug file of the module has other lines for the instruction that has the location l.
func (m *module) variantsDisagree(ctx context.Context, l addrmap.Location, at uint64) (bool, error) {
	for _, v := range m.variants {
		other, err := v.Lookup(ctx, at)
		if err != nil || other.File != "" && !sameLines(l, other) {
			return true, err
		}
	}
	return false, nil
}

// sameLines compares two locations without their directories, which depend on where a version was built.
func sameLines(a, b addrmap.Location) bool {
	sameCall := func(x, y addrmap.Inline) bool {
		return x.Line == y.Line && symid.BaseName(x.File) == symid.BaseName(y.File)
	}
	return a.Line == b.Line && symid.BaseName(a.File) == symid.BaseName(b.File) && slices.EqualFunc(a.Inlines, b.Inlines, sameCall)
}
