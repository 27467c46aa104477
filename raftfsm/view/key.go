package view

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/internal/postings"
	"symkeep/raftfsm/schema"
)

// MaxCandidates bounds the files that Lookup returns.
const MaxCandidates = 64

// maxPerDigest bounds the packages with the same file that Lookup returns.
const maxPerDigest = 8

// newestPerDigest bounds the newer packages with the same file that LookupAll returns in addition.
const newestPerDigest = 4

// Lookup returns the files of good packages that the reader may get for a key. Nodes serve the first one: the file with the
// highest rank, and of these the one with the earliest verdict, unless products share the id (see best.go). If many packages have the same file, Lookup
// returns only the eight oldest.
func (views Views) Lookup(key symid.IndexKey) ([]catalog.Candidate, error) {
	var found []catalog.Candidate
	err := views.read(func(tx *bolt.Tx) error {
		found = goodCandidates(views.in(tx), key, allRanks)
		found = withRegularBuildFirst(views.in(tx), key, found)
		return nil
	})
	return found, err
}

// Candidates does the same as Lookup in an existing transaction.
func Candidates(tx *bolt.Tx, key symid.IndexKey) []catalog.Candidate {
	return goodCandidates(scopedTx{Tx: tx}, key, allRanks)
}

func goodCandidates(tx scopedTx, key symid.IndexKey, depth int) []catalog.Candidate {
	if symid.Kind(key[0]) == symid.KindSource {
		return lookupSource(tx, key, MaxCandidates)
	}
	return newSelector(tx, key).files(depth)
}

// lookupRows returns the candidates for a key as the rows contain it.
func lookupRows(tx scopedTx, key symid.IndexKey) []catalog.Candidate {
	return (&selector{tx: tx, key: key}).rows(allRanks)
}

// rows returns the files that the reader may get, in the order of their rows, down to depth ranks below the first one.
func (sel *selector) rows(depth int) (found []catalog.Candidate) {
	tx, key := sel.tx.withSeeker(), sel.key
	prefix := schema.KeyPrefix(key)
	c := tx.filterCandidates(tx.seeker.candidates, prefix)
	defer c.rows.Close()
	c.wanted, c.needed = sel.mayServe, MaxCandidates
	var digest catalog.Digest
	rank, same := -1, 0
	for k, v := c.Seek(prefix); k != nil && bytes.HasPrefix(k, prefix) && len(found) < MaxCandidates; {
		row := schema.DecodeCandidate(k, len(prefix))
		if len(found) > 0 && found[0].Rank-row.Rank > depth {
			break
		}
		if row.Rank != rank || row.Digest != digest {
			rank, digest, same = row.Rank, row.Digest, 0
		}
		rejected := true
		if token, index, ok := tx.seeker.verdict(candidatePackage(k)); ok && token == binary.BigEndian.Uint64(v) {
			if file := row.Candidate(v, index, catalog.StateGood); !sel.isDeleted(file.Package) && !sel.hides(file) {
				found = append(found, file)
				same++
				rejected = false
			}
		}
		switch {
		case rejected:
			k, v = c.Skip(k)
		case same < maxPerDigest:
			k, v = c.Next()
		default:
			k, v = c.Seek(schema.PastDigest(schema.RankPrefix(key, rank), digest))
		}
	}
	return found
}

// better orders candidates: good packages first, then by rank and verdict. Package and file number decide the
// rest.
func better(a, b catalog.Candidate) int {
	good := func(c catalog.Candidate) int {
		if c.State == catalog.StateGood {
			return 0
		}
		return 1
	}
	return cmp.Or(cmp.Compare(good(a), good(b)), cmp.Compare(b.Rank, a.Rank), cmp.Compare(a.VerdictIndex, b.VerdictIndex),
		cmp.Compare(a.Package, b.Package), cmp.Compare(a.File, b.File))
}

// LookupAll returns the files that have a key, from packages in any state, good ones first, at most limit. It
// is for people, not for serving files, and includes guest files. If many packages have the same file, it returns the eight oldest and
// the four newest. It omits keys from a validator that lost its claim, if the package now has a verdict or
// another claim.
func (views Views) LookupAll(key symid.IndexKey, limit int) ([]catalog.Candidate, error) {
	return views.lookupAll(key, limit, true)
}

// LookupPreferGood is like LookupAll, but returns the files of other packages only if no good package has the key. That is faster.
func (views Views) LookupPreferGood(key symid.IndexKey, limit int) ([]catalog.Candidate, error) {
	return views.lookupAll(key, limit, false)
}

