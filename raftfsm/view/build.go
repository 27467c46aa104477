package view

import (
	"bytes"
	"slices"
	"strings"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// A Build is a file that Builds has found, and one of the packages that have it.
type Build struct {
	Package catalog.Package   // without findings
	File    catalog.File      // without findings
	Also    []catalog.Package // the oldest other good packages with the same file, at most maxAlso
}

const (
	buildRows    = 2000 // rows of names that one page of Builds reads; then it only completes the current package
	maxBuilds    = 1000 // files with one name in one package
	likelyGood   = 16   // newest packages with the same file that Builds checks for a good one
	maxAlso      = 3
	maxModuleLen = 512 // bytes of a file name
)

// Builds lists the files with a base name, newest packages first. Files with the same content are listed
// once: with the newest good package that has the file, or with the newest package if none is good.
//
// The page begins with the first package whose id is below before, or with the newest package if before is
// empty. The next page begins at next, which is empty at the end. A page may exceed limit by the files of its
// last package. It may also be short, or even empty, before the last page, because it reads a limited number
// of rows.
func (views Views) Builds(name string, before catalog.PackageID, limit int) (page []Build, next catalog.PackageID, err error) {
	if name == "" || len(name) > maxModuleLen || strings.IndexByte(name, 0) >= 0 {
		return nil, "", nil
	}
	folded := schema.IndexName(name)
	prefix := schema.NamePrefix(folded)
	err = views.read(func(tx *bolt.Tx) error {
		reader := views.in(tx).withSeeker()
		c := reader.names(prefix)
		skipper := buildSkipper{nameSkipper: newNameSkipper(reader, folded)}
		k, _ := c.below(prefix, before)
		for scanned := 0; k != nil && bytes.HasPrefix(k, prefix); {
			if len(page) >= limit || scanned >= buildRows {
				return nil
			}
			next = schema.DecodeName(k, len(folded)).Pkg
			b := packageBuilds{tx: reader, id: next, name: folded, seen: map[catalog.Digest]bool{}}
			for ; k != nil && bytes.HasPrefix(k, prefix) && len(b.seen) < maxBuilds; k, _ = c.Prev() {
				row := schema.DecodeName(k, len(folded))
				if row.Pkg != next {
					break
				}
				scanned++
				b.add(row.Key())
				skipper.add(row.Key())
			}
			found, err := b.found()
			if err != nil {
				return err
			}
			page = append(page, found...)
			if len(b.seen) >= maxBuilds {
				k, _ = c.below(prefix, next)
			}
			if len(found) > 0 { // a known key may have new content in every package
				skipper.repeats = 0
			}
			if skipper.repeats >= repeatsBeforeJump && bytes.HasPrefix(k, prefix) {
				k = skipper.skip(c, next, k)
			}
		}
		next = ""
		return nil
	})
	return page, next, err
}

// A buildSkipper skips the packages with which Builds would list no file.
type buildSkipper struct {
	*nameSkipper
	unresolved []symid.IndexKey    // keys whose files are not in listing yet
	listing    []catalog.PackageID // packages that list the files of the other known keys
}

func (s *buildSkipper) add(key symid.IndexKey) {
	if s.saw(key) {
		s.unresolved = append(s.unresolved, key)
	}
}

// skip returns the row with which the scan continues. k is the row that follows the finished package.
func (s *buildSkipper) skip(c *cursor, done catalog.PackageID, k []byte) []byte {
	next := s.group.Package(k)
	target := s.target(done, next)
	if target == next {
		return k
	}
	for _, key := range s.unresolved {
		for g := range s.tx.candidateGroups(schema.KeyPrefix(key)) {
			s.listing = append(s.listing, packageToList(s.tx, g.Prefix))
		}
	}
	s.unresolved = nil
	for _, id := range s.listing {
		if id <= next {
			target = max(target, id)
		}
	}
	return s.jump(c, target)
}

// BuildsIn returns the files with a base name in one package, even if newer packages have them, too.
func (views Views) BuildsIn(id catalog.PackageID, name string) (builds []Build, err error) {
	if name == "" || len(name) > maxModuleLen || strings.IndexByte(name, 0) >= 0 {
		return nil, nil
	}
	folded := schema.IndexName(name)
	prefix := append(schema.NamePrefix(folded), id...)
	err = views.read(func(tx *bolt.Tx) error {
		b := packageBuilds{tx: views.in(tx), id: id, name: folded, seen: map[catalog.Digest]bool{}, all: true}
		c := views.in(tx).names(prefix)
		for k, _ := c.Seek(prefix); bytes.HasPrefix(k, prefix) && len(b.seen) < maxBuilds; k, _ = c.Next() {
			b.add(schema.DecodeName(k, len(folded)).Key())
		}
		builds, err = b.found()
		return err
	})
	return builds, err
}

// packageBuilds collects the files that Builds lists with one package.
type packageBuilds struct {
	tx    scopedTx
	id    catalog.PackageID
	name  string // folded
	seen  map[catalog.Digest]bool
	files []listedFile
	all   bool // also the files that Builds lists with another package
}

// A listedFile is the number of a file, and the beginning of the candidate rows of all packages with its content.
type listedFile struct {
	no   int
	same []byte
}

// add adds the files that have a key.
func (b *packageBuilds) add(key symid.IndexKey) {
	prefix := schema.KeyPrefix(key)
	c := b.tx.candidates(prefix)
	defer c.rows.Close()
	for _, g := range b.tx.groupsFor(key, b.id) {
		if len(b.seen) >= maxBuilds {
			return
		}
		same, own, digest := g.Prefix, g.Start(b.id), digestOf(g)
		c.prefix = own
		for k, v := c.Seek(own); bytes.HasPrefix(k, own) && !b.seen[digest]; k, v = c.Next() {
			if schema.NameOf(k, v).Name != b.name { // files with other names may have the same build id
				continue
			}
			b.seen[digest] = true
			if b.all || b.id == packageToList(b.tx, same) {
				b.files = append(b.files, listedFile{schema.DecodeCandidate(k, len(prefix)).No, same})
			}
		}
	}
}

// packageToList returns the newest good package with candidate rows that begin with prefix, or the newest
// package if none of the newest ones is good.
func packageToList(tx scopedTx, prefix []byte) (newest catalog.PackageID) {
	c := tx.candidates(prefix)
	k, _ := c.below(prefix, "")
	for n := 0; bytes.HasPrefix(k, prefix) && n < likelyGood; n++ {
		id := candidatePackage(k)
		if _, _, good := schema.Visible(tx.Tx, id); good {
			return catalog.PackageID(id)
		}
		if newest == "" {
			newest = catalog.PackageID(id)
		}
		k, _ = c.Prev()
	}
	return newest
}

// candidatePackage returns the id of the package in the key of a candidate row.
func candidatePackage(k []byte) []byte { return k[len(k)-schema.PackageLen-4 : len(k)-4] }

// also returns the oldest other good packages with candidate rows that begin with prefix.
func (b *packageBuilds) also(prefix []byte) (others []catalog.Package) {
	c := b.tx.candidates(prefix)
	k, _ := c.Seek(prefix)
	for n := 0; bytes.HasPrefix(k, prefix) && n < likelyGood && len(others) < maxAlso; n++ {
		id := catalog.PackageID(candidatePackage(k))
		if p, err := b.tx.packageByID(id); err == nil && id != b.id && p.State == catalog.StateGood {
			others = append(others, p.Package)
		}
		k, _ = c.Seek(slices.Concat(prefix, []byte(id), []byte{0xff}))
	}
	return others
}

func (b *packageBuilds) found() (builds []Build, err error) {
	if len(b.files) == 0 {
		return nil, nil
	}
	p, err := b.tx.packageByID(b.id)
	if err != nil {
		return nil, err
	}
	for _, f := range b.files {
		if row := schema.FileByNo(b.tx.Tx, b.id, f.no); row != nil {
			builds = append(builds, Build{p.Package, p.Shown(row, f.no), b.also(f.same)})
		} else {
			checkNoFile(p, f.no)
		}
	}
	return builds, nil
}

// ModuleNames returns the folded names of files that begin with a prefix, in order, at most limit. Builds
// accepts them.
func (views Views) ModuleNames(prefix string, limit int) ([]string, error) {
	begin, names := []byte(symid.Fold(prefix)), []string{}
	if len(begin) > maxModuleLen || bytes.IndexByte(begin, 0) >= 0 {
		return names, nil
	}
	err := views.read(func(tx *bolt.Tx) error {
		c := views.in(tx).names(begin)
		for k, _ := c.Seek(begin); k != nil && bytes.HasPrefix(k, begin) && len(names) < limit; {
			name := k[:bytes.IndexByte(k, 0)]
			names = append(names, string(name))
			k, _ = c.Seek(append(bytes.Clone(name), 1))
		}
		return nil
	})
	return names, err
}
