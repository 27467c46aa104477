// Package pins reads pinned releases from the catalog, for both the state machine and the views. A release is pinned by its record,
// by the tags of its packages, or by both. Members decides which packages it includes.
package pins

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/rowcount"
	"symkeep/raftfsm/internal/postings"
	"symkeep/raftfsm/schema"
)

// A Version identifies a version of a product in all its spellings.
type Version struct{ Product, Key string }

// VersionOf returns the version of a package.
func VersionOf(p catalog.Package) Version {
	return Version{p.Product, catalog.VersionKey(p.Product, p.Version)}
}

// RecordKey returns the key of the version's catalog.PinnedRelease.
func (v Version) RecordKey() []byte { return schema.ReleaseKey(schema.ReleasePin, v.Product, v.Key) }

// TaggedKey returns the key of a package in the index of tagged packages, or nil if it does not belong there.
func TaggedKey(p catalog.Package) []byte {
	if p.Labels[catalog.LabelTag] == "" || !p.State.Live() {
		return nil
	}
	v := VersionOf(p)
	return append(schema.ReleaseKey(schema.ReleaseTagged, v.Product, v.Key), p.ID...)
}

// IsTaggedKey reports whether a key of schema.BucketReleases belongs to the index of tagged packages.
func IsTaggedKey(key []byte) bool {
	return bytes.HasPrefix(key, schema.ReleaseKey(schema.ReleaseTagged))
}

// Load returns the pinned release of a version. It requires feature level 17.
func (v Version) Load(tx *bolt.Tx, policy Policy) catalog.PinnedRelease {
	var tagged []catalog.Package
	prefix := schema.ReleaseKey(schema.ReleaseTagged, v.Product, v.Key)
	c := tx.Bucket(schema.BucketReleases).Cursor()
	for k, _ := c.Seek(prefix); bytes.HasPrefix(k, prefix); k, _ = c.Next() {
		row := tx.Bucket(schema.BucketPackages).Get(k[len(prefix):])
		tagged = append(tagged, schema.DecodePackage(row).Package)
	}
	return v.WithTags(tx, policy, v.Record(tx), tagged)
}

// Record returns the version's record, or the zero value. It requires feature level 17. A malformed row panics.
func (v Version) Record(tx *bolt.Tx) (release catalog.PinnedRelease) {
	if row := tx.Bucket(schema.BucketReleases).Get(v.RecordKey()); row != nil {
		if err := json.Unmarshal(row, &release); err != nil {
			panic(fmt.Sprintf("raftfsm: pinned release row: %v", err))
		}
	}
	return release
}

// WithTags completes the record of a release, which may be the zero value, with the pins of the version's tagged packages.
func (v Version) WithTags(tx *bolt.Tx, policy Policy, release catalog.PinnedRelease, tagged []catalog.Package) catalog.PinnedRelease {
	if !catalog.IsReleaseVersion(v.Key) {
		return catalog.PinnedRelease{}
	}
	tagged = slices.DeleteFunc(slices.Clone(tagged), func(p catalog.Package) bool { return !policy.HasPinningTag(p) })
	release.Index = policy.indexOfRelease(release, tagged)

	// A tag such as "nightly" must not push any package out of a release that is pinned without it.
	var admitted []catalog.Package
	isPinnedAnyway := release.IsPinned() || slices.ContainsFunc(tagged, func(p catalog.Package) bool { return !policy.hasOtherTag(p) })
	for _, p := range tagged {
		if isPinnedAnyway && policy.hasOtherTag(p) {
			admitted = append(admitted, p)
			continue
		}
		release.Reason = cmp.Or(release.Reason, "pinned by its tag "+policy.Settings.PinningTag(p))
		release.AddCommitOf(p)
	}
	if release.IsPinned() && release.PinsOnlyPullRequests() {
		release.OnlyPullRequests = !v.HasMember(tx, Members{Release: release, Rule: policy.Rule})
	}
	for _, p := range admitted {
		release.Admit(p)
	}
	return release
}

// HasMember reports whether a release includes any package of the version.
func (v Version) HasMember(tx *bolt.Tx, members Members) bool {
	for r := range v.Packages(tx) {
		if members.Includes(tx, r.Package) {
			return true
		}
	}
	return false
}

// Packages returns the packages of the version in any state, oldest first. Without the lookup index, it searches the rows of the
// whole product. The caller must not write during the loop.
func (v Version) Packages(tx *bolt.Tx) iter.Seq[*schema.PackageRow] {
	index := postings.Open(tx)
	if index == nil {
		versionEnd := schema.MustJSON(v.Key)[1:] // every spelling ends with the key
		return search(tx, schema.ProductKey(v.Product, ""), versionEnd, func(p catalog.Package) bool { return VersionOf(p) == v })
	}
	return func(yield func(*schema.PackageRow) bool) {
		for id := range index.PackagesOfVersion(v.Product, v.Key) {
			row := tx.Bucket(schema.BucketPackages).Get([]byte(id))
			if !yield(schema.DecodePackage(row)) {
				return
			}
		}
	}
}

// SearchTagged returns the packages that have a TaggedKey, without using the index. An empty product means all products.
func SearchTagged(tx *bolt.Tx, product string) iter.Seq[*schema.PackageRow] {
	var prefix []byte
	if product != "" {
		prefix = schema.ProductKey(product, "")
	}
	return search(tx, prefix, []byte(catalog.LabelTag+`":"`), func(p catalog.Package) bool { return TaggedKey(p) != nil })
}

// search returns the matching packages with a prefix in the index of products. Their rows must contain text.
func search(tx *bolt.Tx, prefix, text []byte, matches func(catalog.Package) bool) iter.Seq[*schema.PackageRow] {
	return func(yield func(*schema.PackageRow) bool) {
		packages := tx.Bucket(schema.BucketPackages)
		c := tx.Bucket(schema.BucketProducts).Cursor()
		for k, _ := c.Seek(prefix); k != nil && bytes.HasPrefix(k, prefix); k, _ = c.Next() {
			rowcount.Add()
			row := packages.Get(k[len(k)-schema.PackageLen:])
			if !bytes.Contains(row, text) {
				continue
			}
			r := schema.DecodePackage(row)
			if matches(r.Package) && !yield(r) {
				return
			}
		}
	}
}
