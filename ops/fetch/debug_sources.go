package fetch

import (
	"context"
	"maps"
	"os"
	"path"
	"runtime"
	"slices"
	"strings"

	"symkeep/internal/render"
	"symkeep/internal/symid"
)

// A debugger prefers a source file on this machine to a download, although it may be another version. So the dump's source tree replaces
// the root directory. gdb also searches the current directory, which cannot be turned off, but it searches that tree first.

// fetchOwnSources downloads the team's source files into the dump's source tree. If the debugger gets them on demand, it downloads only
// those that sourcesInAdvance selects. useTree is false if the server seems to have no sources.
func (d *dumpDownload) fetchOwnSources(ctx context.Context, onDemand bool) (useTree bool, _ error) {
	own := slices.DeleteFunc(slices.Clone(d.in.modules), func(m *module) bool { return m.foreign })
	for _, m := range own {
		m.sourcePaths = sourceList{}
	}
	if err := d.scanAllSources(own); err != nil {
		render.Wrap(d.options.env.Stderr, "warning: ", "some source files may be missing: "+err.Error())
	}
	if onDemand {
		wanted := sourcesInAdvance(own)
		for _, m := range own {
			maps.DeleteFunc(m.named, func(source string, _ bool) bool { return !wanted[source] })
		}
	}
	if !onDemand || d.mayHaveSources(ctx, own) {
		if err := d.fetchAllSources(ctx, d.in); err != nil {
			return false, err
		}
	}
	askedForUnit := slices.ContainsFunc(own, func(m *module) bool { return slices.Contains(slices.Collect(maps.Values(m.named)), true) })
	gotAny := slices.ContainsFunc(own, func(m *module) bool { return len(m.sources) > 0 })
	tree := d.folder.path(path.Join(d.dump.byName(), sourceExt))
	return gotAny || onDemand && !askedForUnit, os.MkdirAll(tree, 0o777)
}

// mayHaveSources saves thousands of misses if nobody has pushed the sources, and many modules name the same headers. It downloads each
// path for only one module, and returns false if the server has none of them.
func (f *fetcher) mayHaveSources(ctx context.Context, modules []*module) bool {
	var targets []target
	seen, repeated := map[string]bool{}, 0
	for _, m := range modules {
		for source := range m.named {
			if seen[source] {
				repeated++
				continue
			}
			seen[source] = true
			k := symid.SourceKey(symid.BuildID(m.debugKey().ID), source)
			targets = appendTarget(targets, k, route(k))
		}
	}
	if repeated < sourceLanes { // they cost only one round trip
		return true
	}
	probe := &module{Sources: new(sourceCount)}
	err := f.downloadSources(ctx, probe, targets)
	return err != nil || len(probe.sources) > 0 || len(probe.Missing) > 0 // the caller meets errors again, and reports them
}

// probesPerModule is how many of a module's source files are enough to tell whether the server has any.
const probesPerModule = 3

// sourcesInAdvance returns the source files that gdb would not get on demand: those with relative paths, which elfutils 0.188 rejects, and
// those for which it would find a file below the current directory. It adds a few that exist at their original path: if the server
// doesn't have those, the local files are better than none.
func sourcesInAdvance(modules []*module) map[string]bool {
	here := map[string]bool{"..": true}
	files, _ := os.ReadDir(".") // then gdb finds nothing either
	for _, file := range files {
		here[file.Name()] = true
	}
	found := map[string]bool{}
	for _, m := range modules {
		probes := 0
		for _, source := range slices.Sorted(maps.Keys(m.sourcePaths)) {
			isUnit := m.sourcePaths[source]
			mayProbe := isUnit && probes < probesPerModule && runtime.GOOS != "windows" // there, a path could lead to another machine
			switch {
			case !path.IsAbs(source), endsInLocalFile(source, here):
				found[symid.CleanSource(source)] = true
			case mayProbe && isRegularFile(source):
				probes++
				found[symid.CleanSource(source)] = true
			}
		}
	}
	return found
}

// endsInLocalFile reports whether the last elements of a path lead to a file from the current directory, which has the names in here.
func endsInLocalFile(source string, here map[string]bool) bool {
	for rest, more := source, true; more; _, rest, more = strings.Cut(rest, "/") {
		if first, _, _ := strings.Cut(rest, "/"); here[first] && isRegularFile(rest) {
			return true
		}
	}
	return false
}

func isRegularFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}
