package view

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"path"
	"slices"
	"strings"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// The views in this file help to explain why a key is not served. Each reads a limited number of rows.

// maxNameScan bounds the rows of one name that Carriers reads, newest first.
const maxNameScan = 512

// A Carrier is a key, and a package with a file that has the key.
type Carrier struct {
	Key     symid.IndexKey
	Package catalog.Package // without findings
}

// Carriers returns the keys of files with a base name, from packages in any state, at most limit. Each key is
// listed once, with the newest package that has it, and the newest packages come first. Case is ignored. The
// name of a file with split debug data may omit .debug.
func (views Views) Carriers(name string, limit int) ([]Carrier, error) {
	var found []Carrier
	err := views.read(func(tx *bolt.Tx) error {
		if name == "" || strings.IndexByte(name, 0) >= 0 {
			return nil
		}
		folded := schema.IndexName(name)
		prefix, seen := schema.NamePrefix(folded), map[symid.IndexKey]bool{}
		c := views.in(tx).names(prefix)
		k, _ := c.below(prefix, "")
		for n := 0; k != nil && bytes.HasPrefix(k, prefix) && len(found) < limit && n < maxNameScan; n++ {
			row := schema.DecodeName(k, len(folded))
			if key := row.Key(); !seen[key] {
				seen[key] = true
				p := referencedPackage(tx, row.Pkg)
				found = append(found, Carrier{key, p.Package})
			}
			k, _ = c.Prev()
		}
		return nil
	})
	return found, err
}

// HasName reports whether Carriers returns any key for one of the names.
func (views Views) HasName(names ...string) (found bool, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		for _, name := range names {
			prefix := schema.NamePrefix(schema.IndexName(name))
			k, _ := views.in(tx).names(prefix).Seek(prefix)
			found = found || len(prefix) > 1 && bytes.HasPrefix(k, prefix)
		}
		return nil
	})
	return found, err
}

// BuildIDs returns the keys of kind BuildID of files whose base name matches a pattern of path.Match, at most
// limit. Case is ignored. Each key is listed once. The keys are sorted by name, then with the newest package
// first. whole is false if there may be more. BuildIDs reads at most 50,000 rows.
func (views Views) BuildIDs(pattern string, limit int) (keys []symid.IndexKey, whole bool, err error) {
	pattern = symid.Fold(pattern)
	begin := patternStart(pattern)
	seen := map[symid.IndexKey]bool{}
	whole = true
	err = views.read(func(tx *bolt.Tx) error {
		c := views.in(tx).names([]byte(begin))
		k, _ := c.Seek([]byte(begin))
		for n := 0; k != nil && bytes.HasPrefix(k, []byte(begin)); n++ {
			name := string(k[:bytes.IndexByte(k, 0)])
			if matchesIndexed(pattern, name) {
				for row := range nameRows(c, name) {
					if n++; n >= schema.MaxScan || len(keys) == limit {
						whole = false
						return nil
					}
					if symid.Kind(row.ID[0]) == symid.KindBuildID && !seen[row.ID] {
						seen[row.ID] = true
						keys = append(keys, row.ID)
					}
				}
			}
			if n >= schema.MaxScan {
				whole = false
				return nil
			}
			k, _ = c.Seek(append([]byte(name), 1))
		}
		return nil
	})
	return keys, whole, err
}

// PathOf returns the path that the file of a candidate has in its package. The path is empty if the file has
// been deleted. PathOf is faster than File.
func (views Views) PathOf(c catalog.Candidate) (name string, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		v := tx.Bucket(schema.BucketFiles).Get(schema.FileKey(c.Package, c.File))
		if len(v) < schema.FileHeadLen {
			if r, err := optionalPackage(tx, c.Package); err == nil {
				checkNoFile(r, c.File)
			}
			return nil
		}
		if name, err = schema.PeekPath(v); err != nil {
			return fmt.Errorf("package %s: file %d: row: %w", c.Package, c.File, err)
		}
		return nil
	})
	return name, err
}

