package raftfsm

import (
	"encoding/binary"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/internal/pins"
	"symkeep/raftfsm/schema"
)

// RecordDependencies adds to the dependencies of a version. Level 15.
type RecordDependencies struct {
	Product      string               `json:"product"`
	Version      string               `json:"version"` // a catalog.VersionKey
	Dependencies []catalog.Dependency `json:"dependencies"`

	// Builds are those of the catalog.ReleaseCheck that the records belong to. Without any, they belong to the whole version. Level 19.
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

// recordCheck writes the row of the check, and returns its ID. Once the version is pinned, repeating a check must not move it behind the tag.
func (c RecordDependencies) recordCheck(s *state) string {
	check := catalog.ReleaseCheck{Builds: c.Builds, Index: s.index}
	key := schema.ReleaseKey(schema.ReleaseCheck, c.Product, c.Version, check.ID())
	release := pins.Version{Product: c.Product, Key: c.Version}.Load(s.tx, s.head.Settings, pins.Current)
	if s.get(schema.BucketReleases, key) == nil || !release.IsPinned() {
		s.put(schema.BucketReleases, key, schema.MustJSON(check))
		s.dependenciesChanged(c.Product, c.Version)
	}
	return check.ID()
}

// dependenciesChanged records the log index of a change to a version's dependencies.
func (s *state) dependenciesChanged(product, version string) {
	index := binary.BigEndian.AppendUint64(nil, s.index)
	s.put(schema.BucketReleases, schema.ReleaseKey(schema.ReleaseDependencyIndex), index)
	s.put(schema.BucketReleases, schema.ReleaseKey(schema.ReleaseDependencyIndex, product, version), index)
	s.emit(Event{Type: DependenciesChanged})
}

// WithdrawDependencies removes recorded dependencies of a version, and ignores those that are not recorded. Level 17.
type WithdrawDependencies struct {
	Product      string               `json:"product"`
	Version      string               `json:"version"` // a catalog.VersionKey
	Dependencies []catalog.Dependency `json:"dependencies"`
}

func (c WithdrawDependencies) apply(s *state) (any, error) {
	if err := checkRelease(c.Product, c.Version); err != nil {
		return nil, err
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

// ForgetDependencies removes up to 10,000 dependencies of a version that no longer exists. It changes nothing if one of them
// was recorded after Seen, because the version was then pushed again. Level 15.
type ForgetDependencies struct {
	Product string `json:"product"`
	Version string `json:"version"` // a catalog.VersionKey
	Seen    uint64 `json:"seen"`    // log index at which the version had no packages

	Checks []string `json:"checks,omitempty"` // if set, only these checks are removed, because their builds no longer exist; level 19
}

func (c ForgetDependencies) apply(s *state) (any, error) {
	const maxRows = 10_000
	indexKey := schema.ReleaseKey(schema.ReleaseDependencyIndex, c.Product, c.Version)
	if s.recordedAfter(indexKey, c.Seen) {
		return nil, nil
	}
	var keys [][]byte
	for _, prefix := range c.prefixes() {
		if len(keys) < maxRows {
			keys = append(keys, schema.PrefixKeys(s.tx.Bucket(schema.BucketReleases), prefix, prefix, maxRows-len(keys))...)
		}
	}
	if len(keys) < maxRows && len(c.Checks) == 0 {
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

// extendsRetention reports whether a command uses dependencies or extended rule filters, which require FeatureReleases.
func extendsRetention(c Command) bool {
	var rules []catalog.RetentionRule
	switch c := c.(type) {
	case RecordDependencies, ForgetDependencies:
		return true
	case DeletePackage:
		return c.Planned != 0
	case CreateCluster:
		rules = c.Settings.Retention
	case PutSettings:
		rules = c.Settings.Retention
	case ChangeSettings:
		set(&rules, c.Retention)
	}
	return slices.ContainsFunc(rules, catalog.RetentionRule.HasExtendedFilters)
}

// usesBuildRecords reports whether a command is about records that belong to a check, which require FeatureRecords.
func usesBuildRecords(c Command) bool {
	hasCheck := func(d catalog.Dependency) bool { return d.Check != "" }
	switch c := c.(type) {
	case RecordDependencies:
		return len(c.Builds) > 0 || slices.ContainsFunc(c.Dependencies, hasCheck)
	case WithdrawDependencies:
		return slices.ContainsFunc(c.Dependencies, hasCheck)
	case ForgetDependencies:
		return len(c.Checks) > 0
	}
	return false
}
