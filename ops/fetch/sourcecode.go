package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symfile/dwarf/functions"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

// maxSources bounds the source files of one module. A push has at most as many.
const maxSources = 200_000

// sourceCount says how many of the source files that a module names are in the folder. Few packages have all, because debug
// information also names headers of the system.
type sourceCount struct {
	Named  int `json:"named"`
	Stored int `json:"stored"`
}

// sourcePlace returns the path of a source file below a folder that stands for the root. A drive becomes a folder without the colon,
// as gdb expects it.
func sourcePlace(source string) (at string, ok bool) {
	if at = strings.TrimPrefix(source, "/"); len(at) > 3 && at[1:3] == ":/" {
		at = at[:1] + at[2:]
	}
	return at, isFilePath(at)
}

// fetchAllSources fetches the sources of one module after the other, and links them for their subjects.
func (f *fetcher) fetchAllSources(ctx context.Context, in *input) error {
	for _, m := range in.modules {
		if err := f.fetchSources(ctx, m); err != nil {
			return err
		}
	}
	for _, s := range in.subjects {
		conflicts, err := f.folder.linkSources(s)
		if in.conflicts = append(in.conflicts, conflicts...); err != nil {
			return err
		}
	}
	return nil
}

// fetchSources fetches the source files that the debug file of a module names.
func (f *fetcher) fetchSources(ctx context.Context, m *module) error {
	named, err := f.namedSources(m)
	if err != nil || len(named) == 0 {
		return err
	}
	key := m.debugKey()
	m.Sources = &sourceCount{Named: len(named)}
	var targets []target
	for _, source := range slices.Sorted(maps.Keys(named)) {
		if k := symid.SourceKey(symid.BuildID(key.ID), source); k.ID != "" { // a PE image has the id of its PDB as its build id
			targets = appendTarget(targets, k, route(k))
			if at, ok := place(k); ok && named[source] {
				m.units = append(m.units, at)
			}
		}
	}
	if err := f.getSources(ctx, m, targets); err != nil || len(m.sources) > 0 || key.Kind != symid.KindPDB {
		return err
	}
	// Without its image, only the package of a PDB leads to its sources.
	id, files, err := f.source.packageOf(ctx, key)
	if err != nil {
		m.lacksSources(err)
	}
	targets = nil
	for _, file := range files {
		if _, ok := named[file.Source]; ok {
			targets = appendTarget(targets, symid.SourceKey(symid.BuildID(key.ID), file.Source), fileRoute(id, file.No))
		}
	}
	return f.getSources(ctx, m, targets)
}

func appendTarget(targets []target, k symid.Key, route string) []target {
	if at, ok := place(k); ok {
		return append(targets, target{route: route, at: at, isSource: true})
	}
	return targets
}

// getSources stores those of the files that the server has. It stops at the first failure.
func (f *fetcher) getSources(ctx context.Context, m *module, targets []target) error {
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(lanes)
	for _, t := range targets {
		g.Go(func() error {
			if f.folder.has(t.at) || gctx.Err() != nil {
				return nil
			}
			if err := f.download(ctx, t); !errors.Is(err, catalog.ErrNotFound) || errors.Is(err, api.ErrUpstreamDown) {
				return err
			}
			return nil
		})
	}
	switch err := g.Wait(); {
	case ctx.Err() != nil, endsRun(err):
		return cmp.Or(ctx.Err(), err)
	case err != nil:
		m.lacksSources(err)
	}
	for _, t := range targets {
		if f.folder.has(t.at) {
			m.sources = append(m.sources, t.at)
		}
	}
	m.Sources.Stored = len(m.sources)
	return nil
}

// endsRun is for the errors of files that may be source code. A token may be refused for them alone.
func endsRun(err error) bool {
	return errors.As(err, new(*fatalError)) && !errors.Is(err, api.ErrRefused)
}

func (m *module) lacksSources(err error) {
	if !slices.ContainsFunc(m.Missing, func(l lack) bool { return l.Role == roleSource }) {
		m.Missing = append(m.Missing, lackOf(roleSource, err))
	}
}

// namedSources returns the clean paths of the source files of a module. They are true for a file that was compiled, and false
// for a header. It also records the directories that the original paths traverse.
func (f *fetcher) namedSources(m *module) (map[string]bool, error) {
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
	return named, validate.SourceFiles(io.NewSectionReader(r, 0, m.debugFile.size), common, m.debugFile.Format, func(s functions.SourceFile) error {
		m.addTraversedDirs(s.Path)
		source := symid.CleanSource(s.Path)
		if named[source] = named[source] || s.Path == s.Unit; len(named) > maxSources {
			return fmt.Errorf("%s: references more than %d source files: fetch it without --sources", m.Name, maxSources)
		}
		return nil
	})
}

// linkSources joins the source files of a subject in one tree, because debuggers have one setting for all modules. If modules have
// different texts under one path, or one lacks its own compiled file, the tree gets none, and linkSources returns the path.
func (f *folder) linkSources(s *subject) (conflicts []string, _ error) {
	copies := map[string][]string{}
	for _, m := range s.modules {
		for _, at := range slices.Concat(m.sources, m.units) {
			_, source, _ := strings.Cut(at, sourceExt+"/")
			copies[source] = append(copies[source], at)
		}
	}
	for _, source := range slices.Sorted(maps.Keys(copies)) {
		at, first := path.Join(s.byName(), sourceExt, source), copies[source][0]
		switch {
		case !slices.ContainsFunc(copies[source], f.has):
		case slices.ContainsFunc(copies[source], func(other string) bool { return other != first && f.digest(other) != f.digest(first) }):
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