// patternStart returns a text with which IndexName begins for every matching name.
func patternStart(pattern string) string {
	if i := strings.IndexAny(pattern, `*?[\`); i >= 0 {
		pattern = pattern[:i]
	}
	if i := strings.LastIndexByte(pattern, '.'); i > 0 { // IndexName may omit the suffix
		pattern = pattern[:i]
	}
	return pattern
}

// matchesIndexed reports whether the pattern may match a file whose IndexName is name.
func matchesIndexed(pattern, name string) bool {
	return slices.ContainsFunc([]string{"", ".debug", ".dbg"}, func(suffix string) bool {
		ok, _ := path.Match(pattern, name+suffix)
		return ok
	})
}

// WithID returns keys of a kind whose id begins with prefix, under any name, shorter
// keys first, at most limit.
func (views Views) WithID(kind symid.Kind, prefix string, limit int) ([]symid.IndexKey, error) {
	var keys []symid.IndexKey
	err := views.read(func(tx *bolt.Tx) error {
		want := append([]byte{byte(kind)}, prefix...)
		c := views.in(tx).candidates(nil)
		// Rows begin with the length of their key, so each length needs a search.
		for n := len(want) + 1; n <= 0xffff && len(keys) < limit; {
			c.prefix = append(binary.BigEndian.AppendUint16(nil, uint16(n)), want...)
			k, _ := c.forward(c.rows.Seek(c.prefix)) // unlike c.Seek, this also finds the next length
			if k == nil {
				break
			}
			switch have := int(binary.BigEndian.Uint16(k)); {
			case have > n:
				n = have
				continue
			case !bytes.HasPrefix(k[2:], want):
				n++
				continue
			}
			for k != nil && int(binary.BigEndian.Uint16(k)) == n && bytes.HasPrefix(k[2:], want) && len(keys) < limit {
				key := symid.IndexKey(k[2 : len(k)-schema.CandidateTail])
				keys = append(keys, key)
				k, _ = c.Seek(pastKey(key))
			}
			n++
		}
		return nil
	})
	return keys, err
}

// A Waiting file is listed by a package that has no verdict yet.
type Waiting struct {
	Package catalog.Package // without findings
	File    int
	Path    string
}

// Waiting returns files of open, committed and stuck packages whose base name is in names, at most limit.
// names must be folded. The keys of these files may not be known yet. Waiting reads at most 50,000 files.
func (views Views) Waiting(names map[string]bool, limit int) ([]Waiting, error) {
	w := waitingScan{products: views.scope.Products, names: names, limit: limit}
	err := views.read(func(tx *bolt.Tx) error {
		for _, bucket := range [][]byte{schema.BucketClaims, schema.BucketQueue, schema.BucketLeases} {
			c := tx.Bucket(bucket).Cursor()
			for k, _ := c.First(); k != nil && !w.full(); k, _ = c.Next() {
				if err := w.packageOf(tx, k[8:]); err != nil {
					return err
				}
			}
		}
		return w.stuck(tx, views.head().States[catalog.StateStuck])
	})
	return w.found, err
}

type waitingScan struct {
	names   map[string]bool
	limit   int
	scanned int // rows
	found   []Waiting

	products catalog.Limit
}

func (w *waitingScan) full() bool { return len(w.found) >= w.limit || w.scanned >= schema.MaxScan }

// stuck searches the n stuck packages, newest first. It reads the rows of all packages, because no index
// lists stuck ones.
func (w *waitingScan) stuck(tx *bolt.Tx, n int) error {
	c := tx.Bucket(schema.BucketPackages).Cursor()
	for k, v := c.Last(); k != nil && n > 0 && !w.full(); k, v = c.Prev() {
		w.scanned++
		if !bytes.Contains(v, []byte(`"state":"stuck"`)) { // is faster than decoding the row
			continue
		}
		if r := schema.DecodePackage(v); r.State == catalog.StateStuck {
			n--
			if err := w.packageOf(tx, k); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *waitingScan) packageOf(tx *bolt.Tx, id []byte) error {
	r := referencedPackage(tx, catalog.PackageID(id))
	if w.products.Excludes(r.Product) {
		return nil
	}
	c := tx.Bucket(schema.BucketFiles).Cursor()
	for k, v := c.Seek(id); k != nil && bytes.HasPrefix(k, id) && !w.full(); k, v = c.Next() {
		w.scanned++
		row := schema.DecodeFile(v)
		if w.names[schema.IndexName(symid.BaseName(row.Path))] {
			w.found = append(w.found, Waiting{r.Package, schema.FileNo(k), row.Path})
		}
	}
	return nil
}

// A Removal describes a deleted package, in milliseconds of cluster time: how long ago it was deleted, and
// how long its keys stay in the catalog. KeptMillis is 0 when the package is being purged.
type Removal struct {
	AgoMillis  int64
	KeptMillis int64
}

// Removal returns the removal of a package that is trashed or purged, else an
// ErrNotFound.
func (views Views) Removal(id catalog.PackageID) (Removal, error) {
	var out Removal
	err := views.read(func(tx *bolt.Tx) error {
		r, err := views.in(tx).packageByID(id)
		if err != nil {
			return err
		}
		if r.State != catalog.StateTrashed && r.State != catalog.StatePurged {
			return errmsg.Errorf(catalog.ErrNotFound, "package %s is %s and has not been deleted", id, r.State)
		}
		ago := int64(views.head().Clock - r.TrashedAt)
		out = Removal{max(ago, 0), max(schema.KeepTrashed-ago, 0)}
		return nil
	})
	return out, err
}
