package importer

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sync/errgroup"

	"symkeep/agent"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/files/extract"
	"symkeep/internal/files/symstore"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/internal/sys/durable"
	"symkeep/internal/validate"
)

// stage unpacks files into dir, replaces archives by their members, and returns the files that can be pushed. It does not
// change the files of the store, apart from the mark that one is unreadable. Errors are those of this machine.
func (im *importer) stage(ctx context.Context, dir *extract.Dir, b *batch, files []*file) ([]*file, error) {
	staged := make([][]*file, len(files))
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(2 * runtime.GOMAXPROCS(0))
	for i, f := range files {
		g.Go(func() error {
			if f.err != nil || b.unpacked {
				staged[i] = []*file{f}
				return nil
			}
			var err error
			if staged[i], err = prepare(gctx, dir, *f); err != nil {
				staged[i], f.unreadable = []*file{{path: f.path, fromRoot: f.fromRoot, err: err}}, !container.Faulty(err)
			}
			return fatalStagingError(gctx, f, err)
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	absent := 0
	defer func() { im.out.absent(b, absent) }()
	return slices.DeleteFunc(slices.Concat(staged...), func(f *file) bool {
		switch {
		case f.err == nil || im.skips(b, f):
		case errors.Is(f.err, symstore.ErrAbsent):
			absent++
		default:
			im.out.leaveOut(b, f.path, errmsg.Line(f.err))
		}
		return f.err != nil
	}), nil
}

// fatalStagingError returns an error if the failure to unpack a file is not about that file, and would repeat itself for the others.
func fatalStagingError(ctx context.Context, f *file, err error) error {
	if durable.IsNoSpace(err) {
		return errmsg.New(nil, remedy.Say("set TMPDIR (TEMP on Windows) to a directory with more free space"), "cannot extract %s: %w", f.local, syscall.ENOSPC)
	}
	return context.Cause(ctx)
}

// prepare returns a file as it is pushed, or the members of an archive.
func prepare(ctx context.Context, dir *extract.Dir, f file) (_ []*file, err error) {
	if f.spare != "" && (f.size == 0 || isDamaged(ctx, &f)) { // as after a debugger has failed to unpack it
		f.local, f.packed, f.digest = f.spare, true, catalog.Digest{}
	}
	if f.packed {
		if f.local, err = unpack(ctx, dir, f.local); err != nil {
			return nil, err
		}
	}
	in, err := os.Open(f.local)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	fi, err := in.Stat()
	if err != nil {
		return nil, err
	}
	f.packed, f.size = false, fi.Size()
	name := path.Base(f.path)
	id, err := validate.Identify(in, f.size, name)
	if err != nil {
		return nil, err
	}
	if validate.Opened(name, id) && container.Opens(id.Format) {
		return expand(ctx, dir, &f, in)
	}
	f.foreign = f.keyed && hasOtherKey(f.path, id) && !isDamaged(ctx, &f)
	return []*file{&f}, nil
}

// expand returns the members of an archive that debuggers can use. The importer compares and leaves out members one by one.
func expand(ctx context.Context, dir *extract.Dir, f *file, in io.ReaderAt) ([]*file, error) {
	members, err := membersOf(ctx, dir, f, f.path, in)
	if errors.Is(err, validate.ErrNoSymbols) || container.Faulty(err) {
		return []*file{f}, nil // the push decides whether that is an error
	}
	return members, err
}

// membersOf unpacks an archive, and returns its useful members with paths below a prefix. The errors are those of extract.Dir.Expand.
func membersOf(ctx context.Context, dir *extract.Dir, f *file, prefix string, in io.ReaderAt) ([]*file, error) {
	dir.KeepBundlesClosed()
	members, err := dir.Expand(ctx, extract.Input{ReaderAt: in, Size: f.size, Path: prefix}, nil)
	var files []*file
	for _, m := range members {
		if !m.Ignored {
			fromRoot := f.fromRoot + strings.TrimPrefix(m.Path, prefix)
			files = append(files, &file{
				path: m.Path, fromRoot: fromRoot, local: m.Local, err: m.Archive, size: m.Size, changed: f.changed, digest: m.SHA256,
				lacksID: len(m.Identity.Keys) == 0,
			})
		}
	}
	return files, err
}

// hasOtherKey reports whether a symbol file has an id, or none, by which debuggers do not get it at a path.
func hasOtherKey(path string, id validate.Identity) bool {
	lookup, err := symid.ParseLookup(path)
	if err != nil || id.Class != validate.ClassSymbol {
		return false
	}
	for _, asked := range lookup.Keys {
		for _, has := range id.Keys {
			if asked.Index() == has.Key.Index() {
				return false
			}
		}
	}
	return true
}

// findingsOf validates a file by itself.
func findingsOf(ctx context.Context, f *file) ([]catalog.Finding, error) {
	return validate.Findings(ctx, validate.File{
		Path: f.path, Size: f.size, Explicit: true,
		Open: func() (validate.ReaderAtCloser, error) { return os.Open(f.local) },
	})
}

// isDamaged reports whether a file has an error that no policy allows. The push leaves it out, so it needs no key.
func isDamaged(ctx context.Context, f *file) bool {
	found, err := findingsOf(ctx, f)
	allowed := tolerant().Allow
	return err != nil || slices.ContainsFunc(found, func(x catalog.Finding) bool {
		return x.Severity == catalog.Error && !slices.Contains(allowed, x.Code)
	})
}

// An indexEntry gives a key to a file: see internal/symfile/symindex.
type indexEntry struct {
	ClientKey string `json:"clientKey"`
	BlobPath  string `json:"blobPath"`
}

// given returns files as the agent takes them. If the content of a file does not tell the key by which the store has it, a
// symbol index in dir does.
func (im *importer) given(dir *extract.Dir, b *batch, files []*file) ([]agent.GivenFile, error) {
	var list []agent.GivenFile
	var index []indexEntry
	for _, f := range files {
		list = append(list, agent.GivenFile{Path: f.path, Local: f.local, Explicit: f.keyed || b.exported, Source: f.source})
		if f.foreign {
			im.out.note(b, f.path, "the file's ID is missing or does not match this key, but it will still be served under this key")
			index = append(index, indexEntry{f.path, f.path})
		}
	}
	if len(index) == 0 {
		return list, nil
	}
	text, err := json.Marshal(index)
	if err != nil {
		return nil, err
	}
	local, _, err := dir.Keep(bytes.NewReader(text))
	return append(list, agent.GivenFile{Path: indexName, Local: local, Explicit: true}), err
}

const indexName = "symbol_index.json"

// unpack returns a file in dir with the content of the only member of an archive. A file that is no archive is
// returned as it is.
func unpack(ctx context.Context, dir *extract.Dir, local string) (string, error) {
	file, err := os.Open(local)
	if err != nil {
		return "", err
	}
	defer file.Close()
	fi, err := file.Stat()
	if err != nil {
		return "", err
	}
	id, err := validate.Identify(file, fi.Size(), fi.Name())
	if err != nil || !container.Opens(id.Format) {
		return local, err
	}
	source := container.Source{ReaderAt: file, Size: fi.Size(), Name: fi.Name()}
	var out string
	members := 0
	err = container.Walk(ctx, source, container.NewBudget(container.DefaultLimits(), fi.Size()), func(m container.Member) (err error) {
		if members++; members > 1 || m.Reader == nil {
			return nil
		}
		out, _, err = dir.Keep(m.Reader)
		return err
	})
	if err == nil && members != 1 {
		err = fmt.Errorf("%s contains %d files, expected one: %w", fi.Name(), members, container.ErrDamaged)
	}
	return out, err
}
