package view

import (
	"maps"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// ClusterID returns the id of the cluster. It is empty until CreateCluster is applied.
func (views Views) ClusterID() catalog.ClusterID { return views.head().ClusterID }

// ClusterTime returns the sum of all Tick commands.
func (views Views) ClusterTime() catalog.ClusterTime { return views.head().Clock }

// UsesSince returns the cluster time since which the catalog records which packages debuggers use.
func (views Views) UsesSince() catalog.ClusterTime { return views.head().UsesSince }

// RetentionRounds returns the last and the next round of retention.
func (views Views) RetentionRounds() catalog.RetentionRounds { return views.head().Rounds }

// FeatureLevel returns the feature level in use.
func (views Views) FeatureLevel() int { return views.head().Feature }

// Settings returns the cluster-wide settings.
func (views Views) Settings() catalog.Settings { return views.head().Clone().Settings }

// Bucket returns the record of the bucket. Its URL is empty if the cluster has none.
func (views Views) Bucket() catalog.Bucket { return views.head().Bucket }

// Access returns which requests need a token.
func (views Views) Access() catalog.Access { return views.head().Settings.Access }

// MemberCount returns the number of rows of the member table.
func (views Views) MemberCount() int { return len(views.head().Members) }

// Members returns the member table by name.
func (views Views) Members() []catalog.Member {
	ms := []catalog.Member{}
	for _, m := range views.head().Members {
		ms = append(ms, m.Member)
	}
	slices.SortFunc(ms, func(a, b catalog.Member) int { return strings.Compare(a.Name, b.Name) })
	return ms
}

// Member returns one row of the member table, or an ErrNotFound.
func (views Views) Member(id catalog.NodeID) (catalog.Member, error) {
	m, ok := views.head().Member(id)
	if !ok {
		return catalog.Member{}, errmsg.Errorf(catalog.ErrNotFound, "node %s is not a cluster member", id)
	}
	return m.Member, nil
}

// Counts are totals for status pages.
type Counts struct {
	Packages       map[catalog.State]int
	PendingNotices int
	Tokens         int
	Blobs          int // referenced and packed
}

// Counts returns totals without reading rows.
func (views Views) Counts() Counts {
	h := views.head()
	c := Counts{Packages: maps.Clone(h.States), PendingNotices: h.Pending, Tokens: h.Tokens, Blobs: h.Bucket.ColdBlobs}
	for _, n := range h.Histogram {
		c.Blobs += n
	}
	return c
}

// MinHolders returns the lowest number of holders that a referenced, packed blob has, or false if there is no
// blob. It ignores as many blobs without a holder as except says. The number may be too low, but not too
// high, until Sweep has removed departed members from the lists of holders.
func (views Views) MinHolders(except int) (int, bool) {
	h := views.head()
	i := slices.IndexFunc(h.HistogramWithout(except), func(n int) bool { return n > 0 })
	return max(0, i-h.Departed), i >= 0
}

// UnderReplicated counts the referenced, packed blobs with fewer than want holders. It ignores as many blobs
// without a holder as except says. The count is between least and most, which are equal when Sweep has
// removed departed members from the lists of holders.
func (views Views) UnderReplicated(want, except int) (least, most int) {
	h := views.head()
	for holders, n := range h.HistogramWithout(except) {
		if holders < want {
			least += n
		}
		if holders < want+h.Departed {
			most += n
		}
	}
	return least, most
}

// Layout returns the present layout. It has version 0 until the cluster has a member.
func (views Views) Layout() catalog.Layout { return cloneLayout(views.head().Layout) }

// KeptLayouts returns the former layouts, newest first. Members have not yet moved all copies to the present
// layout, so a copy may still be where a former layout placed it.
func (views Views) KeptLayouts() []catalog.Layout {
	kept := []catalog.Layout{}
	for _, l := range views.head().Kept {
		kept = append(kept, cloneLayout(l))
	}
	return kept
}

func cloneLayout(l catalog.Layout) catalog.Layout {
	l.Nodes = append([]catalog.LayoutNode{}, l.Nodes...)
	return l
}

// Alarms returns the alarms, oldest first.
func (views Views) Alarms() []catalog.Alarm {
	return append([]catalog.Alarm{}, views.head().Alarms...)
}

// FrozenFor returns the cluster time until a freeze of retirement ends, in milliseconds, or 0 if there is
// none.
func (views Views) FrozenFor() int64 { return views.head().FrozenFor() }
