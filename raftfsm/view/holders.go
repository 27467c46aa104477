package view

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math"
	"strings"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// The state machine depends on the results in this file, so changing them requires a new feature level.

// moduleOf returns the candidate row prefixes of all files that share the ID of a key. name is the base name of any file with the
// key.
func moduleOf(index symid.IndexKey, name string) [][]byte {
	key, _ := symid.ParseIndexKey(index) // AddKeys has checked it
	named := key
	if key.Name == "" || strings.EqualFold(key.Name, name) { // a name may have two spellings, see symid.Key.Lowered
		named.Name = name
	}
	return modulePrefixes(key, append(named.Module(), key))
}

// modulePrefixes returns the candidate row prefixes for the keys of a module, and for the ELF files that key may refer to.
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

// goodFilesWith yields the product and file of every served candidate row with one of the prefixes, possibly twice. Callers
// usually stop early, and an unchanged file may be in thousands of packages. So the first pass visits only a few packages per
// blob, and a second pass visits all of them if any were skipped.
func goodFilesWith(tx *bolt.Tx, prefixes [][]byte) iter.Seq2[string, catalog.Candidate] {
	return func(yield func(string, catalog.Candidate) bool) {
		c := table.Open(tx, schema.BucketCandidates)
		for _, limit := range []int{maxPerDigest, math.MaxInt} {
			skipped := false
			for _, prefix := range prefixes {
				for k, v := c.Seek(prefix); bytes.HasPrefix(k, prefix); {
					blob := k[:len(k)-schema.PackageLen-4]
					for good := 0; bytes.HasPrefix(k, blob) && good < limit; k, v = c.Next() {
						row := schema.DecodeCandidate(k, len(k)-schema.CandidateTail)
						if token, index, ok := schema.Visible(tx, candidatePackage(k)); ok && token == binary.BigEndian.Uint64(v) {
							good++
							if !yield(schema.ProductOf(tx, row.Pkg), row.Candidate(v, index, catalog.StateGood)) {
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
			if !skipped {
				return
			}
		}
	}
}

// keysWith returns the keys whose rows begin with one of the prefixes, from packages in any state, each with the name of a file.
func keysWith(tx *bolt.Tx, prefixes [][]byte) iter.Seq2[symid.IndexKey, string] {
	return func(yield func(symid.IndexKey, string) bool) {
		c := table.Open(tx, schema.BucketCandidates)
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
