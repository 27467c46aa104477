package misses_test

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"time"

	"symkeep/internal/serve/misses"
	"symkeep/internal/symid"
)

var (
	start = time.Date(2026, 3, 1, 9, 0, 0, 0, time.UTC)
	guid  = "3249D99D0C4049318610F4E4FB0B6936"
	elf   = "0123456789abcdef0123456789abcdef01234567"
)

func lookup(t testing.TB, path string) symid.Lookup {
	t.Helper()
	l, err := symid.ParseLookup(path)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// client returns the address of a client.
func client(n int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)})
}

// counts returns the sum of the counts of each key, by its path.
func counts(all []misses.Miss) map[string]int {
	sums := map[string]int{}
	for _, m := range all {
		for _, n := range m.Counts {
			sums[m.Key.Paths()[0]] += int(n)
		}
	}
	return sums
}

// TestSpellings checks that all requests of a debugger for one file in an hour count once.
func TestSpellings(t *testing.T) {
	for want, paths := range map[string][]string{
		"App.pdb/" + guid + "a/App.pdb":                               {"App.pdb/" + guid + "A/App.pdb", "symbols/app.pdb/" + strings.ToLower(guid) + "a/app.pdb", "App.pdb/" + guid + "A/App.pd_", "Ap/App.pdb/" + guid + "a/App.pdb"},
		"app.exe/5AB380779000/app.exe":                                {"app.exe/5AB380779000/app.exe", "app.exe/5ab380779000/app.ex_"},
		"app.pdb/" + guid + "A/app.sym":                               {"app.pdb/" + guid + "A/app.sym", "app.pdb/" + guid + "A/app.sy_"},
		"app.dll/5AB380779000/app.sym":                                {"app.dll/5AB380779000/app.sym"},
		"buildid/" + elf + "/debuginfo":                               {"buildid/" + elf + "/debuginfo", "_.debug/elf-buildid-sym-" + elf + "/_.debug"},
		"buildid/0123456789abcdef0123456789abcdef/executable":         {"buildid/0123456789abcdef0123456789abcdef/executable", "lib.so/elf-buildid-0123456789abcdef0123456789abcdef00000000/lib.so"},
		"_.dwarf/mach-uuid-sym-" + strings.ToLower(guid) + "/_.dwarf": {"_.dwarf/mach-uuid-sym-" + guid + "/_.dwarf"},
		"app.wasm/" + elf + "/app.wasm":                               {"app.wasm/" + elf + "/app.wasm"},
		"":                                                            {"buildid/" + elf + "/section/.debug_line", "buildid/" + elf + "/source/a.c"},
	} {
		c := misses.New()
		for i, path := range append(paths, paths...) {
			add(c, lookup(t, path), client(1), start.Add(time.Duration(i)*time.Second))
		}
		got := counts(c.All(start))
		if want == "" && len(got) == 0 {
			continue
		}
		if len(got) != 1 || got[want] != 1 {
			t.Errorf("counts of %v = %v, want 1 of %s", paths, got, want)
		}
	}
}

// add counts a request.
func add(c *misses.Counter, l symid.Lookup, client netip.Addr, at time.Time) {
	s := c.Symbol(l)
	c.Add(&s, client, at)
}

// TestCounts checks that other clients and other hours count, and that counts are deleted after a month.
func TestCounts(t *testing.T) {
	c := misses.New()
	l := lookup(t, "app.pdb/"+guid+"1/app.pdb")
	for hour := range 3 {
		for range 2 {
			for n := range 4 {
				add(c, l, client(n), start.Add(time.Duration(hour)*time.Hour))
			}
		}
	}
	add(c, l, client(1), start.AddDate(0, 0, 2))
	all := c.All(start.AddDate(0, 0, 2))
	if len(all) != 1 || fmt.Sprint(all[0].Counts) != "[1 0 12]" || !all[0].First.Equal(start) || !all[0].Last.Equal(start.AddDate(0, 0, 2)) {
		t.Errorf("counts = %+v, want 1 today and 12 two days ago", all)
	}
	if got := all[0].Day(2); got != misses.DayOf(start) {
		t.Errorf("day of the first count = %d, want %d", got, misses.DayOf(start))
	}
	if all = c.All(start.AddDate(0, 0, misses.Days)); len(all) != 1 || fmt.Sprint(all[0].Counts) != "[1]" {
		t.Errorf("a month after the first day: counts = %+v, want 1", all)
	}
	if all = c.All(start.AddDate(0, 0, misses.Days+2)); len(all) != 0 {
		t.Errorf("a month after the last request: %+v, want nothing", all)
	}
	add(c, l, client(1), start)
	c.Remove([]symid.Key{l.Keys[0]})
	if all = c.All(start); len(all) != 0 {
		t.Errorf("after Remove: %+v, want nothing", all)
	}
	add(nil, l, client(1), start)
}

