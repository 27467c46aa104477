package fetch

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"os"
	"path"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symfile/dwarf/functions"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

// maxSources limits the number of source files per module. A push has the same limit.
const maxSources = 200_000

// sourceLanes is how many source files are downloaded at once. They are small, so each mostly waits for a round trip and a sync.
const sourceLanes = 64

// sourceCount compares the number of source files that a module references with the number downloaded. They usually differ, because
// debug info also references system headers.
type sourceCount struct {
	Named  int `json:"named"`
	Stored int `json:"stored"`
}

// sourcePlace converts a source path to a relative one, and reports whether that is safe to create. C:/src becomes C/src, as gdb
// expects.
func sourcePlace(source string) (at string, ok bool) {
	at = strings.TrimPrefix(source, "/")
	hasDrive := len(at) > 3 && at[1:3] == ":/"
	if hasDrive {
		at = at[:1] + at[2:]
	}
	return at, isFilePath(at)
}

// scanAllSources records in each module which source files its debug info references. An error affects only one module.
func (f *fetcher) scanAllSources(modules []*module) error {
	var g errgroup.Group
	g.SetLimit(runtime.GOMAXPROCS(0))
	for _, m := range modules {
		g.Go(func() (err error) {
			m.named, err = f.scanSourcePaths(m)
			return err
		})
	}
	return g.Wait()
}

