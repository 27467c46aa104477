package view

import (
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// Upstreams returns the upstreams in the order in which they were added. Nodes call it for every miss, so it returns no
// copy, and the caller must not change the list.
func (views Views) Upstreams() []catalog.Upstream { return views.head().Upstreams }

// PublicNames returns the names that upstreams may receive although they were pushed. The caller must not change the list.
func (views Views) PublicNames() catalog.PublicNames { return views.head().PublicNames }

// PrivateNamesKnown reports whether the catalog has the private names of all files. After the feature level of a large
// catalog was raised, the leader needs some time to collect them.
func (views Views) PrivateNamesKnown() bool { return views.head().PrivateScan == nil }

// IsPrivate reports whether the cluster has ever had debug information for the stem of a file name that is not one of the
// PublicNames. It also returns true if the catalog cannot tell, because a name that was sent cannot be taken back.
func (views Views) IsPrivate(name string) bool {
	if !views.PrivateNamesKnown() {
		return true
	}
	names := views.undeclaredStems(name)
	private := true
	err := views.read(func(tx *bolt.Tx) error {
		if b := tx.Bucket(schema.BucketPrivate); b != nil {
			private = slices.ContainsFunc(names, func(n string) bool { return b.Get(schema.PrivateKey(n)) != nil })
		}
		return nil
	})
	return private || err != nil
}

// undeclaredStems returns the requestedStems that may make a name private, because no operator has declared them public.
func (views Views) undeclaredStems(name string) []string {
	public := views.PublicNames()
	if public.Contains(name) {
		return nil
	}
	return slices.DeleteFunc(requestedStems(name), public.Contains)
}

// requestedStems returns the stems of the files that a debugger may mean by a name.
func requestedStems(name string) []string {
	stems := catalog.Stems(name)
	if lower := symid.Lower(name); lower != symid.Fold(name) {
		stems = append(stems, catalog.Stems(lower)...)
	}
	return stems
}