// TestScan compares the counts with exact ones, while other clients request many random names.
func TestScan(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	c, exact := misses.New(), map[string]int{}
	ask := func(name string, client netip.Addr, at time.Time) {
		path := name + "/" + guid + "1/" + name
		add(c, lookup(t, path), client, at)
		exact[path]++
	}
	at := start
	for i := range 50_000 {
		at = at.Add(time.Second)
		ask(fmt.Sprintf("scan%d.pdb", r.Uint64()), client(7), at)
		if i%20 == 0 { // 2,500 requests for 50 names
			ask(fmt.Sprintf("own%d.pdb", i/20%50), client(1000+i), at)
		}
		if i%4 == 0 { // 12,500 requests for 6,250 names, which are more than there is room for
			ask(fmt.Sprintf("often%d.pdb", i/8), client(1000+i), at)
		}
	}
	got := counts(c.All(at))
	if len(got) > misses.MaxKeys {
		t.Errorf("%d keys, want at most %d", len(got), misses.MaxKeys)
	}
	for path, n := range got {
		if n > exact[path] {
			t.Errorf("count of %s = %d, want at most %d", path, n, exact[path])
		}
	}
	for i := range 50 {
		path := fmt.Sprintf("own%d.pdb/%s1/own%d.pdb", i, guid, i)
		if n := got[path]; n < exact[path]*95/100 { // some clients have the same bit
			t.Errorf("count of %s = %d, want about %d", path, n, exact[path])
		}
	}
}

func TestMerge(t *testing.T) {
	one, two := misses.New(), misses.New()
	app, image := lookup(t, "App.pdb/"+guid+"1/App.pdb"), lookup(t, "buildid/"+elf+"/executable")
	add(one, app, client(1), start)
	add(one, image, client(1), start)
	add(two, app, client(1), start.AddDate(0, 0, -3))
	add(two, app, client(2), start.Add(time.Minute))
	add(two, lookup(t, "prog/elf-buildid-"+elf+"/prog"), client(1), start)
	for i, lists := range [][2]*misses.Counter{{one, two}, {two, one}} {
		all := misses.Merge(lists[0].All(start), lists[1].All(start))
		if len(all) != 2 {
			t.Fatalf("merged = %+v, want 2 keys", all)
		}
		for _, m := range all {
			switch m.Key.Name {
			case "prog":
				if fmt.Sprint(m.Counts) != "[2]" {
					t.Errorf("order %d: merged = %+v, want 2 today", i, m)
				}
			case "App.pdb":
				if fmt.Sprint(m.Counts) != "[2 0 0 1]" || !m.First.Equal(start.AddDate(0, 0, -3)) || !m.Last.Equal(start.Add(time.Minute)) {
					t.Errorf("order %d: merged = %+v, want 2 today and 1 three days ago", i, m)
				}
			default:
				t.Errorf("order %d: merged = %+v, want a name", i, m)
			}
		}
	}
}

// BenchmarkAdd counts a known key from many connections, and new keys.
func BenchmarkAdd(b *testing.B) {
	b.Run("known", func(b *testing.B) {
		c := misses.New()
		s := c.Symbol(lookup(b, "app.pdb/"+guid+"1/app.pdb"))
		b.ReportAllocs()
		b.RunParallel(func(pb *testing.PB) {
			for pb.Next() {
				c.Add(&s, client(1), start)
			}
		})
	})
	b.Run("new", func(b *testing.B) {
		c, l := misses.New(), lookup(b, "app.pdb/"+guid+"1/app.pdb")
		b.ReportAllocs()
		for i := 0; b.Loop(); i++ {
			l.Keys[0].ID = fmt.Sprintf("%020d", i)
			add(c, l, client(1), start)
		}
	})
}