func (views Views) lookupAll(key symid.IndexKey, limit int, mixStates bool) ([]catalog.Candidate, error) {
	var found []catalog.Candidate
	err := views.read(func(tx *bolt.Tx) error {
		reader := views.in(tx).withSeeker()
		if symid.Kind(key[0]) == symid.KindSource {
			found = lookupSource(reader, key, limit)
		} else {
			found = lookupRows(reader, key)
		}
		found = append(found, newest(reader, key, found)...)
		found = found[:min(limit, len(found))]
		if mixStates || len(found) == 0 {
			found = append(found, unserved(reader, key, limit-len(found))...)
		}
		return nil
	})
	slices.SortStableFunc(found, better)
	return found, err
}

// unserved returns the first files with a key whose packages are not good.
func unserved(tx scopedTx, key symid.IndexKey, limit int) (found []catalog.Candidate) {
	prefix := schema.KeyPrefix(key)
	c := tx.candidates(prefix)
	c.wanted = func(class postings.Class) bool { return !class.IsGood() }
	c.needed = limit
	k, v := c.Seek(prefix)
	for scanned := 0; bytes.HasPrefix(k, prefix) && len(found) < limit && scanned < schema.MaxScan; scanned++ {
		if _, _, good := schema.Visible(tx.Tx, candidatePackage(k)); good {
			k, v = c.Skip(k)
			continue
		}
		row := schema.DecodeCandidate(k, len(prefix))
		p := referencedPackage(tx.Tx, row.Pkg)
		if p.ActiveToken() == 0 || p.ActiveToken() == binary.BigEndian.Uint64(v) {
			found = append(found, row.Candidate(v, p.VerdictIndex, p.State))
		}
		k, v = c.Next()
	}
	return found
}

// newest returns more good packages for the files of which oldest has maxPerDigest packages: the newest ones.
// The packages of one file must be in the order of their rows.
func newest(tx scopedTx, key symid.IndexKey, oldest []catalog.Candidate) (more []catalog.Candidate) {
	if symid.Kind(key[0]) == symid.KindSource {
		return nil // the rows have other keys, see schema.StoredKey
	}
	c := tx.candidates(schema.KeyPrefix(key))
	c.wanted = postings.Class.IsGood
	for i, last := range oldest {
		if first := i - maxPerDigest + 1; first < 0 || oldest[first].Digest != last.Digest || oldest[first].Rank != last.Rank {
			continue
		}
		prefix := append(schema.RankPrefix(key, last.Rank), last.Digest[:]...)
		k, v := c.below(prefix, "")
		for have, scanned := 0, 0; bytes.HasPrefix(k, prefix) && have < newestPerDigest && scanned < schema.MaxScan; scanned++ {
			row := schema.DecodeCandidate(k, len(schema.KeyPrefix(key)))
			if row.Pkg <= last.Package {
				break
			}
			if token, index, ok := schema.Visible(tx.Tx, []byte(row.Pkg)); ok && token == binary.BigEndian.Uint64(v) {
				more = append(more, row.Candidate(v, index, catalog.StateGood))
				have++
				k, v = c.Prev()
			} else {
				k, v = c.SkipBack(k)
			}
		}
	}
	return more
}

// Keys returns at most limit index keys of the given kinds, from packages in any state. They are in the order
// of the bucket: shorter keys first, then by bytes. after is the last key of the previous page, or empty.
func (views Views) Keys(kinds []symid.Kind, after symid.IndexKey, limit int) ([]symid.IndexKey, error) {
	var keys []symid.IndexKey
	err := views.read(func(tx *bolt.Tx) error {
		c := views.in(tx).candidates(nil)
		k, _ := c.First()
		if after != "" {
			k, _ = c.Seek(pastKey(after))
		}
		for k != nil && len(keys) < limit {
			key := symid.IndexKey(k[2 : len(k)-schema.CandidateTail])
			if slices.Contains(kinds, symid.Kind(key[0])) {
				keys = append(keys, key)
				k, _ = c.Seek(pastKey(key))
				continue
			}
			k, _ = c.Seek([]byte{k[0], k[1], key[0] + 1}) // the next kind of this length
		}
		return nil
	})
	return keys, err
}

// pastKey returns a key after all candidate rows of an index key.
func pastKey(key symid.IndexKey) []byte {
	return append(schema.KeyPrefix(key), bytes.Repeat([]byte{0xff}, schema.CandidateTail+1)...)
}
