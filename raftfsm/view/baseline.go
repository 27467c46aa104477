package view

import (
	"encoding/binary"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// BaselinesStart returns the log index from which new versions get fixed baselines. It is 0 below feature level 15.
func (views Views) BaselinesStart() (index uint64, err error) {
	err = views.viewReleases(func(b *bolt.Bucket) {
		if v := b.Get(schema.ReleaseKey(schema.ReleaseBaselinesStart)); v != nil {
			index = binary.BigEndian.Uint64(v)
		}
	})
	return index, err
}

// Baselines returns the recorded baselines of a version, or nil. It ignores the scope.
func (views Views) Baselines(product, version string) (baselines *catalog.Baselines, err error) {
	err = views.viewReleases(func(b *bolt.Bucket) {
		if v := b.Get(schema.ReleaseKey(schema.ReleaseBaselines, product, version)); v != nil {
			baselines = new(schema.DecodeBaselines(v))
		}
	})
	return baselines, err
}

// Inventory returns the programs that were recorded before retention deleted a version, if any. It ignores the scope.
func (views Views) Inventory(product, version string) (programs []catalog.InventoryEntry, err error) {
	err = views.viewReleases(func(b *bolt.Bucket) {
		if v := b.Get(schema.ReleaseKey(schema.ReleaseInventory, product, version)); v != nil {
			programs = schema.DecodeInventory(v)
		}
	})
	return programs, err
}
