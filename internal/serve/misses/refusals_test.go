package misses_test

import (
	"log/slog"
	"maps"
	"path/filepath"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/serve/misses"
)

// someRefusals returns a Counter in which one module was refused to two clients for its sources, and to one for its debug file.
func someRefusals(t testing.TB) *misses.Counter {
	c := misses.New()
	for _, r := range []struct {
		leaf   string
		why    api.Refusal
		client int
	}{
		{"source/a.c", api.RefusedSource, 1}, {"source/b.c", api.RefusedSource, 1}, {"source/a.c", api.RefusedSource, 2},
		{"section/.gdb_index", api.RefusedEmbedded, 1}, {"debuginfo", api.RefusedEmbedded, 1},
	} {
		s := c.Refused(lookup(t, "buildid/"+elf+"/"+r.leaf), r.why)
		c.Add(&s, client(r.client), start)
	}
	return c
}

func wantRefusals(t *testing.T, when string, all []misses.Miss, want map[api.Refusal]uint16) {
	t.Helper()
	got := map[api.Refusal]uint16{}
	for _, m := range all {
		if m.Key.Paths()[0] == "buildid/"+elf+"/debuginfo" {
			got[m.Refusal] = m.Counts[0]
		}
	}
	if len(all) != len(want) || !maps.Equal(got, want) {
		t.Errorf("%s: counts = %v, want %v", when, all, want)
	}
}

func TestRefusalsAreCountedByReason(t *testing.T) {
	c, path := someRefusals(t), filepath.Join(t.TempDir(), misses.RefusalsFile)
	if err := c.Save(path, start); err != nil {
		t.Fatal(err)
	}
	restarted := misses.Open(path, slog.New(slog.DiscardHandler)).All(start)
	wantRefusals(t, "after a restart", restarted, map[api.Refusal]uint16{api.RefusedSource: 2, api.RefusedEmbedded: 1})

	notFound := misses.New()
	add(notFound, lookup(t, "buildid/"+elf+"/debuginfo"), client(1), start)
	merged := misses.Merge(c.All(start), restarted, notFound.All(start))
	wantRefusals(t, "merged", merged, map[api.Refusal]uint16{api.RefusedSource: 4, api.RefusedEmbedded: 2, "": 1})
}

func TestRetract(t *testing.T) {
	c, l := someRefusals(t), lookup(t, "buildid/"+elf+"/debuginfo")
	source, embedded := c.Refused(l, api.RefusedSource), c.Refused(l, api.RefusedEmbedded)
	c.Retract(&source, client(3), start)
	c.Retract(&source, client(1), start.Add(time.Hour))
	wantRefusals(t, "another client or hour", c.All(start), map[api.Refusal]uint16{api.RefusedSource: 2, api.RefusedEmbedded: 1})
	for range 2 {
		c.Retract(&source, client(1), start)
		c.Retract(&embedded, client(1), start)
	}
	wantRefusals(t, "the same client", c.All(start), map[api.Refusal]uint16{api.RefusedSource: 1})
}
