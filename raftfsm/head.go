package raftfsm

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/raftfsm/schema"
)

// ErrVersion is wrapped by errors about a catalog or a backup that another version wrote, and
// that is not damaged for all this build can tell.
var ErrVersion = errors.New("not supported by this version")

// prepare loads the head, or begins a catalog. Release 08e4caf began it at level 1, without the
// index of names, and raised the level before there was a member.
func prepare(db *bolt.DB) (*schema.Head, error) {
	var h *schema.Head
	err := db.Update(func(tx *bolt.Tx) error {
		if tx.Bucket(schema.BucketMeta) == nil {
			h = &schema.Head{Schema: schema.Version, Clock: 1, Settings: catalog.DefaultSettings(), NextMember: 1, States: map[catalog.State]int{}}
		} else {
			var err error
			if h, err = loadHead(tx); err != nil || h.Feature >= MinFeature {
				return err
			}
		}
		for _, name := range buckets {
			if _, err := tx.CreateBucketIfNotExists(name); err != nil {
				return err
			}
		}
		h.Feature = MinFeature
		return saveHead(tx, h)
	})
	return h, err
}

func loadHead(tx *bolt.Tx) (*schema.Head, error) {
	meta := tx.Bucket(schema.BucketMeta)
	if meta == nil {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "the file is not a catalog: table %s is missing", schema.BucketMeta)
	}
	h := &schema.Head{}
	if err := json.Unmarshal(meta.Get(schema.KeyHead), h); err != nil {
		return nil, fmt.Errorf("head row: %w", err)
	}
	if h.Schema != schema.Version {
		return nil, errmsg.New(ErrVersion, remedy.Say("run the version that wrote it"),
			"the catalog has schema %d, but this build reads schema %d", h.Schema, schema.Version)
	}
	begun := h.NextMember > 1
	switch {
	case h.Feature > MaxFeature:
		return nil, errmsg.New(ErrVersion, remedy.Say("run the version that wrote it, or a newer one"),
			"the catalog is at feature level %d, but this build only supports levels up to %d", h.Feature, MaxFeature)
	case h.Feature < MinFeature && begun:
		return nil, errmsg.New(ErrVersion, remedy.Say("run the version that wrote the catalog, and raise the level there first"),
			"feature level %d is too old: this build needs at least level %d", h.Feature, MinFeature)
	}
	if name := missingBucket(tx, h.Feature); name != nil && begun {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "table %s is missing", name)
	}
	err := tx.Bucket(schema.BucketMembers).ForEach(func(_, v []byte) error {
		var m schema.Member
		if err := json.Unmarshal(v, &m); err != nil {
			return fmt.Errorf("member row: %w", err)
		}
		h.Members = append(h.Members, m)
		return nil
	})
	slices.SortFunc(h.Members, func(a, b schema.Member) int { return int(int64(a.No) - int64(b.No)) })
	h.Departed = tx.Bucket(schema.BucketDeparted).Stats().KeyN
	if h.States == nil {
		h.States = map[catalog.State]int{}
	}
	return h, errors.Join(err, h.LoadLists(tx))
}

// readHead is loadHead in a transaction of its own.
func readHead(db *bolt.DB) (h *schema.Head, err error) {
	err = db.View(func(tx *bolt.Tx) error {
		h, err = loadHead(tx)
		return err
	})
	return h, err
}

func saveHead(tx *bolt.Tx, h *schema.Head) error {
	b, err := json.Marshal(h)
	if err != nil {
		return err
	}
	return tx.Bucket(schema.BucketMeta).Put(schema.KeyHead, b)
}
