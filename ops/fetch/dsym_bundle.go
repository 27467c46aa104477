package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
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
func (e *cacheEntry) isCurrent(policy missPolicy) bool {
	lostFiles := e.state.ImageBytes > 0 && !e.hasImage() || len(e.state.SourceRoots) > 0 && !e.hasSources() || !e.has(entrySourcesFile)
	recheckDue := !e.state.RecheckAt.IsZero() && (policy == askAgain || !time.Now().Before(e.state.RecheckAt))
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
		_ = os.Remove(e.path(entrySourcesFile)) // it describes the previous file
		dsymErr = e.download(ctx, f, dsymKey(e.uuid), e.dsymFile(), &e.state.DSYMBytes)
	}
	if !e.hasImage() {
		imageErr = e.download(ctx, f, imageKey(e.uuid), e.imageFile(), &e.state.ImageBytes)
	}
	var lacksSources bool
	if e.hasDSYM() {
		lacksSources, sourceErr = e.downloadSources(ctx, f)
	}
	failed := func(err error) bool { return err != nil && !errors.Is(err, catalog.ErrNotFound) }
	switch {
	case failed(dsymErr) || failed(imageErr) || failed(sourceErr):
		e.state.RecheckAt = time.Now()
	case !e.hasImage() || lacksSources || !e.hasDSYM():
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
