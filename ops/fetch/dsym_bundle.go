package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/macho"
	"symkeep/internal/symid"
	"symkeep/internal/sys/localpath"
)

// This file fills a cacheEntry with a dSYM bundle, the executable and the sources, and describes them in a plist.

// recheckAfter is how long an entry counts as final although the server had no executable, sources or DWARF for it.
const recheckAfter = 10 * time.Minute

func dsymKey(uuid symid.GUID) symid.Key  { return symid.MachOKey(uuid, symid.Debuginfo, "") }
func imageKey(uuid symid.GUID) symid.Key { return symid.MachOKey(uuid, symid.Executable, "_") }

// isBundleName reports whether a pushed name is safe for the executable and its bundle. The entry's own files start with a dot.
func isBundleName(name string) bool {
	const longest = 255 - len(".dSYM")
	return isFileName(name) && name[0] != '.' && len(name) <= longest
}

func (e *cacheEntry) contentsDir() string { return e.state.Name + ".dSYM/Contents" }
func (e *cacheEntry) dsymFile() string    { return e.contentsDir() + "/Resources/DWARF/" + e.state.Name }
func (e *cacheEntry) imageFile() string   { return e.state.Name } // lldb also looks for it beside the bundle

// sourceDir is where fetchSources stores the source tree.
func (e *cacheEntry) sourceDir() string {
	at, _ := place(imageKey(e.uuid))
	return at + sourceExt
}

// hasDSYM and hasImage compare sizes, because macOS and cleanup tools delete files from caches.
func (e *cacheEntry) hasDSYM() bool  { return e.hasBytes(e.dsymFile(), e.state.DSYMBytes) }
func (e *cacheEntry) hasImage() bool { return e.hasBytes(e.imageFile(), e.state.ImageBytes) }

func (e *cacheEntry) hasBytes(at string, want int64) bool {
	return want > 0 && fileBytes(e.path(at)) == want
}

func (e *cacheEntry) hasSources() bool {
	_, err := os.Stat(e.path(e.sourceDir()))
	return err == nil && len(e.state.SourceRoots) > 0
}

// isCurrent reports whether the entry can be used without asking a server.
func (e *cacheEntry) isCurrent() bool {
	lostFiles := e.state.ImageBytes > 0 && !e.hasImage() || len(e.state.SourceRoots) > 0 && !e.hasSources()
	recheckDue := !e.state.RecheckAt.IsZero() && !time.Now().Before(e.state.RecheckAt)
	return e.hasDSYM() && !lostFiles && !recheckDue
}

// fill downloads what the entry lacks. It returns an error if there is no dSYM afterwards.
func (e *cacheEntry) fill(ctx context.Context, from *source) error {
	if _, err := openFolder(e.root); err != nil {
		return err
	}
	if e.state.Name == "" {
		names, err := from.pushedNames(ctx, symid.BuildID(e.uuid[:]))
		if err != nil {
			return err
		}
		e.state.Name = cmp.Or(append(slices.DeleteFunc(names, func(name string) bool { return !isBundleName(name) }), appleUUID(e.uuid))...)
	}
	f := newFetcher(&e.folder, from, from.progress)
	var dsymErr, imageErr, sourceErr error
	if !e.hasDSYM() || isStripped(e.path(e.dsymFile())) {
		dsymErr = e.download(ctx, f, dsymKey(e.uuid), e.dsymFile(), &e.state.DSYMBytes)
	}
	if !e.hasImage() {
		imageErr = e.download(ctx, f, imageKey(e.uuid), e.imageFile(), &e.state.ImageBytes)
	}
	if e.hasDSYM() {
		sourceErr = e.downloadSources(ctx, f)
	}
	failed := func(err error) bool { return err != nil && !errors.Is(err, catalog.ErrNotFound) }
	switch {
	case failed(dsymErr) || failed(imageErr) || failed(sourceErr):
		e.state.RecheckAt = time.Now()
	case !e.hasImage() || !e.hasSources():
		e.state.RecheckAt = time.Now().Add(recheckAfter)
	default:
		e.state.RecheckAt = time.Time{}
	}
	saveErr := e.saveState()
	if e.hasDSYM() {
		return nil
	}
	return cmp.Or(dsymErr, saveErr)
}

// download stores a Mach-O file and its size, provided that it contains the entry's UUID.
func (e *cacheEntry) download(ctx context.Context, f *fetcher, k symid.Key, at string, size *int64) error {
	if err := f.download(ctx, target{route: route(k), at: at}); err != nil {
		return err
	}
	if _, err := architectureOf(e.path(at), e.uuid); err != nil {
		return errors.Join(fmt.Errorf("the server sent a wrong file: %w", err), os.Remove(e.path(at)))
	}
	*size = fileBytes(e.path(at))
	e.state.RecheckAt = time.Now() // if lldb's timeout ends this process, the next one keeps the file and fetches the rest
	return e.saveState()
}

