package raftfsm

import (
	"encoding/binary"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/internal/pins"
	"symkeep/raftfsm/schema"
)

// RecordDependencies adds to the dependencies of a version.
type RecordDependencies struct {
	Product      string               `json:"product"`
	Version      string               `json:"version"` // a catalog.VersionKey
	Dependencies []catalog.Dependency `json:"dependencies"`

	// Builds are those of the catalog.ReleaseCheck that the records belong to. Without any, they belong to the whole version.
	Builds []string `json:"builds,omitempty"`
}

func (c RecordDependencies) apply(s *state) (any, error) {
	if err := catalog.CheckText("product", c.Product, catalog.MaxText); err != nil {
		return nil, err
	}
	if err := catalog.CheckText("version", c.Version, catalog.MaxText); err != nil {
		return nil, err
	}
	check := ""
	if len(c.Builds) > 0 {
		check = c.recordCheck(s)
	}
	for _, d := range c.Dependencies {
		d.Check = check
		key := schema.DependencyKey(c.Product, c.Version, d)
		if s.get(schema.BucketReleases, key) != nil {
			continue
		}
		s.put(schema.BucketReleases, key, schema.MustJSON(d))
		s.dependenciesChanged(c.Product, c.Version)
	}
	return nil, nil
}

// recordCheck writes the row of the check, and returns its ID.
func (c RecordDependencies) recordCheck(s *state) string {
	check := catalog.ReleaseCheck{Builds: c.Builds, Index: s.index}
	key := schema.ReleaseKey(schema.ReleaseCheck, c.Product, c.Version, check.ID())
	if row := s.get(schema.BucketReleases, key); row != nil && c.keepsIndex(s, check.ID()) {
		stored := schema.DecodeCheck(row)
		if !stored.Detached {
			return check.ID()
		}
		check.Index = stored.Index
	}
	s.put(schema.BucketReleases, key, schema.MustJSON(check))
	s.dependenciesChanged(c.Product, c.Version)
	return check.ID()
}

// keepsIndex reports whether a repeated check keeps its log index, so that no pin loses the records that it has inherited.
func (c RecordDependencies) keepsIndex(s *state, check string) bool {
	if s.legacy.renewsChecks {
		return pins.Version{Product: c.Product, Key: c.Version}.Load(s.tx, s.pinPolicy()).IsPinned()
	}
	records := schema.ReleaseKey(schema.ReleaseCheckDependency, c.Product, c.Version, check)
	return len(schema.PrefixKeys(s.tx.Bucket(schema.BucketReleases), records, records, 1)) > 0
}

// dependenciesChanged records the log index of a change to a version's dependencies.
func (s *state) dependenciesChanged(product, version string) {
	index := binary.BigEndian.AppendUint64(nil, s.index)
	s.put(schema.BucketReleases, schema.ReleaseKey(schema.ReleaseDependencyIndex), index)
	s.put(schema.BucketReleases, schema.ReleaseKey(schema.ReleaseDependencyIndex, product, version), index)
	s.emit(Event{Type: DependenciesChanged})
}

// WithdrawDependencies removes recorded dependencies of a version, and ignores those that are not recorded.
type WithdrawDependencies struct {
	Product      string               `json:"product"`
	Version      string               `json:"version"` // a catalog.VersionKey
	Dependencies []catalog.Dependency `json:"dependencies"`

	Seen uint64 `json:"seen,omitempty"` // if set, nothing is removed if the version's records have changed after this log index; level 20
}

func (c WithdrawDependencies) apply(s *state) (any, error) {
	if err := checkRelease(c.Product, c.Version); err != nil {
		return nil, err
	}
	if c.Seen != 0 && s.recordedAfter(schema.ReleaseKey(schema.ReleaseDependencyIndex, c.Product, c.Version), c.Seen) {
		return nil, nil
	}
	for _, d := range c.Dependencies {
		key := schema.DependencyKey(c.Product, c.Version, d)
		if s.get(schema.BucketReleases, key) != nil {
			s.delete(schema.BucketReleases, key)
			s.dependenciesChanged(c.Product, c.Version)
		}
	}
	return nil, nil
}

// maxRecordRows bounds the rows that one command removes or moves.
const maxRecordRows = 10_000

