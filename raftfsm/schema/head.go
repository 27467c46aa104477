package schema

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
)

// Version is the version of the buckets and rows that this build reads and writes.
const Version = 1

// A Head is the small part of the catalog that changes with every batch. Each transaction writes it, and
// views read it from memory.
type Head struct {
	Schema       int                 `json:"schema"`
	AppliedIndex uint64              `json:"applied_index"`
	AppliedTerm  uint64              `json:"applied_term"`
	LastCommand  uint64              `json:"last_command"` // index of the newest hashed entry
	Hash         catalog.Digest      `json:"hash"`         // rolling over all commands
	ClusterID    catalog.ClusterID   `json:"cluster_id,omitempty"`
	CreatedAt    time.Time           `json:"created_at,omitzero"`
	Feature      int                 `json:"feature"`
	Clock        catalog.ClusterTime `json:"clock"`
	Settings     catalog.Settings    `json:"settings"`

	NextMember uint32                `json:"next_member"` // number of the next new member
	States     map[catalog.State]int `json:"states"`      // packages by state
	Pending    int                   `json:"pending"`     // notices
	Histogram  []int                 `json:"histogram"`   // referenced, packed blobs that are not cold, by number of holders

	FrozenUntil catalog.ClusterTime `json:"frozen_until,omitempty"` // no blob is retired before

	CheckedAt catalog.ClusterTime `json:"checked_at,omitempty"` // of the newest CheckContents

	Tokens int `json:"tokens,omitempty"` // number of rows

	Limited bool `json:"limited,omitempty"` // a package has or had a limit; feature level 8

	OwnersSince uint64 `json:"owners_since,omitempty"` // log index of the raise to feature level 14, if Limited was set then

	UsesSince catalog.ClusterTime `json:"uses_since,omitempty"` // MarkPackagesUsed exists since then; feature level 7

	Rounds catalog.RetentionRounds `json:"rounds,omitzero"` // feature level 8

	// PrivateScan is the key of the first file row whose private names are not recorded yet, or nil. Feature level 9.
	PrivateScan []byte `json:"private_scan,omitempty"`

	Bucket catalog.Bucket `json:"bucket,omitzero"` // feature level 11

	PinsSince uint64 `json:"pins_since,omitempty"` // log index of the raise to feature level 17
	ChangedAt uint64 `json:"changed_at,omitempty"` // log index of the last command that may outdate a deletion plan; feature level 17

	DefaultsSince uint64 `json:"defaults_since,omitempty"` // log index of the raise to feature level 20

	ProtectionSince uint64 `json:"protection_since,omitempty"` // log index of the raise to feature level 21
	AliasScan       []byte `json:"alias_scan,omitempty"`       // key of the first finding from before that raise whose alias is not recorded yet

	Members  []Member `json:"-"` // in the order of their numbers; stored in their own bucket
	Departed int      `json:"-"` // members whose holder entries are not swept yet

	Layout catalog.Layout   `json:"-"` // stored in their own row
	Kept   []catalog.Layout `json:"-"` // newest first; their nodes are shared and never changed
	Alarms []catalog.Alarm  `json:"-"` // oldest first; stored in their own row

	Upstreams   []catalog.Upstream  `json:"-"` // stored in their own row; the list is shared and never changed
	PublicNames catalog.PublicNames `json:"-"` // likewise
}

// A Member is a row of the member table. No is a short number that rows of blobs use instead of the node id.
// A number is never used again.
type Member struct {
	catalog.Member
	No uint32 `json:"no"`
}

// Clone returns a copy that a transaction may change.
func (h *Head) Clone() *Head {
	c := *h
	c.States = maps.Clone(h.States)
	c.Histogram = slices.Clone(h.Histogram)
	c.Members = slices.Clone(h.Members)
	c.Alarms = slices.Clone(h.Alarms)
	c.Settings.MailTo = slices.Clone(h.Settings.MailTo)
	c.Settings.NotifyRules = slices.Clone(h.Settings.NotifyRules)
	c.Settings.IgnoredModules = slices.Clone(h.Settings.IgnoredModules)
	c.Settings.Retention, c.Settings.PinTags = slices.Clone(h.Settings.Retention), slices.Clone(h.Settings.PinTags)
	return &c
}

