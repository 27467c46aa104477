package validate

import (
	"errors"
	"fmt"
	"io"
	"net/url"
	"path"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symindex"
	"symkeep/internal/symid"
)

// indexFacts are the entries of a symbol index.
type indexFacts struct{ entries []symindex.Entry }

// identifyIndex takes the file for an index by its name. Its kind is unknown: no
// debugger asks for it.
func identifyIndex(io.ReaderAt, int64, string) Identity {
	return Identity{Class: ClassIndex, Kind: catalog.KindUnknown}
}

// checkIndex is GEN-INDEX for the text of the index; checkIndexKeys does the rest.
func checkIndex(s *subject) {
	entries, err := symindex.Read(s.in, s.size)
	s.damaged("GEN-INDEX", err)
	s.facts = &indexFacts{entries}
}

// checkIndexKeys is GEN-INDEX for the entries, and gives the files of the package
// the keys that indexes assign. An index speaks of files below its own folder, in a
// package of one archive as in a folder that holds several. An entry that cannot be used is a
// warning, because the files are served by their own ids all the same.
func checkIndexKeys(p *pkg) error {
	var files *indexed
	factsOf(p, func(s *subject, facts *indexFacts) {
		if files == nil {
			files = newIndexed(p)
		}
		for _, e := range facts.entries {
			if err := files.assign(e, path.Dir(s.Path)); err != nil {
				s.addAs(catalog.Warning, "GEN-INDEX", e.Off, "entry %d: clientKey %s: %v", e.No, quote(e.ClientKey), err)
			}
		}
	})
	return nil
}

// indexed are the files of a package that indexes may name.
type indexed struct {
	byPath map[string]*subject         // folded
	owners map[symid.IndexKey]*subject // by the keys that files have of themselves
}

func newIndexed(p *pkg) *indexed {
	x := &indexed{map[string]*subject{}, map[symid.IndexKey]*subject{}}
	for _, f := range p.subjects {
		if f.ignored {
			continue
		}
		x.byPath[symid.Fold(f.Path)] = f
		if dir := path.Dir(f.Path); symid.Fold(path.Base(dir)) == symid.Fold(symid.PackedName(f.name)) {
			x.byPath[symid.Fold(dir)] = f // app.pd_/app.pdb: the index names the compressed file
		}
		for _, k := range f.Keys {
			x.owners[k.Key.Index()] = f
		}
	}
	return x
}

// assign gives the file that e names in dir the key of the path that e names, unless it is
// the file's own.
func (x *indexed) assign(e symindex.Entry, dir string) error {
	key, own, err := clientKeys(e.ClientKey)
	if err != nil {
		return err
	}
	target, err := x.target(e.BlobPath, dir)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(own, target.has) || target.has(key) {
		return nil
	}
	for _, k := range own {
		if owner := x.owners[k.Index()]; owner != nil && owner != target && k.Means(owner.name) {
			return fmt.Errorf("the ID in this key belongs to %s, but blobPath %s is a different file", owner.Path, quote(e.BlobPath))
		}
	}
	if err := key.Valid(); err != nil {
		return fmt.Errorf("the ID in this key does not match the ID of blobPath %s", quote(e.BlobPath))
	}
	if !target.makeRoom(RankBare) {
		return fmt.Errorf("%s has too many keys (the limit is %d)", target.Path, catalog.MaxFileKeys)
	}
	target.addKey(key, RankBare)
	return nil
}

// target returns the file that an index in dir calls blob.
func (x *indexed) target(blob, dir string) (*subject, error) {
	clean := path.Clean(strings.ReplaceAll(blob, `\`, "/"))
	if blob == "" || path.IsAbs(clean) || strings.HasPrefix(clean, "..") {
		return nil, fmt.Errorf("blobPath %s must be a relative path inside the directory that contains the index", quote(blob))
	}
	target := x.byPath[symid.Fold(path.Join(dir, clean))]
	if target == nil || target.Class == ClassIndex {
		return nil, fmt.Errorf("blobPath %s is not a file in the package", quote(blob))
	}
	return target, nil
}

// clientKeys returns the key that an index can assign to a file for a lookup path of any
// form, and the keys by which files are served there without an index. The first is the zero
// Key if paths of that form only lead to files by their own ids.
func clientKeys(clientKey string) (assigned symid.Key, own []symid.Key, err error) {
	parts := strings.Split(clientKey, "/")
	for i, p := range parts {
		parts[i] = url.PathEscape(p)
	}
	lookup, err := symid.ParseLookup(strings.Join(parts, "/"))
	if err != nil {
		return symid.Key{}, nil, errors.New("debuggers never request this path, expected the form name/id/name, such as app.dll/5A5A5A5A12000/app.dll")
	}
	for _, k := range lookup.Keys {
		if k.Kind == symid.KindStore && k.Artifact == symid.Executable {
			return k, k.OwnKeys(), nil
		}
	}
	return symid.Key{}, lookup.Keys, nil
}
