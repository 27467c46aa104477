package fetch

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/exported"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/ops"
)

// filesOf lists all files in a package. It returns a temporary error if the server's list is incomplete.
func (o *options) filesOf(ctx context.Context, p catalog.Package) ([]catalog.File, error) {
	files, err := listFiles(func(after int) (api.FilesPage, error) {
		return ops.Ask(ctx, &o.servers, func(c *api.Client, ctx context.Context) (api.FilesPage, error) { return c.Files(ctx, p.ID, after) })
	})
	if err == nil && len(files) != p.Files {
		err = errmsg.Errorf(catalog.ErrUnavailable, "package %s: the server lists %d of its %d files", p.ID, len(files), p.Files)
	}
	return files, err
}

// listFiles collects all pages of a file listing. pageAfter fetches the page that follows a file number.
func listFiles(pageAfter func(no int) (api.FilesPage, error)) (files []catalog.File, _ error) {
	for after := -1; ; {
		page, err := pageAfter(after)
		files = append(files, page.Files...)
		isLastPage := page.Next <= max(0, after)
		if err != nil || isLastPage {
			return files, err
		}
		after = page.Next
	}
}

// fileRoute returns the API path of one file in a package. Requesting it by key could return a better file from another package.
func fileRoute(id catalog.PackageID, no int) string {
	return fmt.Sprintf("api/v1/packages/%s/files/%d", id, no)
}

// resolveModulesByName returns a new input in which each module without an ID is replaced by the files of the same name in the
// selected release, for all platforms.
func (o *options) resolveModulesByName(ctx context.Context, in *input) (*input, error) {
	if !in.mayLackIDs {
		return nil, errmsg.New(ops.ErrUsage, remedy.Say("remove them"), "--product and --version apply only to stack traces and profiles without build IDs")
	}
	r, err := o.findRelease(ctx)
	if err != nil {
		return nil, err
	}
	byStem := map[string][]*module{}
	for _, p := range r.good {
		files, err := o.filesOf(ctx, p)
		if err != nil {
			return nil, err
		}
		for _, f := range files {
			if m := fileModule(f); m != nil {
				byStem[moduleStem(m.Name)] = append(byStem[moduleStem(m.Name)], m)
			}
		}
	}
	out := &input{byID: map[string]*module{}, unread: in.unread, skipped: in.skipped, tooLong: in.tooLong}
	for _, s := range in.subjects {
		var modules []*module
		for _, m := range s.modules {
			switch builds := byStem[moduleStem(m.Name)]; {
			case !m.lacksID:
				modules = append(modules, m)
			case builds == nil:
				modules = append(modules, &module{Name: m.Name, System: m.System, listed: m.listed, problem: "this version contains no file with that name"})
			default:
				modules = append(modules, builds...)
			}
		}
		s.modules = modules
		out.addSubject(s)
	}
	return out, nil
}

// fileModule returns the module for a binary or debug file in a package, or nil for other files.
func fileModule(f catalog.File) *module {
	kinds := map[catalog.FileKind]symid.Kind{catalog.KindPE: symid.KindPE, catalog.KindPDB: symid.KindPDB, catalog.KindPortablePDB: symid.KindPDB,
		catalog.KindELF: symid.KindBuildID, catalog.KindMachO: symid.KindMachO}
	m := &module{Name: symid.BaseName(f.Path)}
	for _, k := range f.Keys {
		if k.Kind == kinds[f.Kind] {
			m.addKeys(k)
		}
	}
	if len(m.keys()) == 0 {
		return nil
	}
	return m
}

// A packageResult is one line of --json for a release.
type packageResult struct {
	Package catalog.PackageID `json:"package"` // also the name of its directory
	Product string            `json:"product"`
	Version string            `json:"version"`
	State   catalog.State     `json:"state"`
	Files   int               `json:"files"`
	Missing map[string]lack   `json:"missing,omitempty"` // by path

	Dependency string `json:"dependency,omitempty"` // for a package from another build: why it is included

	programs []string // paths inside the folder; see findPrograms
}