// Member returns the row of id.
func (h *Head) Member(id catalog.NodeID) (Member, bool) {
	i := slices.IndexFunc(h.Members, func(m Member) bool { return m.ID == id })
	if i < 0 {
		return Member{}, false
	}
	return h.Members[i], true
}

// ByNumber returns the member with a number, or false if it has left.
func (h *Head) ByNumber(no uint32) (Member, bool) {
	i, ok := slices.BinarySearchFunc(h.Members, no, func(m Member, no uint32) int { return int(int64(m.No) - int64(no)) })
	if !ok {
		return Member{}, false
	}
	return h.Members[i], true
}

// FrozenFor returns the cluster time until a freeze ends, in milliseconds.
func (h *Head) FrozenFor() int64 { return max(0, int64(h.FrozenUntil-h.Clock)) }

// HistogramWithout returns Histogram without some blobs. It subtracts except from the blobs whose holders may
// all have departed.
func (h *Head) HistogramWithout(except int) []int {
	blobs := slices.Clone(h.Histogram)
	for holders := range blobs[:min(len(blobs), h.Departed+1)] {
		left := min(blobs[holders], except)
		blobs[holders] -= left
		except -= left
	}
	return blobs
}

// WantedLayout returns the layout that follows from the members and the settings.
func (h *Head) WantedLayout() catalog.Layout {
	members := make([]catalog.Member, len(h.Members))
	for i, m := range h.Members {
		members[i] = m.Member
	}
	return catalog.LayoutOf(members, h.Settings.Replicas)
}

// A LayoutsRow has the present layout, and the former layouts that members still move copies away from,
// newest first.
type LayoutsRow struct {
	Present catalog.Layout   `json:"present"`
	Kept    []catalog.Layout `json:"kept,omitempty"`
}

// LoadLists reads the rows of layouts, alarms, upstreams and public names, which may not exist.
func (h *Head) LoadLists(tx *bolt.Tx) error {
	var row LayoutsRow
	for _, r := range []struct {
		key  []byte
		into any
	}{{KeyLayouts, &row}, {KeyAlarms, &h.Alarms}, {KeyUpstreams, &h.Upstreams}, {KeyPublicNames, &h.PublicNames}} {
		if v := tx.Bucket(BucketMeta).Get(r.key); v != nil {
			if err := json.Unmarshal(v, r.into); err != nil {
				return fmt.Errorf("row %s: %w", r.key, err)
			}
		}
	}
	h.Layout, h.Kept = row.Present, row.Kept
	return nil
}

// LiveHolders counts the holders of a blob that are still members.
func (h *Head) LiveHolders(r *BlobRow) int {
	n := 0
	for _, no := range r.Holders {
		if _, ok := h.ByNumber(no); ok {
			n++
		}
	}
	return n
}

// Lacks reports whether no member has a copy of a blob. r is nil if the catalog has no row for it.
func (h *Head) Lacks(r *BlobRow) bool { return r == nil || r.Retired || h.LiveHolders(r) == 0 }

// HolderIDs returns the node ids of the holders that are members, sorted.
func (h *Head) HolderIDs(r *BlobRow) []catalog.NodeID {
	ids := []catalog.NodeID{}
	for _, no := range r.Holders {
		if m, ok := h.ByNumber(no); ok {
			ids = append(ids, m.ID)
		}
	}
	slices.Sort(ids)
	return ids
}

// Blob converts a row to a catalog.Blob.
func (h *Head) Blob(d catalog.Digest, r *BlobRow) catalog.Blob {
	return catalog.Blob{Digest: d, Gen: r.Gen, RawSize: r.RawSize, Packed: r.Packed, Refs: int(r.Refs),
		Holders: h.HolderIDs(r), Retired: r.Retired, IdleAt: r.IdleAt, AddedAt: r.AddedAt, InBucket: h.InBucket(r), Cold: h.IsCold(r)}
}