// fetchAllSources downloads the source files that scanAllSources has found, builds a source tree for each input, and records
// conflicting paths in in.conflicts.
func (f *fetcher) fetchAllSources(ctx context.Context, in *input) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(f.lanes)
	for _, m := range in.modules {
		g.Go(func() error { return f.fetchNamedSources(ctx, m) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	for _, s := range in.subjects {
		conflicts, err := f.folder.linkSources(s)
		in.conflicts = append(in.conflicts, conflicts...)
		if err != nil {
			return err
		}
	}
	return nil
}

// fetchNamedSources downloads the source files in m.named, and records the result in the module.
func (f *fetcher) fetchNamedSources(ctx context.Context, m *module) error {
	named := m.named
	if len(named) == 0 {
		return nil
	}
	key := m.debugKey()
	m.Sources = &sourceCount{Named: len(named)}
	var targets []target
	for _, source := range slices.Sorted(maps.Keys(named)) {
		if k := symid.SourceKey(symid.BuildID(key.ID), source); k.ID != "" { // a PE binary uses its PDB's ID as its build ID
			targets = appendTarget(targets, k, route(k))
			if at, ok := place(k); ok && named[source] {
				m.units = append(m.units, at)
			}
		}
	}
	if err := f.downloadSources(ctx, m, targets); err != nil {
		return err
	}
	if len(m.sources) > 0 || key.Kind != symid.KindPDB {
		return nil
	}
	// If a PDB was pushed without its binary, its sources can only be found through its package.
	id, files, err := f.source.packageOf(ctx, key)
	if err != nil {
		m.recordMissingSources(err)
	}
	targets = nil
	for _, file := range files {
		if _, ok := named[file.Source]; ok {
			targets = appendTarget(targets, symid.SourceKey(symid.BuildID(key.ID), file.Source), fileRoute(id, file.No))
		}
	}
	return f.downloadSources(ctx, m, targets)
}

// appendTarget adds a source file download to targets, unless its key cannot be stored under a safe path.
func appendTarget(targets []target, k symid.Key, route string) []target {
	if at, ok := place(k); ok {
		return append(targets, target{route: route, at: at, isSource: true})
	}
	return targets
}

// downloadSources downloads source files in parallel and adds them to m.sources, skipping those that the server does not have. Any
// other failure stops the remaining downloads. Fatal errors are returned, and others are recorded in the module.
func (f *fetcher) downloadSources(ctx context.Context, m *module, targets []target) error {
	g, gctx := errgroup.WithContext(ctx)
	for _, t := range targets {
		f.sourceSlots <- struct{}{}
		g.Go(func() error {
			defer func() { <-f.sourceSlots }()
			if f.folder.has(t.at) || gctx.Err() != nil {
				return nil
			}
			err := f.download(ctx, t)
			if isDefiniteMiss(err) {
				return nil
			}
			return err
		})
	}
	err := g.Wait()
	switch {
	case ctx.Err() != nil, isFatal(err):
		return cmp.Or(ctx.Err(), err)
	case err != nil:
		m.recordMissingSources(err)
	}
	for _, t := range targets {
		if f.folder.has(t.at) {
			m.sources = append(m.sources, t.at)
		}
	}
	m.Sources.Stored = len(m.sources)
	return nil
}

// isFatal reports whether a download error should abort the whole command. A permission error does not, because the token may only
// be barred from source files.
func isFatal(err error) bool {
	return errors.As(err, new(*fatalError)) && !errors.Is(err, api.ErrRefused)
}

// recordMissingSources records why a module's sources could not be downloaded. Only the first reason is kept.
func (m *module) recordMissingSources(err error) {
	if !slices.ContainsFunc(m.Missing, func(l lack) bool { return l.Role == roleSource }) {
		m.Missing = append(m.Missing, lackOf(roleSource, err))
	}
}

// scanSourcePaths reads the normalized source paths from a module's debug info. The map value is true for a compilation unit and
// false for a header. It also records the directories that the original paths traverse.
func (f *fetcher) scanSourcePaths(m *module) (map[string]bool, error) {
	if m.debugFile == nil || m.debugFile.Embedded {
		return nil, nil
	}
	var common *validate.Common
	if at := m.pathOf(roleDWZ); at != "" {
		dwz, err := inspect(f.folder.path(at))
		if err != nil {
			return nil, err
		}
		common = new(validate.Common)
		defer common.Close()
		open := func() (validate.ReaderAtCloser, error) { return os.Open(dwz.path) }
		if err := common.Open(validate.File{Path: at, Size: dwz.size, Open: open}); err != nil {
			return nil, err
		}
	}
	r, err := os.Open(m.debugFile.path)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	named := map[string]bool{}
	err = validate.SourceFiles(io.NewSectionReader(r, 0, m.debugFile.size), common, m.debugFile.Format, func(s functions.SourceFile) error {
		m.addTraversedDirs(s.Path)
		source := symid.CleanSource(s.Path)
		isCompilationUnit := s.Path == s.Unit
		if m.sourcePaths != nil && len(m.sourcePaths) < 2*maxSources {
			m.sourcePaths[s.Path] = m.sourcePaths[s.Path] || isCompilationUnit
		}
		named[source] = named[source] || isCompilationUnit
		if len(named) > maxSources {
			return errmsg.New(nil, remedy.Say("fetch it without --sources"), "%s: references more than %d source files", m.Name, maxSources)
		}
		return nil
	})
	return named, err
}

// linkSources merges the source files of an input's modules into one tree, because debuggers use one source path for all modules. A
// path is left out and returned as a conflict if modules have different contents for it, or if a module compiled it but its own copy
// is missing.
func (f *folder) linkSources(s *subject) (conflicts []string, _ error) {
	copies := map[string][]string{}
	for _, m := range s.modules {
		for _, at := range slices.Concat(m.sources, m.units) {
			_, source, _ := strings.Cut(at, sourceExt+"/")
			copies[source] = append(copies[source], at)
		}
	}
	for _, source := range slices.Sorted(maps.Keys(copies)) {
		at := path.Join(s.byName(), sourceExt, source)
		first := copies[source][0]
		differs := func(other string) bool { return other != first && f.digest(other) != f.digest(first) }
		switch {
		case !slices.ContainsFunc(copies[source], f.has): // no copy was downloaded
		case slices.ContainsFunc(copies[source], differs):
			conflicts = append(conflicts, "/"+source)
			os.Remove(f.path(at))
		default:
			if err := f.link(at, first); err != nil {
				return nil, err
			}
		}
	}
	return conflicts, f.createTraversedDirs(s)
}
