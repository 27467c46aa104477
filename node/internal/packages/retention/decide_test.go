package retention

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"symkeep/internal/catalog"
)

const day = catalog.ClusterTime(24 * 3600 * 1000)

func rules(t testing.TB, texts ...string) (out []catalog.RetentionRule) {
	t.Helper()
	for _, text := range texts {
		r, err := catalog.ParseRetentionRules(text)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, r...)
	}
	return out
}

// decisions applies settings to good packages, of which the first was pushed last. A package without a version is a build of its own.
func decisions(e evaluator, packages ...catalog.Package) (out []decision) {
	for i, p := range packages {
		p.ID, p.State = catalog.NewPackageID(time.Date(2026, 1, 1, 0, 0, -i, 0, time.UTC)), catalog.StateGood
		p.Version = cmp.Or(p.Version, string(p.ID))
		e.add(p, nil)
	}
	e.decideAll()
	for _, entry := range e.entries {
		out = append(out, entry.decision)
	}
	return out
}

// TestLastCountsBuilds expects that last=2 keeps all packages of the two builds with the latest dates.
func TestLastCountsBuilds(t *testing.T) {
	pkg := func(version string, labels ...string) catalog.Package {
		p := catalog.Package{Product: "app", Version: version, Labels: map[string]string{}}
		for pair := range slices.Chunk(labels, 2) {
			p.Labels[pair[0]] = pair[1]
		}
		return p
	}
	imported := func(version, date, id string) catalog.Package {
		return pkg(version, catalog.LabelTransactionDate, date, catalog.LabelTransaction, id)
	}
	deb := func(version string) catalog.Package {
		return pkg(version, catalog.LabelTransactionDate, "2024-05-06 07:08:09", catalog.LabelFolder, "/pool")
	}
	for name, tt := range map[string]struct {
		packages []catalog.Package
		deleted  []int
	}{
		"platforms": {[]catalog.Package{pkg("3", "os", "a"), pkg("2", "os", "a"), pkg("3", "os", "b"), pkg("1", "os", "a"), pkg("2", "os", "b")}, []int{3}},
		"commits":   {[]catalog.Package{pkg("1", "commit", "c"), pkg("1", "commit", "b"), pkg("1", "commit", "a"), pkg("1", "commit", "c")}, []int{2}},
		"branches":  {[]catalog.Package{pkg("3"), pkg("2"), pkg("1", "branch", "dev"), pkg("1")}, []int{3}},
		"import after a push": {[]catalog.Package{
			imported("2011", "2011-05-17 08:30:00", "1"), imported("2012", "2012-05-17 08:30:00", "2"), pkg("2026")}, []int{0}},
		"transactions of one second": {[]catalog.Package{
			imported("a", "2011-05-17 08:30:00", "1"), imported("c", "2011-05-17 08:30:00", "3"), imported("b", "2011-05-17 08:30:00", "2")}, []int{0}},
		"debs of one changelog entry": {[]catalog.Package{deb("1.2~nightly8"), deb("1.2~nightly10"), deb("1.2~nightly9")}, []int{0}},
		"import without a date":       {[]catalog.Package{pkg("import", "imported-from", "/mnt"), pkg("3"), pkg("2"), pkg("1"), pkg("old", "imported-from", "/mnt")}, []int{3}},
		"date in the future":          {[]catalog.Package{pkg("3"), pkg("2"), imported("1", "2099-05-17 08:30:00", "1")}, []int{2}},
	} {
		for i, d := range decisions(evaluator{settings: catalog.Settings{Retention: rules(t, "imported=yes label=symstore-date=2024* last=2", "last=2")}}, tt.packages...) {
			if d.delete != slices.Contains(tt.deleted, i) {
				t.Errorf("%s: package %d: %+v, want to delete %v", name, i, d, tt.deleted)
			}
		}
	}
}

