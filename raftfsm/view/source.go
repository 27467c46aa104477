package view

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// SourceIn returns the source file that a good package has for a path of symid.CleanSource.
func (views Views) SourceIn(id catalog.PackageID, path string) (c catalog.Candidate, found bool, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		if rows := lookupRows(views.in(tx), schema.StoredKey(id, symid.SourceKey("", path))); len(rows) > 0 {
			c, found = rows[0], true
		}
		return nil
	})
	return c, found, err
}

// lookupSource returns the candidates for a source key with a build id. These are the files with the path of
// the key in all good packages that have a program with this build id.
func lookupSource(tx scopedTx, key symid.IndexKey) (found []catalog.Candidate) {
	asked, err := symid.ParseIndexKey(key)
	if err != nil {
		return nil
	}
	tx = tx.withSeeker()
	var packages []catalog.PackageID
	seen := map[catalog.PackageID]bool{}
	earliest := map[string]catalog.Candidate{} // copy of the program, for each limit of a token
	var shared *selector
	name := ""
	for _, program := range programs(asked) {
		prefix := schema.KeyPrefix(program.Index())
		c := tx.filterCandidates(tx.seeker.candidates, prefix)
		for k, v := c.Seek(prefix); k != nil && bytes.HasPrefix(k, prefix); k, v = c.Next() {
			row := schema.DecodeCandidate(k, len(prefix))
			id := row.Pkg
			token, index, ok := tx.seeker.verdict(candidatePackage(k))
			if !ok || token != binary.BigEndian.Uint64(v) || seen[id] {
				continue
			}
			seen[id] = true
			if shared == nil {
				shared, name = newSelector(tx, program.Index()), string(v[8:])
			}
			limit := tx.seeker.encodedLimit(candidatePackage(k))
			if first, ok := earliest[limit]; !ok || index < first.VerdictIndex {
				earliest[limit] = row.Candidate(v, index, catalog.StateGood)
			}
			packages = append(packages, id)
		}
	}
	found = slices.Grow(found, len(packages))
	for _, id := range packages {
		found = append(found, lookupRows(tx, schema.StoredKey(id, asked))...)
	}
	if len(found) == 0 {
		return nil
	}
	if shared.ownerOrder != nil {
		return shared.allowedSources(found, name)
	}
	if len(earliest) < 2 {
		return found
	}
	owner := slices.MinFunc(slices.Collect(maps.Values(earliest)), func(a, b catalog.Candidate) int {
		return cmp.Or(cmp.Compare(since(tx.Tx, a), since(tx.Tx, b)), better(a, b))
	})
	return withinLimits(tx.Tx, found, owner.Package)
}

// withinLimits is selector.allowedSources for an id without a succession. It removes the source files from tokens that must not change the owner of the program. Otherwise a copy of the
// program would be enough to add sources to it. If a token without a limit pushed the source file, its product counts as an
// owner, too.
func withinLimits(tx *bolt.Tx, files []catalog.Candidate, owner catalog.PackageID) []catalog.Candidate {
	products := []string{visiblePackage(tx, owner).Product}
	slices.SortFunc(files, better)
	if i := slices.IndexFunc(files, func(c catalog.Candidate) bool { return schema.LimitOf(tx, c.Package) == nil }); i >= 0 {
		products = append(products, visiblePackage(tx, files[i].Package).Product)
	}
	return slices.DeleteFunc(files, func(c catalog.Candidate) bool {
		return slices.ContainsFunc(products, schema.LimitOf(tx, c.Package).Excludes)
	})
}

// since returns the log index since which the product of a program has it.
func since(tx *bolt.Tx, program catalog.Candidate) uint64 {
	return cmp.Or(schema.FileByNo(tx, program.Package, program.File).Since, program.VerdictIndex)
}

// Seniority returns schema.FileFacts.Since for each program of p, by file number, if p has source files. Without it, a product
// would lose the sources of an unchanged program when its first package is deleted, and another product has a copy. Apply uses
// this function, so other results need a new feature level.
func Seniority(tx *bolt.Tx, p *catalog.Package) map[int]uint64 {
	d := demoter{tx: tx, p: p, packages: map[catalog.PackageID]*catalog.Package{}}
	keys, sources := map[int]symid.Key{}, false
	for k := range d.keys() {
		if k.Key.Kind == symid.KindBuildID || k.Key.Kind == symid.KindMachO {
			keys[k.no] = k.Key
		}
		sources = sources || k.Key.Kind == symid.KindSource
	}
	if !sources {
		return nil
	}
	indexes := map[int]uint64{}
	for no, key := range keys {
		indexes[no] = 0
		for row := range d.rows(schema.KeyPrefix(key.Index())) {
			if d.packageOf(row).Product == p.Product {
				indexes[no] = since(tx, row.Candidate)
				break
			}
		}
	}
	return indexes
}

// programs returns the keys of the programs that the build id of a source key may belong to.
func programs(asked symid.Key) []symid.Key {
	id := symid.BuildID(asked.ID)
	keys := []symid.Key{symid.BuildIDKey(id, symid.Debuginfo, ""), symid.BuildIDKey(id, symid.Executable, "")}
	if len(id) == 16 {
		uuid := symid.GUID([]byte(id))
		keys = append(keys, symid.MachOKey(uuid, symid.Debuginfo, ""), symid.MachOKey(uuid, symid.Executable, ""))
	}
	return keys
}
