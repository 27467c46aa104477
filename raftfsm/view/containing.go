package view

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strings"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/raftfsm/internal/postings"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// MaxKeysOfID bounds the keys of one kind that an ID without a name can mean.
const MaxKeysOfID = 8

// A FileMatch selects the files that have any of some keys, or a certain content.
type FileMatch struct {
	Keys   []symid.IndexKey // none of a source file
	Digest catalog.Digest   // may be zero
}

// MatchFiles returns the files that a key, an ID or a SHA-256 means. If the text is none of these, the error wraps catalog.ErrInvalid.
func (views Views) MatchFiles(text string) (*FileMatch, error) {
	query, err := symid.ParseQuery(text)
	if err != nil {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "%.80q is not the key, ID or SHA-256 of a file", text)
	}
	m := &FileMatch{}
	m.Digest, _ = catalog.ParseDigest(strings.ToLower(strings.TrimSpace(text))) // a build ID may be just as long
	for _, key := range slices.Concat(query.Keys, symid.Alternatives(query.Keys)) {
		if key.Kind == symid.KindSource {
			return nil, errmsg.New(catalog.ErrInvalid, remedy.Say("use the file's SHA-256 instead"), "%.80q is the key of a source file", text)
		}
		m.Keys = append(m.Keys, key.Index())
	}
	for _, id := range query.IDs {
		keys, err := views.WithID(id.Kind, id.ID, MaxKeysOfID)
		if err != nil {
			return nil, err
		}
		m.Keys = append(m.Keys, keys...)
	}
	return m, nil
}

// A MatchedFile is a file of a package. If it was selected by its content, Key is empty, and the candidate has no rank.
type MatchedFile struct {
	catalog.Candidate
	Key symid.IndexKey
}

// MatchIn returns the first matching file of a package. The error wraps catalog.ErrNotFound if it has none.
func (views Views) MatchIn(m *FileMatch, id catalog.PackageID) (file MatchedFile, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		reader := views.in(tx).withSeeker()
		p, err := reader.packageByID(id)
		if err != nil {
			return err
		}
		for _, key := range m.Keys {
			for _, g := range reader.groupsFor(key, id) {
				if k, v := reader.candidates(g.Start(id)).Seek(g.Start(id)); bytes.HasPrefix(k, g.Start(id)) {
					file = MatchedFile{schema.DecodeCandidate(k, len(schema.KeyPrefix(key))).Candidate(v, p.VerdictIndex, p.State), key}
					return nil
				}
			}
		}
		prefix := slices.Concat(m.Digest[:], []byte(id))
		k, _ := references(tx, m.Digest, nil).Seek(prefix)
		if !bytes.HasPrefix(k, prefix) || reader.closesBlob(m.Digest) {
			return errmsg.Errorf(catalog.ErrNotFound, "package %s has no such file", id)
		}
		file.Candidate = catalog.Candidate{Package: id, File: schema.FileNo(k[len(m.Digest):]), Digest: m.Digest, VerdictIndex: p.VerdictIndex, State: p.State}
		return nil
	})
	return file, err
}

// closesBlob reports whether the scope has no sources, and a blob may be one. As in closesGroup, its oldest and newest file decide.
func (tx scopedTx) closesBlob(d catalog.Digest) bool {
	if !tx.scope.NoSources {
		return false
	}
	c := table.Open(tx.Tx, schema.BucketRefs)
	defer c.Close()
	oldest, _ := c.Seek(d[:])
	newest, _ := seekBelow(c, d[:], "")
	return slices.ContainsFunc([][]byte{oldest, newest}, func(k []byte) bool {
		if !bytes.HasPrefix(k, d[:]) {
			return false
		}
		row := tx.Bucket(schema.BucketFiles).Get(k[len(d):])
		kind, _ := schema.PeekPlatform(row)
		return schema.DecodeFile(row).Source != "" || catalog.FileKind(kind).MayBeSource()
	})
}

// rowsOf returns the ranges of rows that have the matching files. index may be nil.
func (tx scopedTx) rowsOf(m *FileMatch, index *postings.Reader) (groups []postings.Group, wideTiers []postings.Tier) {
	for _, key := range m.Keys {
		for tier := range tx.candidateTiers(schema.KeyPrefix(key)) {
			for g := range tx.candidateGroups(tier) {
				if tx.closesGroup(g) {
					continue
				}
				if index != nil && index.IsWide(tier) { // each build has other bytes, for example because it signs the file again
					wideTiers = append(wideTiers, tier)
					break
				}
				groups = append(groups, g)
			}
		}
	}
	if !m.Digest.IsZero() && !tx.closesBlob(m.Digest) {
		groups = append(groups, postings.Group{Bucket: schema.BucketRefs, Prefix: m.Digest[:]})
	}
	return groups, wideTiers
}

