package statistics

import (
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
	"symkeep/raftfsm/view"
)

const (
	maxCatalogFiles = 10_000_000 // see docs/limits.md
	growthDays      = 28
	maxForecastDays = 3650
	day             = 24 * time.Hour
)

// A fileCount counts the files in the catalog, and how their number has changed.
type fileCount struct {
	at     time.Time
	clock  catalog.ClusterTime
	files  int64
	oldest time.Duration     // age of the first push
	growth [growthDays]int64 // by days before at
}

// add counts a package. An import adds files, but no growth, because it does not repeat.
func (n *fileCount) add(u view.Usage) {
	if u.IsStored() {
		n.files += u.Files
	}
	if u.Labels.Date != "" || u.Labels.From != "" {
		return
	}
	age := n.at.Sub(u.OpenedAt)
	n.oldest = max(n.oldest, age)
	n.change(age, u.Files)
	if !u.IsStored() {
		removed := u.Terminal
		if u.State == catalog.StateFailed {
			removed += schema.KeepFailed
		}
		n.change(time.Duration(n.clock-removed)*time.Millisecond, -u.Files)
	}
}

func (n *fileCount) change(age time.Duration, files int64) {
	if i := max(0, age/day); i < growthDays {
		n.growth[i] += files
	}
}

// forecast assumes that no package has changed since the count.
func (n *fileCount) forecast(now time.Time) *api.CatalogUse {
	idle := max(0, now.Sub(n.at))
	use := &api.CatalogUse{Files: n.files, Limit: maxCatalogFiles, Days: min(growthDays, int((n.oldest+idle)/day)+1)}
	for _, files := range n.growth[:max(0, growthDays-idle/day)] {
		use.PerDay += files
	}
	use.PerDay /= int64(use.Days)
	if left := use.Limit - use.Files; left > 0 && use.PerDay > 0 && left/use.PerDay <= maxForecastDays {
		use.FullAt = now.AddDate(0, 0, int(left/use.PerDay))
	}
	return use
}
