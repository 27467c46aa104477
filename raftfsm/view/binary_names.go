package view

import (
	"bytes"
	"maps"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/internal/postings"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// NamedBinaries describes the executables and libraries that were pushed under a name, to any product but the system product.
type NamedBinaries struct {
	// Newest has the binaries in each product's newest package with the name. The packages may be in any state.
	Newest []FileRef
	// Recorded says that the cluster has had such a binary at feature level 20 or later, even if it has been deleted since.
	Recorded bool
	// Aliased has each product's latest binary that contains the name, as its SONAME or the name of its PDB, for example. It may have
	// been deleted since. The catalog knows these from feature level 20 on.
	Aliased []FileRef
}

// A FileRef identifies a file of a package.
type FileRef struct {
	Package catalog.PackageID
	No      int
}

// maxFilesOfName bounds the files with one name that BinariesNamed returns for a package.
const maxFilesOfName = 32

// BinariesNamed returns the binaries that have the same stem as a file name, such as app.exe for app.pdb. It ignores the scope,
// and finds nothing for the PublicNames.
func (views Views) BinariesNamed(name string) (found NamedBinaries, err error) {
	stems := views.undeclaredStems(name)
	err = views.read(func(raw *bolt.Tx) error {
		tx := scopedTx{Tx: raw}.withSeeker()
		if marks := tx.Bucket(schema.BucketPrivate); marks != nil {
			found.Recorded = slices.ContainsFunc(stems, func(stem string) bool { return marks.Get(schema.BinaryKey(stem)) != nil })
			found.Aliased = binariesWithAlias(marks, stems)
		}
		for _, indexed := range tx.namesWithStems(stems) {
			newest := tx.newestWithName(indexed)
			delete(newest, catalog.SystemProduct)
			for _, product := range slices.Sorted(maps.Keys(newest)) {
				found.Newest = append(found.Newest, tx.binariesIn(newest[product], indexed)...)
			}
		}
		return nil
	})
	return found, err
}

func binariesWithAlias(marks *bolt.Bucket, stems []string) (files []FileRef) {
	c := marks.Cursor()
	for _, stem := range stems {
		prefix := schema.AliasPrefix(stem)
		for k, v := c.Seek(prefix); bytes.HasPrefix(k, prefix); k, v = c.Next() {
			files = append(files, FileRef{catalog.PackageID(v[:schema.PackageLen]), schema.FileNo(v)})
		}
	}
	return files
}

// namesWithStems returns the names in the names bucket that have one of the stems.
func (tx scopedTx) namesWithStems(stems []string) (names []string) {
	isWanted := func(stem string) bool { return slices.Contains(stems, stem) }
	c := table.Open(tx.Tx, schema.BucketNames)
	defer c.Close()
	for _, stem := range stems {
		for _, prefix := range [][]byte{schema.NamePrefix(stem), []byte(stem + ".")} {
			for k, _ := c.Seek(prefix); bytes.HasPrefix(k, prefix); {
				name := string(k[:bytes.IndexByte(k, 0)])
				if slices.ContainsFunc(catalog.Stems(name), isWanted) && !slices.Contains(names, name) {
					names = append(names, name)
				}
				k, _ = c.Seek(append([]byte(name), 1))
			}
		}
	}
	return names
}

// newestWithName returns, for each product, the newest package that has a row in the names bucket with this name.
func (tx scopedTx) newestWithName(name string) map[string]catalog.PackageID {
	newest := map[string]catalog.PackageID{}
	group := postings.Group{Bucket: schema.BucketNames, Prefix: schema.NamePrefix(name)}
	if index := tx.indexOf(group); index != nil {
		for _, series := range index.SeriesOf(group) {
			newest[series.Product] = max(newest[series.Product], series.Last().ID)
		}
		return newest
	}
	c := table.Open(tx.Tx, schema.BucketNames)
	defer c.Close()
	for k, _ := c.Seek(group.Prefix); bytes.HasPrefix(k, group.Prefix); k, _ = c.Next() {
		id := group.Package(k)
		newest[referencedPackage(tx.Tx, id).Product] = id
	}
	return newest
}

// binariesIn returns the binaries that the names bucket lists under a name for a package.
func (tx scopedTx) binariesIn(id catalog.PackageID, name string) (files []FileRef) {
	rows := append(schema.NamePrefix(name), id...)
	names := table.Open(tx.Tx, schema.BucketNames)
	defer names.Close()
	candidates := table.Open(tx.Tx, schema.BucketCandidates)
	defer candidates.Close()
	for _, row := range names.Keys(rows, rows, maxFilesOfName) {
		for _, group := range tx.groupsFor(schema.DecodeName(row, len(name)).Key(), id) {
			prefix := group.Start(id)
			for k, v := candidates.Seek(prefix); bytes.HasPrefix(k, prefix) && len(files) < maxFilesOfName; k, v = candidates.Next() {
				ref := FileRef{id, schema.DecodeCandidate(k, len(k)-schema.CandidateTail).No}
				if schema.NameOf(k, v).Name != name || slices.Contains(files, ref) {
					continue
				}
				if f := schema.FileByNo(tx.Tx, id, ref.No); f != nil && f.IsBinary() {
					files = append(files, ref)
				}
			}
		}
	}
	return files
}
