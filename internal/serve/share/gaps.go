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
	maxGaps   = 1000 // files that are remembered
	namedGaps = 3    // files that a report names
)

// gaps are the reasons why a tree differs from the catalog. Files that a bounded tree leaves out for its size do not count.
type gaps struct {
	files    map[symid.IndexKey]gap
	overflow bool  // more files are missing
	failure  error // the first other error since the last full pass began
}

// A gap is a served file that the tree lacks.
type gap struct {
	key    symid.Key
	reason string
}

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

// reportGaps calls Deps.Incomplete. It forgets purged files first, because the catalog no longer lists their keys.
func (s *Share) reportGaps(ctx context.Context) {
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

func (g *gaps) text(dir string) string {
	if len(g.files) == 0 {
		if g.failure == nil {
			return ""
		}
		return fmt.Sprintf("the share %s is out of date: %v", dir, g.failure)
	}
	var named []string
	for _, x := range slices.Sorted(maps.Keys(g.files))[:min(len(g.files), namedGaps)] {
		f := g.files[x]
		named = append(named, fmt.Sprintf("%s/%s (%s)", f.key.Name, f.key.StoreID(), f.reason))
	}
	text := fmt.Sprintf("the share %s is missing %s", dir, strings.Join(named, ", "))
	if more := len(g.files) - len(named); g.overflow {
		text += fmt.Sprintf(", and over %d more", more)
	} else if more > 0 {
		text += fmt.Sprintf(", and %d more", more)
	}
	return text
}
