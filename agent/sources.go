package agent

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/extract"
	"symkeep/internal/render"
	"symkeep/internal/symfile/dwarf/functions"
	"symkeep/internal/symid"
	"symkeep/internal/sys/localpath"
	"symkeep/internal/validate"
)

// Sources says which source files go with a package: those that its debug information names.
// The sources of files that came in archives are taken from the archives of the push, all others
// from this machine, where the compiler read them. Roots hold for both.
type Sources struct {
	Roots []SourceRoot
	// Index is the address at which debuggers reach the cluster. If it is set, the package has copies of the native PDBs with a source
	// index, which points to this address. It must not contain a token in its path. A user and a password are removed.
	Index string
}

// A SourceRoot says that what the compiler knew below the folder From, such as the right
// side of -ffile-prefix-map, is below the folder To on this machine. A From of "." means
// names that are relative. Of several roots that fit, the one with the longest From counts.
type SourceRoot struct{ From, To string }

// ParseSourceRoot parses FROM=TO. Errors wrap ErrUsage.
func ParseSourceRoot(text string) (SourceRoot, error) {
	from, to, ok := strings.Cut(text, "=")
	if !ok || from == "" || to == "" {
		return SourceRoot{}, errmsg.Errorf(ErrUsage, "invalid source root %q: expected FROM=TO, where FROM is a directory in the debug info and TO is a local directory", text)
	}
	if short := strings.TrimRight(from, `/\`); short != "" {
		from = short
	}
	return SourceRoot{from, to}, nil
}

// addSources adds the source files that debug information in files names, each once. One that is not
// there, or cannot be taken, fails nothing: the report and the result say how many those are. A
// member of an archive that was ignored so far becomes such a file.
func addSources(ctx context.Context, files []File, from *Sources, dir *extract.Dir, report Reporter) ([]File, *api.ResultSources, error) {
	if from == nil {
		return files, nil, nil
	}
	server, err := from.server()
	if err != nil {
		return nil, nil, err
	}
	c := newCollector(ctx, files, from.Roots)
	defer c.common.Close()
	if err := c.collectAll(files); err != nil {
		return nil, nil, err
	}
	if err := c.searchArchives(files, dir); err != nil {
		return nil, nil, err
	}
	if err := c.verify(); err != nil {
		return nil, nil, err
	}
	for _, w := range c.wishes {
		if w.expected || w.why == changed || w.why == confidential || w.why == tooMuch {
			c.left[w.why].Add(w.name)
			c.noteUnmapped(w.name)
		}
	}
	r := c.summary()
	if r.NoneFound {
		if c.suggested, err = c.findRoot(files); err != nil {
			return nil, nil, err
		}
	}
	c.addAdvice(r)
	note, err := indexSources(ctx, files, c.files, server, dir)
	if err != nil {
		return nil, nil, err
	}
	r.Note, r.IndexNote = strings.Trim(r.Note+"; "+note, "; "), note
	report.Report(Event{Event: EventSources, Files: r.Files, Bytes: r.Bytes, Ignored: r.LeftOut, Unchecked: r.Unchecked, Message: r.Reasons, Note: r.Note})
	files = slices.DeleteFunc(files, func(f File) bool { return f.Ignored && c.replaced[f.Path] })
	return append(files, c.files...), r, nil
}

// noteSources keeps what validation has to know about the result of addSources, which may be nil.
func (cfg *Config) noteSources(r *api.ResultSources) {
	if r != nil {
		cfg.collected = r.Report
	}
}

// sourceless reports whether debug information names source files and none was found.
func sourceless(r *api.ResultSources) bool { return r != nil && r.Files == 0 && r.LeftOut > 0 }

// A collector looks for source files.
type collector struct {
	ctx   context.Context // of one call of addSources
	roots []SourceRoot
	byKey map[symid.IndexKey]*File // those that are pushed
	seen  validate.Names           // as debug information has them
	left  [len(reasons)]validate.Names
	files []File
	bytes int64

	common   validate.Common // the last one that was of use
	taken    map[string]bool // by path of symid.CleanSource
	edited   map[string]bool // since it was compiled, by the same
	unit     string          // the last one that compiledHere was asked about
	unitHere bool
	unmapped string // the first placeholder, such as /_, that missing files begin with and that has no root

	own       map[string]bool // the named files, without those of the toolchain, the system and the build system; by path of symid.CleanSource
	suggested *SourceRoot     // see findRoot

	unchecked   map[string]uncheckedSource // by path of symid.CleanSource
	withoutSums []*File                    // the binaries that name source files without a checksum

	relative     map[string]*relativeFile // by path of symid.CleanSource
	withRelative []*File                  // the binaries that name relative paths
	relativeDirs func() []string          // against which those are resolved

	goMachine     *goMachine
	byDebugID     map[string][]*File // those that are pushed
	goVersions    map[string]string  // goModule.version, by path of symid.CleanSource
	mixedVersions map[string]bool    // by the same

	wishes    map[string]*wish // to look for in archives, by path of symid.CleanSource
	wishBytes int              // of their names
	replaced  map[string]bool  // ignored files of archives, by path, that became source files
}

// newCollector returns a collector whose field common the caller must close.
func newCollector(ctx context.Context, files []File, roots []SourceRoot) *collector {
	c := &collector{
		ctx: ctx, roots: roots, byKey: map[symid.IndexKey]*File{}, taken: map[string]bool{}, edited: map[string]bool{}, own: map[string]bool{},
		wishes: map[string]*wish{}, replaced: map[string]bool{}, unchecked: map[string]uncheckedSource{},
		relative: map[string]*relativeFile{}, goMachine: newGoMachine(ctx), byDebugID: map[string][]*File{},
		goVersions: map[string]string{}, mixedVersions: map[string]bool{},
	}
	c.relativeDirs = sync.OnceValue(func() []string { return slices.Compact([]string{realPath("."), checkoutRoot()}) })
	for i := range files {
		if id := debugIDOf(&files[i]); id != "" && files[i].Local != "" {
			c.byDebugID[id] = append(c.byDebugID[id], &files[i])
		}
		for _, k := range files[i].Identity.Keys {
			c.byKey[k.Key.Index()] = &files[i]
		}
	}
	return c
}

// An uncheckedSource is a file that was taken without a checksum to compare with.
type uncheckedSource struct {
	name     string // as debug information has it
	packaged bool   // an archive has it under exactly that path
	old      bool   // it is on this machine, and not newer than its binary
}

// A reason is why a source file is not taken.
type reason int

const (
	notFound reason = iota
	notPacked
	foreign
	noGoModule
	mixed
	unconfirmed
	changed
	moved
	unfit
	confidential
	tooMuch
)

var reasons = [...]reason{notFound, notPacked, foreign, noGoModule, mixed, unconfirmed, changed, moved, unfit, confidential, tooMuch}

// String follows a number of files.
func (r reason) String() string {
	switch r {
	case notFound:
		return "not found"
	case notPacked:
		return "not in the archives"
	case foreign:
		return "compiled on another machine"
	case noGoModule:
		return "from a Go module or toolchain that is not on this machine in the recorded version"
	case mixed:
		return "needed in different versions by several Go binaries"
	case unconfirmed:
		return "with relative paths that may belong to another source tree (confirm them with --source-root)"
	case changed:
		return "modified since compilation (checksum mismatch)"
	case moved:
		return "modified since compilation (functions are not at their recorded lines)"
	case unfit:
		return "unsuitable (empty, binary or invalid name)"
	case confidential:
		return "may contain credentials (hidden, a settings file, in a sensitive directory, or less readable than the binary)"
	}
	return fmt.Sprintf("over the limit (%d files, %s per file, %s in total)", catalog.MaxSourceFiles, Size(catalog.MaxSourceFile), Size(catalog.MaxSourceBytes))
}

// noteUnmapped remembers if a source file is missing because a deterministic .NET build has replaced its directory.
func (c *collector) noteUnmapped(name string) {
	root := symid.MappedSourceRoot(name)
	if root == "" || c.rooted(name) {
		return
	}
	if c.unmapped == "" || root < c.unmapped {
		c.unmapped = root
	}
}

// summary says what became of the source files.
func (c *collector) summary() *api.ResultSources {
	r := &api.ResultSources{Files: len(c.files), Bytes: c.bytes}
	r.Report.Unchanged = len(c.files) > 0
	var unverified validate.Names
	for _, u := range c.unchecked {
		r.Report.Unchanged = r.Report.Unchanged && u.old
		if !u.packaged {
			unverified.Add(u.name)
		}
	}
	if r.Unchecked = unverified.Len(); r.Unchecked > 0 {
		r.Note = fmt.Sprintf("%d could not be verified because the compiler recorded no checksum, such as %s", r.Unchecked, &unverified)
	}
	var left, skipped []string
	for _, why := range reasons {
		n := c.left[why].Len()
		if n == 0 {
			continue
		}
		r.LeftOut += n
		text := fmt.Sprintf("%d %s, such as %s", n, why, &c.left[why])
		left = append(left, text)
		if why == changed || why == moved || why == confidential {
			skipped = append(skipped, text)
		}
	}
	r.Report.Skipped = render.Short(render.CleanLine(strings.Join(skipped, "; ")), catalog.MaxSkipped)
	r.Reasons = strings.Join(left, "; ")
	r.NoneFound = r.LeftOut > 0 && len(c.own) > 0 && c.countOwn() == 0
	return r
}

// addAdvice says in a summary which root is missing, if that is known.
func (c *collector) addAdvice(r *api.ResultSources) {
	switch {
	case c.suggested != nil:
		r.SuggestedFlag = c.suggested.flag()
		r.Reasons += "; to find them, use " + r.SuggestedFlag
	case c.unmapped != "":
		r.Reasons += fmt.Sprintf("; the build replaced the repository's directory with %s, so add --source-root %s=DIR", c.unmapped, c.unmapped)
	}
}

func (c *collector) collectAll(files []File) error {
	for i := range files {
		if err := c.collect(&files[i]); err != nil {
			return err
		}
	}
	return nil
}

// collect takes the sources of one file.
func (c *collector) collect(f *File) error {
	if f.Ignored || f.Local == "" {
		return nil
	}
	lacksSums, hasRelative := false, false
	goBuild := sync.OnceValue(func() *goBuild { return c.goBuildOf(f) })
	visit := func(s functions.SourceFile) error {
		lacksSums = lacksSums || s.Sum == ""
		hasRelative = hasRelative || isRelative(s.Path)
		named := namedFile{SourceFile: s}
		if mayBeTrimmed(s.Path) && goBuild() != nil && !c.hasNamedRoot(s.Path) {
			named.inGoBinary, named.goSource = true, goBuild().sourceOf(s.Path)
		}
		key := c.evidence(f, s) + s.Path + "\x00" + s.Sum
		if named.goSource.goModule != nil {
			key += "\x00" + named.goSource.version
		}
		if f.buildSystem { // the product may need the same file, which is then missing after all
			key += "\x00optional"
		}
		if !c.seen.Add(key) {
			return nil
		}
		if err := c.ctx.Err(); err != nil {
			return context.Cause(c.ctx)
		}
		c.take(f, named)
		return nil
	}
	err := c.readDebugInfo(f, func(r *io.SectionReader, common *validate.Common) error {
		return validate.SourceFiles(r, common, f.Identity.Format, visit)
	})
	if lacksSums {
		c.withoutSums = append(c.withoutSums, f)
	}
	if hasRelative {
		c.withRelative = append(c.withRelative, f)
	}
	return err
}

// verify decides on the files that only a comparison with all binaries can confirm or rule out.
func (c *collector) verify() error {
	c.dropMixedVersions()
	defined, err := c.readDefinitions()
	if err != nil {
		return err
	}
	if err := c.takeRelative(defined); err != nil {
		return err
	}
	c.dropEdited(defined)
	return nil
}

// drop removes the files without a checksum for which isWrong returns true.
func (c *collector) drop(why reason, isWrong func(File) bool) {
	c.files = slices.DeleteFunc(c.files, func(f File) bool {
		u, isUnchecked := c.unchecked[f.Source]
		if !isUnchecked || !isWrong(f) {
			return false
		}
		c.left[why].Add(u.name)
		c.bytes -= f.Size
		delete(c.unchecked, f.Source)
		return true
	})
}

// readDebugInfo calls read with the contents of f, and with its dwz file or nil.
func (c *collector) readDebugInfo(f *File, read func(*io.SectionReader, *validate.Common) error) error {
	file, err := f.open()
	if err != nil {
		return fmt.Errorf("%w; nothing was uploaded", err)
	}
	defer file.Close()
	var common *validate.Common
	if with := c.sharedBy(f); with != nil {
		if err := c.common.Open(with.subject(0)); err != nil {
			return fmt.Errorf("%w; nothing was uploaded", err)
		}
		common = &c.common
	}
	err = read(io.NewSectionReader(file, 0, f.Size), common)
	if err != nil && c.ctx.Err() == nil {
		err = fmt.Errorf("%s: %w; nothing was uploaded", f.Local, err)
	}
	return err
}

// sharedBy returns the file that dwz moved shared debug information of f to, nil if it is not
// pushed.
func (c *collector) sharedBy(f *File) *File {
	for _, ref := range f.Identity.Refs {
		if ref.Kind == validate.RefAltLink {
			return c.byKey[ref.Keys[0]]
		}
	}
	return nil
}

// A namedFile is a source file that a binary names.
type namedFile struct {
	functions.SourceFile
	inGoBinary bool
	goSource   goSource // has no module unless Go has trimmed the path
}

// take takes a source file that f names from this machine if that is permitted, or else notes
// that it has to come from an archive.
func (c *collector) take(f *File, named namedFile) {
	s, module := named.SourceFile, named.goSource.goModule
	source := symid.CleanSource(s.Path)
	isOwn := !f.buildSystem && !validate.IsToolchainSource(s) && !isInstalledHeader(source) && (module == nil || module.own)
	if isOwn && len(c.own) < catalog.MaxSourceFiles {
		c.own[source] = true
	}
	if module != nil {
		c.noteGoVersion(source, module.version)
	}
	if c.taken[source] || c.edited[source] && s.Sum == "" {
		return
	}
	local, why := c.locate(f, named)
	taken := false
	if local != "" {
		why, taken = c.takeLocal(f, s, local)
	}
	if taken {
		return
	}
	c.wish(f, source, s, why)
	if module == nil && isRelative(s.Path) && !c.rooted(s.Path) {
		c.noteRelative(f, source, s, named.inGoBinary)
	}
}

// locate returns the real path of the local file that may be taken for a source file of f, or else the reason why there is none.
func (c *collector) locate(f *File, named namedFile) (local string, why reason) {
	if src := named.goSource; src.goModule != nil && f.outer == nil {
		switch local = realFile(src.dir(), src.rest); {
		case local != "":
			return local, 0
		case c.rooted(named.Path):
		case src.dir() == "" && !src.own:
			return "", noGoModule
		default:
			return "", notFound
		}
	}
	why, permitted := c.permit(f, named.SourceFile)
	local, here := c.local(named.Path)
	switch {
	case !here && (permitted || why == foreign):
		return "", notFound
	case !permitted:
		return "", why
	}
	return local, 0
}

// takeLocal takes a local file as a source file of a binary. The reason is of use without ok only.
func (c *collector) takeLocal(binary *File, s functions.SourceFile, local string) (why reason, ok bool) {
	source := symid.CleanSource(s.Path)
	src := File{Path: validate.SourcePath(source), Source: source, Local: local, Explicit: true, Identity: validate.SourceIdentity}
	if why, ok = c.read(&src, s, binary); !ok {
		c.edited[source] = c.edited[source] || why == changed
		return why, false
	}
	if s.Sum == "" {
		c.unchecked[source] = uncheckedSource{name: s.Path, old: !src.ModTime.After(binary.onDisk().ModTime)}
	}
	c.add(src)
	return 0, true
}

// add adds a source file to the package.
func (c *collector) add(f File) {
	delete(c.wishes, f.Source)
	c.taken[f.Source] = true
	c.files = append(c.files, f)
	c.bytes += f.Size
}

// read reads a source file of a binary from f.Local. The reason is of use without ok only.
func (c *collector) read(f *File, s functions.SourceFile, binary *File) (why reason, ok bool) {
	fi, err := os.Stat(f.Local)
	switch {
	case err != nil:
		return notFound, false
	case !localpath.IsFile(fi) || fi.Size() == 0 || symid.CheckSource(f.Source) != nil || catalog.CheckPath(f.Path) != nil:
		return unfit, false
	case private(f.Local) || isForeign(f.Local) && !c.isInBuildDirectory(f.Local, s.Unit, binary):
		return confidential, false
	case s.Sum == "" && isMorePrivate(fi, binary): // a checksum shows that the compiler has read the file
		return confidential, false
	case !c.fits(fi.Size()):
		return tooMuch, false
	}
	f.Size, f.ModTime = fi.Size(), fi.ModTime()
	text, err := f.text()
	if err != nil {
		return notFound, false
	}
	return f.admit(text, s.Sum)
}

// fits reports whether the package takes one more source file of that size.
func (c *collector) fits(size int64) bool {
	return size <= catalog.MaxSourceFile && len(c.files) < catalog.MaxSourceFiles && c.bytes+size <= catalog.MaxSourceBytes
}