func TestDecide(t *testing.T) {
	now := 1000 * day
	pkg := func(branch string, age, idle catalog.ClusterTime, more ...func(*catalog.Package)) catalog.Package {
		p := catalog.Package{Product: "app", Labels: map[string]string{"branch": branch}, Terminal: now - age*day}
		if idle >= 0 {
			p.Used = now - idle*day
		}
		for _, f := range more {
			f(&p)
		}
		return p
	}
	tag := func(tag string) func(*catalog.Package) { return func(p *catalog.Package) { p.Labels["tag"] = tag } }
	tool := func(p *catalog.Package) { p.Product, p.Labels = "tool", nil }
	settings := catalog.Settings{Retention: rules(t, "branch=release/* forever", "branch=main last=2 days=30 used=60", "product=app days=10", "product=tool used=20")}
	var newer []catalog.Package
	for i, tt := range []struct {
		p      catalog.Package
		delete bool
		rule   int
	}{
		{pkg("main", 100, -1), false, 1}, // the newest
		{pkg("main", 101, -1), false, 1},
		{pkg("main", 102, -1), true, 1},
		{pkg("main", 29, -1), false, 1},
		{pkg("main", 102, 59), false, 1},
		{pkg("main", 102, 62), true, 1},
		{pkg("main", 500, -1, tag("nightly")), true, 1},
		{pkg("release/7", 900, -1), false, 0},
		{pkg("feature", 11, 0), true, 2},
		{pkg("feature", 9, -1), false, 2},
		{pkg("feature", 900, -1, func(p *catalog.Package) { p.Product = "lib" }), false, -1},
		{pkg("main", 19, -1, tool), false, 3}, // is kept because it may still be used
		{pkg("main", 20, -1, tool), true, 3},
	} {
		newer = append(newer, tt.p)
		if d := decisions(evaluator{settings: settings, now: now}, newer...)[i]; d.delete != tt.delete || d.rule != tt.rule || d.why == "" {
			t.Errorf("package %d: %+v, want delete %t by rule %d", i, d, tt.delete, tt.rule)
		}
	}
}

// TestDecideBeforeUsesAreKnown expects that no package is deleted as unused if the cluster has only begun to record uses.
func TestDecideBeforeUsesAreKnown(t *testing.T) {
	old := catalog.Package{Product: "app", Terminal: day}
	for since, want := range map[catalog.ClusterTime]bool{971 * day: false, 970 * day: true} {
		if d := decisions(evaluator{settings: catalog.Settings{Retention: rules(t, "used=30")}, now: 1000 * day, usesSince: since}, old)[0]; d.delete != want {
			t.Errorf("uses known since day %d: %+v, want delete %t", since/day, d, want)
		}
	}
}

// TestDecideKeepsPromises expects for any rules that the newest packages of each line are kept, and all packages that are
// young or used as the rules say. A deleted package is never kept again at a later time.
func TestDecideKeepsPromises(t *testing.T) {
	if err := flag.Set("rapid.seed", "1"); err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, func(t *rapid.T) {
		rule := catalog.RetentionRule{
			Branch: rapid.SampledFrom([]string{"", "main", "m*"}).Draw(t, "branch"),
			Last:   rapid.IntRange(0, 5).Draw(t, "last"), Days: rapid.IntRange(0, 50).Draw(t, "days"), Used: rapid.IntRange(0, 50).Draw(t, "used"),
		}
		if rule.Last+rule.Days+rule.Used == 0 {
			rule.Days = 1
		}
		now := 100 * day
		packages := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) catalog.Package {
			return catalog.Package{
				Product: rapid.SampledFrom([]string{"a", "b"}).Draw(t, "product"), Labels: map[string]string{"branch": rapid.SampledFrom([]string{"main", "dev"}).Draw(t, "of")},
				Terminal: rapid.Custom(func(t *rapid.T) catalog.ClusterTime {
					return catalog.ClusterTime(rapid.Int64Range(1, int64(now)).Draw(t, "at"))
				}).Draw(t, "verdict"),
				Used: catalog.ClusterTime(rapid.Int64Range(0, int64(now)).Draw(t, "used at")),
			}
		}), 0, 40).Draw(t, "packages")
		slices.SortFunc(packages, func(a, b catalog.Package) int { return int(b.Terminal - a.Terminal) })

		settings := catalog.Settings{Retention: []catalog.RetentionRule{rule}}
		today, later := decisions(evaluator{settings: settings, now: now}, packages...), decisions(evaluator{settings: settings, now: now + 10*day}, packages...)
		seen := map[string]int{}
		for i, p := range packages {
			of := p.Product + "/" + p.Labels["branch"]
			d := today[i]
			number := seen[of]
			seen[of]++
			promised := !rule.Applies(p.Product, p.Labels["branch"]) || number < rule.Last ||
				now-p.Terminal < catalog.ClusterTime(rule.Days)*day || p.Used > 0 && rule.Used > 0 && now-p.Used < catalog.ClusterTime(rule.Used)*day
			if promised && d.delete {
				t.Fatalf("package %d of %d is deleted by %q: %s", i, len(packages), rule, d.why)
			}
			if d.delete && !later[i].delete {
				t.Fatalf("package %d is kept again ten days later", i)
			}
		}
	})
}

func TestAges(t *testing.T) {
	j := evaluator{now: 5}
	if got := j.since(10); got != 0 {
		t.Errorf("age of a package from the future = %s, want 0", got)
	}
	if got := fmt.Sprint(days(2) == 48*time.Hour, wholeDays(49*time.Hour)); got != "true 2" {
		t.Errorf("days = %s", got)
	}
}
