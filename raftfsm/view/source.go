package view

import (
	"bytes"
	"encoding/binary"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// lookupSource returns the candidates for a source key with a build id. These are the files with the path of
// the key in all good packages that have a program with this build id.
func lookupSource(tx *bolt.Tx, key symid.IndexKey) (found []catalog.Candidate) {
	asked, err := symid.ParseIndexKey(key)
	if err != nil {
		return nil
	}
	seen := map[catalog.PackageID]bool{}
	var owner catalog.PackageID // of the program: the package with the earliest verdict
	var since uint64
	c := tx.Bucket(schema.BucketCandidates).Cursor()
	for _, program := range programs(asked) {
		prefix := schema.KeyPrefix(program.Index())
		for k, v := c.Seek(prefix); k != nil && bytes.HasPrefix(k, prefix); k, v = c.Next() {
			id := schema.DecodeCandidate(k, len(prefix)).Pkg
			token, index, ok := schema.Visible(tx, []byte(id))
			if !ok || token != binary.BigEndian.Uint64(v) || seen[id] {
				continue
			}
			seen[id] = true
			if owner == "" || index < since {
				owner, since = id, index
			}
			found = append(found, lookupRows(tx, schema.StoredKey(id, asked))...)
		}
	}
	if len(seen) > 1 {
		return withinLimits(tx, found, owner)
	}
	return found
}

// withinLimits removes the source files from tokens that must not change the owner of the program. Otherwise a copy of the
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
