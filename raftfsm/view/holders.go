package view

import (
	"bytes"
	"encoding/binary"
	"iter"
	"strings"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// Apply uses this file, so other results need a new feature level.

// moduleOf returns how the candidate rows of all files with the id of a key begin. name is the name of a file with the key.
func moduleOf(index symid.IndexKey, name string) [][]byte {
	key, _ := symid.ParseIndexKey(index) // AddKeys has checked it
	named := key
	if key.Name == "" || strings.EqualFold(key.Name, name) { // a name may have two spellings, see symid.Key.Lowered
		named.Name = name
	}
	return modulePrefixes(key, append(named.Module(), key))
}

// modulePrefixes returns how the candidate rows of the keys of a module begin, and the rows of the ELF files that key may describe.
func modulePrefixes(key symid.Key, module []symid.Key) (prefixes [][]byte) {
	for _, k := range distinct(module) {
		prefixes = append(prefixes, schema.KeyPrefix(k.Index()))
	}
	for _, start := range key.BuildIDStarts() {
		for _, size := range []int{8, 16, 20, 32} { // of the build ids that linkers compute
			prefix := schema.KeyPrefix(symid.BuildIDKey(symid.BuildID(strings.Repeat("\x00", size)), symid.Executable, "").Index())
			prefixes = append(prefixes, append(prefix[:3], start[:min(size, len(start))]...))
		}
	}
	return prefixes
}

// holders returns the good files whose rows begin with one of the prefixes, each with its product, and some of them twice. It begins
// with a few packages of each blob, so that a search for a product need not read the years in which another one was unchanged.
func holders(tx *bolt.Tx, prefixes [][]byte) iter.Seq2[string, catalog.Candidate] {
	return func(yield func(string, catalog.Candidate) bool) {
		c := tx.Bucket(schema.BucketCandidates).Cursor()
		for pass, skipped := 0, false; pass == 0 || pass == 1 && skipped; pass++ {
			for _, prefix := range prefixes {
				for k, v := c.Seek(prefix); bytes.HasPrefix(k, prefix); {
					blob := k[:len(k)-schema.PackageLen-4]
					for good := 0; bytes.HasPrefix(k, blob) && (pass > 0 || good < maxPerDigest); k, v = c.Next() {
						row := schema.DecodeCandidate(k, len(k)-schema.CandidateTail)
						if token, index, ok := schema.Visible(tx, candidatePackage(k)); ok && token == binary.BigEndian.Uint64(v) {
							if good++; !yield(schema.ProductOf(tx, row.Pkg), row.Candidate(v, index, catalog.StateGood)) {
								return
							}
						}
					}
					if bytes.HasPrefix(k, blob) {
						skipped = true
						k, v = c.Seek(append(bytes.Clone(blob), 0xff))
					}
				}
			}
		}
	}
}

// keysWith returns the keys whose rows begin with one of the prefixes, from packages in any state, each with the name of a file.
func keysWith(tx *bolt.Tx, prefixes [][]byte) iter.Seq2[symid.IndexKey, string] {
	return func(yield func(symid.IndexKey, string) bool) {
		c := tx.Bucket(schema.BucketCandidates).Cursor()
		for _, prefix := range prefixes {
			for k, v := c.Seek(prefix); bytes.HasPrefix(k, prefix); {
				key := symid.IndexKey(k[2 : len(k)-schema.CandidateTail])
				if !yield(key, string(v[8:])) {
					return
				}
				k, v = c.Seek(pastKey(key))
			}
		}
	}
}