// fetchRelease exports each good package of the selected version to its own directory and prints the result. Package exported
// defines the layout.
func (o *options) fetchRelease(ctx context.Context, clients []*api.Client) error {
	r, err := o.findRelease(ctx)
	if err != nil {
		return err
	}
	if err := o.addProviders(ctx, &r); err != nil {
		return err
	}
	dir, err := openFolder(o.dir)
	if err != nil {
		return err
	}
	p := &progress{total: len(r.good) + len(r.providers), unit: "package"}
	f := newFetcher(dir, newSource(clients, o.timeout, p), p)
	var results []packageResult
	stop := render.ShowProgress(o.env.Stderr, p.text)
	for _, pkg := range slices.Concat(r.good, r.providers, r.skipped) {
		result := packageResult{Package: pkg.ID, Product: pkg.Product, Version: pkg.Version, State: pkg.State, Files: pkg.Files, Dependency: r.neededBy[pkg.ID]}
		if pkg.State == catalog.StateGood && err == nil {
			err = o.fetchPackage(ctx, f, pkg, &result)
			p.done.Add(1)
		}
		results = append(results, result)
	}
	stop()
	if err != nil {
		return err
	}
	return o.printRelease(r, results, f)
}

// fetchPackage downloads the files of a package that are not already present, and records the failures in result. It writes the
// manifest first, so that an import notices an incomplete export.
func (o *options) fetchPackage(ctx context.Context, f *fetcher, p catalog.Package, result *packageResult) error {
	if _, err := catalog.ParsePackageID(string(p.ID)); err != nil {
		return err
	}
	files, err := o.filesOf(ctx, p)
	if err != nil {
		return err
	}
	contents := exported.New(p, files)
	contents.Dependency = result.Dependency
	if err := f.writeManifest(contents); err != nil {
		return err
	}
	var mu sync.Mutex
	result.Missing = map[string]lack{}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(lanes)
	for i, file := range contents.Files {
		g.Go(func() error {
			t := target{route: fileRoute(p.ID, files[i].No), at: path.Join(string(p.ID), file.Local), digest: file.SHA256}
			if ctx.Err() != nil || f.folder.digest(t.at) == t.digest {
				return ctx.Err()
			}
			err := f.download(ctx, t)
			if err == nil || isFatal(err) || f.source.unavailable() != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			failure := lackOf("", err)
			result.Missing[file.Path] = failure
			contents.Files[i].Missing = failure.Reason
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	if result.Dependency == "" {
		result.programs = f.folder.findPrograms(contents, files)
	}
	if len(result.Missing) == 0 {
		return nil
	}
	return f.writeManifest(contents)
}

// maxPrograms is how many programs an export lists.
const maxPrograms = 5

// findPrograms returns the paths of the first executables in an exported package, as opposed to libraries and debug files.
func (f *folder) findPrograms(contents exported.Contents, files []catalog.File) (programs []string) {
	for i, file := range files {
		at := path.Join(string(contents.Package), contents.Files[i].Local)
		isBinary := file.Kind == catalog.KindELF || file.Kind == catalog.KindPE || file.Kind == catalog.KindMachO
		if !isBinary || len(programs) == maxPrograms {
			continue
		}
		if local, err := inspect(f.path(at)); err == nil && local.image && local.main {
			programs = append(programs, at)
		}
	}
	return programs
}

func (f *fetcher) writeManifest(contents exported.Contents) error {
	text, err := json.MarshalIndent(contents, "", "  ")
	if err != nil {
		return err
	}
	return f.folder.write(path.Join(string(contents.Package), exported.ContentsName), string(text)+"\n")
}

// A releaseSummary is the last line of --json for a release. Failed packages do not count.
type releaseSummary struct {
	Folder     string `json:"folder"`
	Packages   int    `json:"packages"`
	Complete   int    `json:"complete"`
	Downloaded int64  `json:"downloaded"` // files
	Bytes      int64  `json:"bytes"`      // of these files

	LeftBehind []string `json:"left_behind"`       // what an import does not restore
	Omitted    []string `json:"omitted,omitempty"` // what was left out on purpose
	Lacking    []string `json:"lacking,omitempty"` // what the versions need from other builds, but is not available
}

// printRelease prints the result of an export. If the export is incomplete, it returns an error that sets the exit status.
func (o *options) printRelease(selected release, results []packageResult, f *fetcher) error {
	s := releaseSummary{Folder: f.folder.root, Downloaded: f.progress.files.Load(), Bytes: f.progress.stored.Load()}
	s.LeftBehind = exported.LeftBehind()
	s.Omitted, s.Lacking = selected.omitted, selected.lacking
	exitCode := ops.ExitOK
	if len(s.Lacking) > 0 {
		exitCode = ops.ExitFailure
	}
	for _, r := range results {
		if r.State == catalog.StateFailed {
			continue
		}
		_, code := r.outcome()
		exitCode = max(exitCode, code)
		s.Packages++
		if code == ops.ExitOK {
			s.Complete++
		}
	}
	write := o.writeReleaseTable
	if o.json {
		write = o.writeReleaseJSON
	}
	if err := write(results, s); err != nil {
		return err
	}
	if exitCode != ops.ExitOK {
		return &ops.ExitError{Code: exitCode}
	}
	return nil
}

// writeReleaseJSON prints one line per package, followed by the summary.
func (o *options) writeReleaseJSON(results []packageResult, s releaseSummary) error {
	for _, r := range results {
		if err := render.WriteJSON(o.env.Stdout, r); err != nil {
			return err
		}
	}
	return render.WriteJSON(o.env.Stdout, map[string]releaseSummary{"summary": s})
}

// writeReleaseTable prints one row per package, where the programs are, and the totals.
func (o *options) writeReleaseTable(results []packageResult, s releaseSummary) error {
	rows := [][]string{{"PACKAGE", "PRODUCT", "VERSION", "RESULT"}}
	for _, r := range results {
		text, _ := r.outcome()
		if r.Dependency != "" {
			text += "; included because " + r.Dependency
		}
		rows = append(rows, []string{string(r.Package), r.Product, r.Version, text})
	}
	if err := render.Table(o.env.Stdout, rows); err != nil {
		return err
	}
	fmt.Fprintln(o.env.Stdout)
	o.writePrograms(results)
	_, err := fmt.Fprintf(o.env.Stdout, "%s of %s complete; downloaded %s, %s\n", render.Number(s.Complete), render.Count(s.Packages, "package"),
		render.Count(s.Downloaded, "file"), render.Size(s.Bytes))
	for _, item := range s.Omitted {
		render.Wrap(o.env.Stdout, "not exported: ", item)
	}
	for _, item := range s.Lacking {
		render.Wrap(o.env.Stdout, "INCOMPLETE: ", "the export lacks "+item)
	}
	fmt.Fprintln(o.env.Stderr, "note: an import will not restore everything, such as accepted gaps and retention rules; --json has the list")
	return err
}

// writePrograms says where the first programs of an export are or, if it has none, where its files are.
func (o *options) writePrograms(results []packageResult) {
	var programs []string
	for _, r := range results {
		programs = append(programs, r.programs...)
	}
	for _, at := range programs[:min(len(programs), maxPrograms)] {
		fmt.Fprintln(o.env.Stdout, "program:", render.CleanLine(filepath.Join(o.dir, at)))
	}
	if len(programs) == 0 || len(programs) >= maxPrograms {
		fmt.Fprintln(o.env.Stdout, "all files:", render.CleanLine(filepath.Join(o.dir, "PACKAGE", "files")))
	}
}

// outcome returns the table text and the exit status for one exported package.
func (r packageResult) outcome() (text string, code int) {
	switch {
	case r.State == catalog.StateFailed:
		return "skipped, because it failed validation", ops.ExitOK
	case r.State == catalog.StateStuck:
		return "skipped, because it is stuck: see `symkeep package show`", ops.ExitFailure
	case r.State != catalog.StateGood:
		return "skipped, because it has no verdict yet: run the command again later", ops.ExitUnavailable
	case len(r.Missing) == 0:
		return render.Count(r.Files, "file"), ops.ExitOK
	}
	first := slices.Min(slices.Collect(maps.Keys(r.Missing)))
	text = fmt.Sprintf("missing %s of %s, such as %s: %s", render.Number(len(r.Missing)), render.Count(r.Files, "file"), first, r.Missing[first].Reason)
	for _, l := range r.Missing {
		if l.Retry {
			return text, ops.ExitUnavailable
		}
	}
	return text, ops.ExitFailure
}
