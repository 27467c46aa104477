package share

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"symkeep/internal/errmsg"
)

const (
	maxGaps   = 10_000 // that are tracked; a pass finds any more again
	namedGaps = 3      // that the alarm lists
	maxReason = 100    // bytes, for all of these but the first

	// Limits for the retries of one check, so that a lasting fault causes little load.
	retriesPerCheck   = 200
	downloadsPerCheck = 4
)

// gaps records why a share differs from HTTP. Files that are omitted because of the size limit are not included.
type gaps struct {
	files     map[request]*gap // by request.lower
	named     []request        // the keys of those that the alarm lists; they stay the same as long as possible
	idle      int              // those of files that have no task
	overflow  int              // further files, since the last pass began
	recovered bool             // a download that had failed has succeeded since the last check

	failure  error  // the first error that is not about a single file; the next pass replaces or clears it
	twoTiers string // the name of index2.txt, if there is one
}

// A gap is a request whose last attempt has failed.
type gap struct {
	request
	err      error
	download bool // a retry needs a download
	retrying bool // it has a task
	triedAt  time.Time
	rest     time.Duration // before the next attempt, in addition to Config.Retry
}

func newGaps() gaps { return gaps{files: map[request]*gap{}} }

func (g *gaps) add(r request, failed gap) {
	if len(g.files) == maxGaps && g.files[r.lower()] == nil {
		g.overflow++
		return
	}
	g.clear(r)
	failed.request, failed.err = r, withoutPath(failed.err)
	g.files[r.lower()] = &failed
	g.idle++
}

func (g *gaps) clear(r request) {
	g.noteTask(r)
	delete(g.files, r.lower())
}

// noteTask is called when a request gets a task, so that the backlog counts it only once.
func (g *gaps) noteTask(r request) {
	if old := g.files[r.lower()]; old != nil && !old.retrying {
		old.retrying = true
		g.idle--
	}
}

// hasRoomForOverflow reports whether a pass could track the gaps that did not fit.
func (g *gaps) hasRoomForOverflow() bool { return g.overflow > 0 && len(g.files) <= maxGaps/2 }

// noteOutcome records why a request has no task. err may be nil.
func (s *session) noteOutcome(r request, err error) {
	if err == nil || errors.Is(err, errNoRoom) {
		s.gaps.clear(r)
		return
	}
	s.gaps.add(r, gap{err: err, triedAt: s.deps.Now()})
}

// retryGaps reconciles the gaps that have waited longest.
func (s *session) retryGaps() {
	now, recovered := s.deps.Now(), s.gaps.recovered
	s.gaps.recovered = false
	retries, downloads := 0, 0
	for _, g := range slices.SortedFunc(maps.Values(s.gaps.files), func(a, b *gap) int { return a.triedAt.Compare(b.triedAt) }) {
		due := now.Sub(g.triedAt) >= s.cfg.Retry+g.rest
		withinLimits := retries < retriesPerCheck && (!g.download || downloads < downloadsPerCheck)
		if s.queue.has(g.request) || !(due && withinLimits || recovered && g.download) {
			continue
		}
		retries++
		if g.download {
			downloads++
		}
		s.reconcile(g.request)
	}
}

// text continues the sentence "the share DIR ..." with what is wrong. It is empty if nothing is.
func (g *gaps) text() string {
	var problems []string
	if g.twoTiers != "" {
		problems = append(problems, fmt.Sprintf("contains %s, which makes debuggers look for files in the wrong folders: remove it", g.twoTiers))
	}
	if g.failure != nil {
		problems = append(problems, fmt.Sprintf("is out of date: %v", withoutPath(g.failure)))
	}
	if len(g.files) > 0 {
		problems = append(problems, g.listFiles())
	} else if g.overflow > 0 {
		problems = append(problems, "is missing files that it will try again soon")
	}
	return strings.Join(problems, ", and ")
}

func (g *gaps) listFiles() string {
	g.named = slices.DeleteFunc(g.named, func(r request) bool { return g.files[r] == nil })
	for r := range g.files {
		if len(g.named) == min(namedGaps, len(g.files)) {
			break
		}
		if !slices.Contains(g.named, r) {
			g.named = append(g.named, r)
		}
	}
	verb := "is missing "
	var entries []string
	for _, r := range g.named {
		f := g.files[r]
		reason := errmsg.Line(f.err)
		if len(entries) > 0 && len(reason) > maxReason { // an alarm has limited room, and covers two shares
			reason = strings.ToValidUTF8(reason[:maxReason], "") + "..."
		}
		entries = append(entries, fmt.Sprintf("%s (%s)", f.dir(), reason))
		if errors.Is(f.err, errOutdated) {
			verb = "is out of date for "
		}
	}
	text := verb + strings.Join(entries, ", ")
	if more := len(g.files) - len(entries) + g.overflow; more > 0 {
		text += fmt.Sprintf(", and %d more", more)
	}
	return text
}
