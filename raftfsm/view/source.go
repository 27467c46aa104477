package view

import (
	"bytes"
	"encoding/binary"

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
	c := tx.Bucket(schema.BucketCandidates).Cursor()
	for _, program := range programs(asked) {
		prefix := schema.KeyPrefix(program.Index())
		for k, v := c.Seek(prefix); k != nil && bytes.HasPrefix(k, prefix); k, v = c.Next() {
			id := schema.DecodeCandidate(k, len(prefix)).Pkg
			token, _, ok := schema.Visible(tx, []byte(id))
			if !ok || token != binary.BigEndian.Uint64(v) || seen[id] {
				continue
			}
			seen[id] = true
			found = append(found, lookupRows(tx, schema.StoredKey(id, asked))...)
		}
	}
	return found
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
