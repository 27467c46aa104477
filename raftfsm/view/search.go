package view

import (
	"bytes"
	"encoding/hex"
	"errors"
	"slices"
	"strings"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// The views in this file find what a person has typed into a search field. They ignore case.

// hasWord reports whether a word of PackageFilter.Search, in lower case, matches a package.
func hasWord(p catalog.Package, word string) bool {
	for _, text := range append([]string{p.Product, p.Version, p.Labels[catalog.LabelBranch], p.Labels[catalog.LabelTag]}, p.OtherTags...) {
		if strings.Contains(strings.ToLower(text), word) {
			return true
		}
	}
	for _, text := range p.Labels {
		if strings.HasPrefix(strings.ToLower(text), word) {
			return true
		}
	}
	return strings.HasPrefix(strings.ToLower(string(p.ID)), word)
}

// stateField follows the id, product, version and labels in a row. Only a label can have the same name.
var stateField = []byte(`,"state":"`)

// mayHaveWords reports whether the values in front of the state in a row contain all words, which are encoded and in lower case.
// It is much faster than decoding the row.
func mayHaveWords(row []byte, words [][]byte) bool {
	end := 0
	for i := 0; i >= 0; i = bytes.Index(row[end+1:], stateField) {
		end += i + 1
	}
	values := bytes.ToLower(row[:end])
	return !slices.ContainsFunc(words, func(word []byte) bool { return !inValue(values, word) })
}

// inValue reports whether JSON has a word anywhere but in the name of a field.
func inValue(text, word []byte) bool {
	for {
		_, after, found := bytes.Cut(text, word)
		if !found {
			return false
		}
		if text = bytes.TrimLeft(after, "abcdefghijklmnopqrstuvwxyz_"); !bytes.HasPrefix(text, []byte(`":`)) {
			return true
		}
	}
}

// NamesWith returns the folded names of files that contain a text, at most limit. Names that begin with the text come first.
// The search for the other names reads at most schema.MaxScan names, and isPartial reports whether it has stopped for that reason.
func (views Views) NamesWith(text string, limit int) (names []string, isPartial bool, err error) {
	text = schema.IndexName(text)
	names, err = views.ModuleNames(text, limit)
	if err != nil {
		return nil, false, err
	}
	lower := symid.Lower(text)
	err = views.read(func(tx *bolt.Tx) error {
		c := views.in(tx).names(nil)
		k, _ := c.First()
		for n := 0; k != nil && len(names) < limit && n < schema.MaxScan; n++ {
			name := string(k[:bytes.IndexByte(k, 0)])
			if !strings.HasPrefix(name, text) && strings.Contains(symid.Lower(name), lower) {
				names = append(names, name)
			}
			k, _ = c.Seek(append([]byte(name), 1))
		}
		isPartial = k != nil && len(names) < limit
		return nil
	})
	return names, isPartial, err
}

// minIDDigits is the shortest beginning of an id that BuildsWithID searches for.
const minIDDigits = 4

// minDigestDigits is the shortest beginning of a SHA-256. Fewer digits would match unrelated files in a large catalog. Only
// crafted files share more than maxDigests of them.
const minDigestDigits, maxDigests = 8, 100

// storedDigits has, for each kind of key with an id of its own, how many of the id's first digits are stored as they are printed.
// The image size and the age that follow are printed without leading zeros.
var storedDigits = []struct {
	kind   symid.Kind
	digits int
}{
	{symid.KindPDB, 32}, {symid.KindBuildID, 2 * symid.MaxBuildID}, {symid.KindMachO, 32},
	{symid.KindPE, 8}, {symid.KindBreakpad, 32}, {symid.KindWasm, 2 * symid.MaxBuildID},
}

var idPunctuation = strings.NewReplacer("-", "", "{", "", "}", "")

// BuildsWithID returns files whose id or SHA-256 begins with the hex digits in a text, at most limit. The text may have dashes and
// braces. Files with the same content are listed once, as in Builds.
func (views Views) BuildsWithID(text string, limit int) ([]Build, error) {
	digits := idPunctuation.Replace(symid.Fold(text))
	if len(digits) < minIDDigits || strings.Trim(digits, "0123456789abcdef") != "" {
		return nil, nil
	}
	var keys []symid.IndexKey
	for _, s := range storedDigits {
		for _, prefix := range bytePrefixes(digits[:min(len(digits), s.digits)]) {
			found, err := views.WithID(s.kind, prefix, limit)
			if err != nil {
				return nil, err
			}
			keys = append(keys, slices.DeleteFunc(found, func(k symid.IndexKey) bool { return !strings.HasPrefix(printedID(k), digits) })...)
		}
	}
	var builds []Build
	err := views.read(func(tx *bolt.Tx) (err error) {
		for _, key := range keys {
			if builds, err = appendBuilds(views.in(tx), builds, key, limit); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil || len(digits) < minDigestDigits {
		return builds, err
	}
	return views.appendByDigest(builds, digits, limit)
}

// appendByDigest appends the files whose SHA-256 begins with the hex digits, until builds has limit elements.
func (views Views) appendByDigest(builds []Build, digits string, limit int) ([]Build, error) {
	digests, err := views.digestsWith(digits)
	if err != nil {
		return nil, err
	}
	for _, digest := range digests {
		isListed := slices.ContainsFunc(builds, func(b Build) bool { return b.File.SHA256 == digest })
		if isListed || len(builds) >= limit {
			continue
		}
		build, err := views.buildWithDigest(digest)
		if errors.Is(err, catalog.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		builds = append(builds, build)
	}
	return builds, nil
}

// digestsWith returns the digests of the blobs that begin with the hex digits. It ignores the scope.
func (views Views) digestsWith(digits string) (digests []catalog.Digest, err error) {
	err = views.read(func(tx *bolt.Tx) error {
		c := tx.Bucket(schema.BucketBlobs).Cursor()
		for _, prefix := range bytePrefixes(digits) {
			for k, _ := c.Seek([]byte(prefix)); bytes.HasPrefix(k, []byte(prefix)) && len(digests) < maxDigests; k, _ = c.Next() {
				digests = append(digests, catalog.Digest(k))
			}
		}
		return nil
	})
	return digests, err
}

// buildWithDigest returns the file with a SHA-256 in the newest good package, or else in the newest one. The error wraps
// catalog.ErrNotFound if the scope has no such file.
func (views Views) buildWithDigest(digest catalog.Digest) (Build, error) {
	match := &FileMatch{Digest: digest}
	for _, state := range []catalog.State{catalog.StateGood, ""} {
		packages, _, err := views.Packages(PackageFilter{Contains: match, State: state}, "", 1)
		if err != nil {
			return Build{}, err
		}
		if len(packages) == 0 {
			continue
		}
		matched, err := views.MatchIn(match, packages[0].ID)
		if err != nil {
			return Build{}, err
		}
		file, err := views.File(matched.Package, matched.File)
		file.Findings = nil
		return Build{Package: packages[0], File: file}, err
	}
	return Build{}, catalog.ErrNotFound
}

// bytePrefixes returns the bytes with which an id may begin if it begins with the hex digits.
func bytePrefixes(digits string) (prefixes []string) {
	if b, err := hex.DecodeString(digits); err == nil {
		return []string{string(b)}
	}
	for _, last := range "0123456789abcdef" { // the number of digits is odd
		b, _ := hex.DecodeString(digits + string(last))
		prefixes = append(prefixes, string(b))
	}
	return prefixes
}

// printedID returns the id of a key as tools print it, in lower case.
func printedID(stored symid.IndexKey) string {
	k, err := symid.ParseIndexKey(stored)
	if err != nil {
		return ""
	}
	if k.Kind == symid.KindBreakpad {
		k.Kind = symid.KindPDB // has the same form of id
	}
	if k.Kind == symid.KindPDB || k.Kind == symid.KindPE {
		return symid.Fold(k.StoreID())
	}
	return hex.EncodeToString([]byte(k.ID))
}

// appendBuilds appends the files with a key whose content is not in builds yet, until builds has limit elements.
func appendBuilds(tx scopedTx, builds []Build, key symid.IndexKey, limit int) ([]Build, error) {
	prefix := schema.KeyPrefix(key)
	c := tx.candidates(prefix)
	for k, _ := c.Seek(prefix); bytes.HasPrefix(k, prefix) && len(builds) < limit; {
		row := schema.DecodeCandidate(k, len(prefix))
		if !slices.ContainsFunc(builds, func(b Build) bool { return b.File.SHA256 == row.Digest }) {
			same := append(schema.RankPrefix(key, row.Rank), row.Digest[:]...)
			id := packageToList(tx, same)
			k, _ = c.Seek(slices.Concat(same, []byte(id)))
			found, err := (&packageBuilds{tx: tx, id: id, files: []listedFile{{schema.DecodeCandidate(k, len(prefix)).No, same}}}).found()
			if err != nil {
				return nil, err
			}
			builds = append(builds, found...)
		}
		k, _ = c.Seek(schema.PastDigest(schema.RankPrefix(key, row.Rank), row.Digest))
	}
	return builds, nil
}