// DetachRecords separates records from their purged builds, so that they keep nothing unless a pin inherits them. It changes nothing
// if the version's records have changed after Seen. Level 20.
type DetachRecords struct {
	Product string   `json:"product"`
	Version string   `json:"version"` // a catalog.VersionKey
	Seen    uint64   `json:"seen"`
	Checks  []string `json:"checks,omitempty"`

	// OfVersion also moves up to 10,000 records of the whole version to the check of the builds without a commit label.
	OfVersion bool `json:"of_version,omitempty"`
}

func (c DetachRecords) apply(s *state) (any, error) {
	if s.recordedAfter(schema.ReleaseKey(schema.ReleaseDependencyIndex, c.Product, c.Version), c.Seen) {
		return nil, nil
	}
	for _, id := range c.Checks {
		if row := s.get(schema.BucketReleases, c.checkKey(id)); row != nil {
			c.detach(s, schema.DecodeCheck(row))
		}
	}
	if c.OfVersion {
		c.moveRecordsOfVersion(s)
	}
	return nil, nil
}

func (c DetachRecords) checkKey(id string) []byte {
	return schema.ReleaseKey(schema.ReleaseCheck, c.Product, c.Version, id)
}

func (c DetachRecords) detach(s *state, check catalog.ReleaseCheck) {
	check.Detached = true
	s.put(schema.BucketReleases, c.checkKey(check.ID()), schema.MustJSON(check))
	s.dependenciesChanged(c.Product, c.Version)
}

func (c DetachRecords) moveRecordsOfVersion(s *state) {
	prefix := schema.ReleaseKey(schema.ReleaseDependency, c.Product, c.Version)
	keys := schema.PrefixKeys(s.tx.Bucket(schema.BucketReleases), prefix, prefix, maxRecordRows)
	if len(keys) == 0 {
		return
	}
	check := catalog.ReleaseCheck{Builds: []string{""}} // without an index, every pin inherits it
	for _, key := range keys {
		d := schema.DecodeDependency(s.get(schema.BucketReleases, key))
		d.Check = check.ID()
		s.delete(schema.BucketReleases, key)
		s.put(schema.BucketReleases, schema.DependencyKey(c.Product, c.Version, d), schema.MustJSON(d))
	}
	c.detach(s, check)
}

// ForgetDependencies removes up to 10,000 dependencies of a version that no longer exists. It changes nothing if one of them
// was recorded after Seen, because the version was then pushed again.
type ForgetDependencies struct {
	Product string `json:"product"`
	Version string `json:"version"` // a catalog.VersionKey
	Seen    uint64 `json:"seen"`    // log index at which the version had no packages

	Checks []string `json:"checks,omitempty"` // if set, only these checks are removed, because their builds no longer exist
}

func (c ForgetDependencies) apply(s *state) (any, error) {
	indexKey := schema.ReleaseKey(schema.ReleaseDependencyIndex, c.Product, c.Version)
	if s.recordedAfter(indexKey, c.Seen) {
		return nil, nil
	}
	var keys [][]byte
	for _, prefix := range c.prefixes() {
		if len(keys) < maxRecordRows {
			keys = append(keys, schema.PrefixKeys(s.tx.Bucket(schema.BucketReleases), prefix, prefix, maxRecordRows-len(keys))...)
		}
	}
	if len(keys) < maxRecordRows && len(c.Checks) == 0 {
		keys = append(keys, indexKey)
	}
	for _, key := range keys {
		s.delete(schema.BucketReleases, key)
	}
	return nil, nil
}

// prefixes returns the prefixes of the rows to remove. The row of a check follows its records, so that a later command finds the rest.
func (c ForgetDependencies) prefixes() (prefixes [][]byte) {
	if len(c.Checks) == 0 {
		for _, kind := range []string{schema.ReleaseDependency, schema.ReleaseCheckDependency, schema.ReleaseCheck} {
			prefixes = append(prefixes, schema.ReleaseKey(kind, c.Product, c.Version))
		}
	}
	for _, check := range c.Checks {
		for _, kind := range []string{schema.ReleaseCheckDependency, schema.ReleaseCheck} {
			prefixes = append(prefixes, schema.ReleaseKey(kind, c.Product, c.Version, check))
		}
	}
	return prefixes
}

// recordedAfter compares a row of schema.ReleaseDependencyIndex with a log index.
func (s *state) recordedAfter(key []byte, index uint64) bool {
	latest := s.get(schema.BucketReleases, key)
	return latest != nil && binary.BigEndian.Uint64(latest) > index
}