// downloadSources returns an error if a retry may bring more files.
func (e *cacheEntry) downloadSources(ctx context.Context, f *fetcher) error {
	dsym, err := inspect(e.path(e.dsymFile()))
	if err != nil {
		return err
	}
	m := &module{Name: e.state.Name, debug: []symid.Key{dsymKey(e.uuid)}, debugFile: dsym, sourceRoots: map[string]string{}}
	if err := f.fetchSources(ctx, m); err != nil {
		return err
	}
	files := map[string]int{}
	for source, root := range m.sourceRoots {
		if f.folder.hasKey(symid.SourceKey(symid.BuildID(e.uuid[:]), source)) {
			files[root]++
		}
	}
	e.state.SourceRoots = slices.SortedFunc(maps.Keys(files), func(a, b string) int { return cmp.Or(files[b]-files[a], strings.Compare(a, b)) })
	if m.mayRetry() {
		return catalog.ErrUnavailable
	}
	return nil
}

// sourceRoot returns the prefix that lldb has to replace in a path from the debug info: the top-level directory of an absolute path, or
// the leading dots of a relative one. Replacing "/" would also redirect the SDK's headers, which exist on the developer's machine.
func sourceRoot(source string) string {
	source = path.Clean(source)
	if rest, absolute := strings.CutPrefix(source, "/"); absolute {
		top, _, isDir := strings.Cut(rest, "/")
		if !isDir {
			return "/"
		}
		return "/" + top
	}
	root := "."
	for ; strings.HasPrefix(source, "../"); source = source[len("../"):] {
		root = path.Join(root, "..")
	}
	return root
}

// describe returns the entry's part of the output, and stores it in the bundle as well. That copy is where lldb reads the source mapping
// if DebugSymbols.framework has found the bundle.
func (e *cacheEntry) describe() (plistDict, error) {
	arch, err := architectureOf(e.path(e.dsymFile()), e.uuid)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("the cached dSYM is damaged and will be downloaded again: %w", err), os.Remove(e.path(e.dsymFile())))
	}
	d := plistDict{"DBGArchitecture": plistString(arch), "DBGDSYMPath": plistString(e.path(e.dsymFile()))}
	e.describeImage(d)
	e.describeSources(d)
	info := plistDict{"CFBundleIdentifier": plistString("com.apple.xcode.dsym." + e.state.Name), "CFBundlePackageType": plistString("dSYM")}
	return d, cmp.Or(
		e.write(e.contentsDir()+"/Info.plist", info.document()),
		e.write(e.contentsDir()+"/Resources/"+appleUUID(e.uuid)+".plist", d.document()),
	)
}

func (e *cacheEntry) describeImage(d plistDict) {
	if e.hasImage() {
		d["DBGSymbolRichExecutable"] = plistString(e.path(e.imageFile()))
	}
}

func (e *cacheEntry) describeSources(d plistDict) {
	if !e.hasSources() {
		return
	}
	local := func(root string) plistString {
		return plistString(e.path(path.Join(e.sourceDir(), symid.CleanSource(root))))
	}
	first, others := e.state.SourceRoots[0], plistDict{}
	d["DBGBuildSourcePath"], d["DBGSourcePath"] = plistString(first), local(first)
	for _, root := range e.state.SourceRoots[1:] {
		others[root] = local(root)
	}
	if len(others) > 0 {
		d["DBGSourcePathRemapping"], d["DBGVersion"] = others, plistString("3")
	}
}

// appleArchitectures has Apple's names where they differ from symkeep's.
var appleArchitectures = map[string]string{symfile.ArchX86: "i386", symfile.ArchX64: "x86_64", "x64h": "x86_64h"}

// architectureOf returns Apple's name for the architecture that has a UUID in a Mach-O file.
func architectureOf(path string, uuid symid.GUID) (string, error) {
	all, err := machOSlices(path)
	if err != nil {
		return "", err
	}
	for _, s := range all {
		if s.HasUUID && s.UUID == uuid {
			return cmp.Or(appleArchitectures[s.Arch()], s.Arch()), nil
		}
	}
	return "", fmt.Errorf("it doesn't contain UUID %s", appleUUID(uuid))
}

// machOSlices reads the headers of all architectures in a Mach-O file.
func machOSlices(path string) ([]macho.Slice, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !localpath.IsFile(info) {
		return nil, errors.New("expected a Mach-O binary, such as Shop.app/Contents/MacOS/Shop")
	}
	r, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	f, err := macho.Parse(r, info.Size())
	if err != nil {
		return nil, fmt.Errorf("not a valid Mach-O file: %w", err)
	}
	return f.Slices, nil
}
