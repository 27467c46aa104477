package missing

import (
	"cmp"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/serve/misses"
	"symkeep/internal/symid"
)

// A selection has the conditions of a query, and the counts of the symbols that match them.
type selection struct {
	query       api.MissingQuery
	settings    catalog.Settings // with the ignored names
	first, last misses.Day
	days        []int // counts from first to last
}

func newSelection(q api.MissingQuery, settings catalog.Settings, now time.Time) *selection {
	s := &selection{query: q, settings: settings, last: misses.DayOf(now)}
	s.first = s.last - misses.Days + 1
	if !q.Since.IsZero() {
		s.first = max(s.first, misses.DayOf(q.Since))
	}
	if !q.Until.IsZero() {
		s.last = min(s.last, misses.DayOf(q.Until))
	}
	s.days = make([]int, max(0, s.last-s.first+1))
	return s
}

// includes reports whether the query matches a symbol. Its name filter accepts whatever can be ignored, and parts of names.
func (s *selection) includes(m api.MissingSymbol) bool {
	if !s.query.Ignored && catalog.IgnoresSymbol(s.settings.IgnoredModules, m.Module, m.ID) {
		return false
	}
	if catalog.IgnoresSymbol([]string{s.query.Name}, m.Module, m.ID) {
		return true
	}
	pattern, name := strings.ToLower(s.query.Name), strings.ToLower(cmp.Or(m.Module, m.ID))
	return strings.Contains(name, pattern)
}

// count returns the requests on the days of the query.
func (s *selection) count(m misses.Miss) (n int) {
	for i, c := range m.Counts {
		if d := m.Day(i); d >= s.first && d <= s.last {
			n += int(c)
		}
	}
	return n
}

// add adds the requests to the sum of each day.
func (s *selection) add(m misses.Miss) {
	for i, c := range m.Counts {
		if d := m.Day(i); d >= s.first && d <= s.last {
			s.days[d-s.first] += int(c)
		}
	}
}

// perDay returns the sums from the first day to the last one.
func (s *selection) perDay() []api.MissesOfDay {
	out := make([]api.MissesOfDay, len(s.days))
	for i, n := range s.days {
		out[i] = api.MissesOfDay{Day: (s.first + misses.Day(i)).String(), Count: n}
	}
	return out
}

// newSymbol describes the key that has a path.
func newSymbol(m misses.Miss, path string) api.MissingSymbol {
	return api.MissingSymbol{Module: m.Key.Name, Role: roleOf(m.Key), ID: strings.Split(path, "/")[1], Key: path, First: m.First, Last: m.Last,
		Refusal: m.Refusal}
}

func roleOf(k symid.Key) api.KeyRole {
	switch k.Artifact {
	case symid.SymText:
		return api.KeySym
	case symid.Debuginfo:
		return api.KeyDebug
	}
	return api.KeyImage
}
