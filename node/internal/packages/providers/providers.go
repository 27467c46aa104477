// Package providers finds the packages from other builds that an export of a version must include, so that debuggers get the same
// symbols from the export as from the cluster. Retention asks the opposite question, which raftfsm/view answers: who needs these packages?
package providers

import (
	"context"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

const filesPerRead = 400

// A Finder searches the catalog. It is safe for concurrent use.
type Finder struct {
	Catalog *raftfsm.FSM
	Cluster cluster.Client
}

// Find returns what the packages of one version need from the other builds that the request may read.
func (f Finder) Find(ctx context.Context, r api.NeedsRequest) (api.ReleaseNeeds, error) {
	if len(r.Packages) == 0 {
		return api.ReleaseNeeds{}, errmsg.Errorf(catalog.ErrInvalid, "the request lists no packages")
	}
	if err := f.Cluster.ConfirmApplied(ctx); err != nil {
		return api.ReleaseNeeds{}, err
	}
	s := search{
		all: f.Catalog, readable: f.Catalog.Within(access.ScopeOf(ctx)),
		included: map[catalog.PackageID]bool{}, have: map[symid.IndexKey][]catalog.Quality{}, queued: map[module]bool{}, resolved: map[symid.IndexKey]bool{},
		result: api.ReleaseNeeds{Providers: []api.Provider{}, Missing: []string{}},
	}
	err := s.run(ctx, r.Packages)
	return s.result, err
}

// A search follows the IDs in a version's files and recorded dependencies.
type search struct {
	all      *raftfsm.FSM
	readable view.Views
	version  version

	included map[catalog.PackageID]bool
	have     map[symid.IndexKey][]catalog.Quality // what the export serves so far
	queue    []module
	queued   map[module]bool
	resolved map[symid.IndexKey]bool
	required []requirement
	result   api.ReleaseNeeds
}

type version struct{ product, key string }

func versionOf(p catalog.Package) version {
	return version{p.Product, catalog.VersionKey(p.Product, p.Version)}
}

// A module identifies a binary and its debug files by one of their keys.
type module struct {
	key  symid.Key
	ofPE bool // see symid.Key.AppendModules
}

// A requirement says that a file is known to depend on one of some keys.
type requirement struct {
	file  string
	keys  []symid.Key
	lines bool // the key must have line information
}

func (s *search) run(ctx context.Context, packages []catalog.PackageID) error {
	for _, id := range packages {
		if err := s.addOwnPackage(ctx, id); err != nil {
			return err
		}
	}
	dependencies, inherited, err := s.all.DependenciesKeptBy(s.version.product, s.version.key, func(p catalog.Package) bool { return s.included[p.ID] })
	if err != nil {
		return err
	}
	for _, d := range dependencies {
		s.require(requirement{file: d.Name, keys: d.Keys, lines: d.Required})
	}
	for _, d := range inherited { // the version may not ship them, so they are never missing
		for _, key := range d.Keys {
			s.enqueue(module{key: key})
		}
	}
	for ; len(s.queue) > 0 && ctx.Err() == nil; s.queue = s.queue[1:] {
		if err := s.resolveModule(s.queue[0]); err != nil {
			return err
		}
	}
	for _, r := range s.required {
		if !s.satisfies(r) {
			s.result.Missing = append(s.result.Missing, r.file)
		}
	}
	slices.Sort(s.result.Missing)
	s.result.Missing = slices.Compact(s.result.Missing)
	return ctx.Err()
}

func (s *search) addOwnPackage(ctx context.Context, id catalog.PackageID) error {
	p, err := s.readable.Package(id)
	if err != nil || s.included[id] {
		return err
	}
	if len(s.included) > 0 && versionOf(p) != s.version {
		return errmsg.Errorf(catalog.ErrInvalid, "package %s is from another version than the first package", id)
	}
	s.version, s.included[id] = versionOf(p), true
	for after := -1; ctx.Err() == nil; {
		files, err := s.all.Files(id, after, filesPerRead) // a scope would hide that a file needs another product
		if err != nil || len(files) == 0 {
			return err
		}
		for _, f := range files {
			s.addFile(f)
			after = f.No
		}
	}
	return ctx.Err()
}

// addFile records that the export contains a file, and queues everything that belongs to it.
func (s *search) addFile(f catalog.File) {
	if f.Source != "" {
		return
	}
	isPE := f.Kind == catalog.KindPE
	for _, key := range f.Keys {
		qualities := slices.Concat(s.have[key.Index()], f.Quality)
		slices.Sort(qualities)
		s.have[key.Index()] = slices.Compact(qualities)
		s.enqueue(module{key, isPE})
	}
	for _, ids := range f.IDs {
		if pdb, err := symid.ParseDebugID(ids.DebugID); err == nil && isPE {
			s.enqueue(module{key: symid.PDBKey("", pdb)})
		}
	}
	for _, finding := range f.Findings {
		for _, path := range finding.NeededPaths() {
			if lookup, err := symid.ParseLookup(path); err == nil {
				s.require(requirement{file: symid.BaseName(f.Path), keys: lookup.Keys})
			}
		}
	}
}

func (s *search) require(r requirement) {
	s.required = append(s.required, r)
	for _, key := range r.keys {
		s.enqueue(module{key: key})
	}
}

func (s *search) satisfies(r requirement) bool {
	return slices.ContainsFunc(r.keys, func(key symid.Key) bool {
		qualities, served := s.have[key.Index()]
		return served && (!r.lines || slices.Contains(qualities, catalog.QualityLines))
	})
}

func (s *search) enqueue(m module) {
	if !s.queued[m] && m.key.Kind != symid.KindSource {
		s.queued[m] = true
		s.queue = append(s.queue, m)
	}
}

// resolveModule resolves every key that the cluster has for a module.
func (s *search) resolveModule(m module) error {
	related, err := s.all.RelatedKeys(m.key)
	if err != nil {
		return err
	}
	wanted := m.key.AppendAssigned(m.key.AppendModules(nil, m.ofPE))
	isWanted := func(other symid.Module) bool { return slices.Contains(wanted, other) }
	for _, index := range related {
		key, err := symid.ParseIndexKey(index)
		if err != nil || s.resolved[index] {
			continue
		}
		modules := key.AppendModules(key.AppendModules(nil, false), true) // the key does not say whether its file is a PE image
		if !slices.ContainsFunc(modules, isWanted) {
			continue
		}
		s.resolved[index] = true
		if err := s.resolveKey(key); err != nil {
			return err
		}
	}
	return nil
}

// resolveKey includes the packages that offer more for a key than the export has.
func (s *search) resolveKey(key symid.Key) error {
	candidates, err := s.readable.Lookup(key.Index())
	if err != nil {
		return err
	}
	isServed := true // only the best candidate is served, but debuggers get source files from all of them
	for _, c := range candidates {
		p, err := s.readable.Package(c.Package)
		if err != nil {
			return err
		}
		if !s.included[p.ID] && versionOf(p) == s.version { // such as a pull request build, which the caller has excluded
			continue
		}
		f, err := s.all.File(c.Package, c.File)
		if err != nil {
			return err
		}
		if s.improves(key, f, isServed) {
			s.addFile(f)
			s.include(c)
		}
		isServed = false
	}
	return nil
}

// improves reports whether a file adds something to what the export has for a key.
func (s *search) improves(key symid.Key, f catalog.File, isServed bool) bool {
	have, found := s.have[key.Index()]
	if !found {
		return true
	}
	if key.Kind == symid.KindBuildID && key.Artifact == symid.Executable { // its debug information has its own key
		return false
	}
	return slices.ContainsFunc(f.Quality, func(q catalog.Quality) bool {
		counts := isServed || q == catalog.QualitySources
		return counts && !slices.Contains(have, q)
	})
}

func (s *search) include(c catalog.Candidate) {
	if !s.included[c.Package] {
		s.included[c.Package] = true
		s.result.Providers = append(s.result.Providers, api.Provider{Package: c.Package, File: c.Name})
	}
}
