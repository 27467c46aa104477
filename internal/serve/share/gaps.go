package share

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"symkeep/internal/symid"
)

const (
	maxGaps   = 1000 // missing files that are tracked
	namedGaps = 3    // missing files that the alarm text lists
)

// gaps records why a file share is incomplete. Files omitted because of the share's size limit are not included.
type gaps struct {
	files    map[symid.IndexKey]gap
	overflow bool  // more files are missing
	failure  error // the first other error since the last full pass began
}

// A gap is a file that the cluster serves but that is missing from the share.
type gap struct {
	key    symid.Key
	reason string
}

// add records a missing file, or sets overflow if the list is full.
func (g *gaps) add(k symid.Key, reason string) {
	if len(g.files) == maxGaps {
		g.overflow = true
		return
	}
	if g.files == nil {
		g.files = map[symid.IndexKey]gap{}
	}
	g.files[k.Index()] = gap{k, reason}
}

// updateAndReportGaps drops purged files from the list of missing files, and reports the rest through Deps.Incomplete. If the list had
// overflowed and is now empty, it schedules a full resync instead, to find the files that were not recorded.
func (s *Share) updateAndReportGaps(ctx context.Context) {
	maps.DeleteFunc(s.gaps.files, func(_ symid.IndexKey, g gap) bool {
		cs, err := s.deps.Catalog.Candidates(ctx, g.key)
		return err == nil && len(cs) == 0
	})
	if s.gaps.overflow && len(s.gaps.files) == 0 {
		s.Resync()
	} else if s.deps.Incomplete != nil && ctx.Err() == nil {
		s.deps.Incomplete(s.gaps.text(s.cfg.Dir))
	}
}

// text returns the alarm text for the share in dir: the first few missing files, or else the recorded failure. It is empty if the share
// is complete.
func (g *gaps) text(dir string) string {
	if len(g.files) == 0 {
		if g.failure == nil {
			return ""
		}
		return fmt.Sprintf("the share %s is out of date: %v", dir, g.failure)
	}
	var named []string
	keys := slices.Sorted(maps.Keys(g.files))
	for _, key := range keys[:min(len(keys), namedGaps)] {
		f := g.files[key]
		named = append(named, fmt.Sprintf("%s/%s (%s)", f.key.Name, f.key.StoreID(), f.reason))
	}
	text := fmt.Sprintf("the share %s is missing %s", dir, strings.Join(named, ", "))
	more := len(g.files) - len(named)
	if g.overflow {
		text += fmt.Sprintf(", and over %d more", more)
	} else if more > 0 {
		text += fmt.Sprintf(", and %d more", more)
	}
	return text
}