// seriesContaining returns the packages with filter.Contains. It omits most of those that fail its product, state and pin.
func (tx scopedTx) seriesContaining(index *postings.Reader, filter PackageFilter) (all []postings.Series) {
	product := catalog.NewPattern(cmp.Or(filter.Product, "*"))
	for _, s := range index.SeriesOfAny(tx.rowsOf(filter.Contains, index)) {
		hasState := filter.State == "" || s.State == filter.State
		if !hasState || !tx.allows(s.Class) || !product.Match(s.Product) {
			continue
		}
		if filter.Pinned {
			s = s.Pinnable()
		}
		all = append(all, s)
	}
	return all
}

// containing yields the packages with filter.Contains whose ID is below before, newest first. It may omit some that fail other
// conditions of the filter.
func (tx scopedTx) containing(filter PackageFilter, before catalog.PackageID) iter.Seq[catalog.PackageID] {
	isBelow := func(id catalog.PackageID) bool { return before == "" || id < before }
	index := tx.lookupIndex()
	if index == nil {
		return slices.Values(slices.DeleteFunc(tx.scanContaining(filter.Contains), func(id catalog.PackageID) bool { return !isBelow(id) }))
	}
	all := tx.seriesContaining(index, filter)
	for i := range all {
		all[i] = all[i].Until(func(m postings.Member) bool { return isBelow(m.ID) })
	}
	return newestFirst(all)
}

// newestFirst merges series, which it consumes.
func newestFirst(all []postings.Series) iter.Seq[catalog.PackageID] {
	last := func(s postings.Series) catalog.PackageID {
		if s.IsEmpty() {
			return ""
		}
		return s.Last().ID
	}
	return func(yield func(catalog.PackageID) bool) {
		heads := []catalog.PackageID{""} // never empty
		for _, s := range all {
			heads = append(heads, last(s))
		}
		for newest := slices.Max(heads); newest != "" && yield(newest); newest = slices.Max(heads) {
			i := slices.Index(heads, newest)
			all[i-1] = all[i-1].WithoutLast()
			heads[i] = last(all[i-1])
		}
	}
}

// scanContaining reads all rows of the matching files, and returns their packages, newest first.
func (tx scopedTx) scanContaining(m *FileMatch) (ids []catalog.PackageID) {
	groups, _ := tx.rowsOf(m, nil)
	for _, g := range groups {
		c := table.Open(tx.Tx, g.Bucket)
		for k, _ := c.Seek(g.Prefix); bytes.HasPrefix(k, g.Prefix); k, _ = c.Next() {
			ids = append(ids, g.Package(k))
		}
		c.Close()
	}
	slices.Sort(ids)
	slices.Reverse(ids)
	return slices.DeleteFunc(slices.Compact(ids), tx.hides)
}

// CountContaining returns how many packages in a state have a matching file. An empty state means any.
func (views Views) CountContaining(m *FileMatch, state catalog.State) (count int, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		reader := views.in(tx).withSeeker()
		if index := reader.lookupIndex(); index != nil {
			for _, s := range reader.seriesContaining(index, PackageFilter{Contains: m, State: state}) {
				count += s.Len()
			}
			return nil
		}
		for _, id := range reader.scanContaining(m) {
			if state == "" || referencedPackage(tx, id).State == state {
				count++
			}
		}
		return nil
	})
	return count, err
}

// DistinctFiles returns the digests of the files with a key in good packages, at most limit.
func (views Views) DistinctFiles(key symid.IndexKey, limit int) (digests []catalog.Digest, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		reader := views.in(tx).withSeeker()
		prefix := schema.KeyPrefix(key)
		c := reader.candidates(prefix)
		c.wanted, c.needed = postings.Class.IsGood, limit
		for k, v := c.Seek(prefix); bytes.HasPrefix(k, prefix) && len(digests) < limit; {
			row, isGood := reader.seeker.goodRow(k, v)
			if !isGood {
				k, v = c.Skip(k)
				continue
			}
			if !slices.Contains(digests, row.Digest) {
				digests = append(digests, row.Digest)
			}
			k, v = c.Seek(schema.PastDigest(schema.RankPrefix(key, row.Rank), row.Digest))
		}
		return nil
	})
	return digests, err
}
