package misses_test

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/serve/misses"
)

var update = flag.Bool("update", false, "rewrite golden files")

// some returns a Counter with a few keys of every kind.
func some(t testing.TB) *misses.Counter {
	c := misses.New()
	for i, path := range []string{"Übung.pdb/" + guid + "1/Übung.pdb", "app.exe/5AB380779000/app.exe", "app.pdb/" + guid + "1/app.sym", "buildid/" + elf + "/debuginfo",
		"prog/elf-buildid-" + elf + "/prog", "app/mach-uuid-" + guid + "/app", "app.dll/5AB380779000/app.sym", "libdac.so/elf-buildid-coreclr-" + elf + "/libdac.so"} {
		for day := range i + 1 {
			add(c, lookup(t, path), client(i), start.AddDate(0, 0, day))
		}
	}
	return c
}

// sorted returns all keys in a fixed order.
func sorted(c *misses.Counter, now time.Time) []misses.Miss {
	all := c.All(now)
	slices.SortFunc(all, func(a, b misses.Miss) int {
		return cmp.Or(cmp.Compare(a.Key.Index(), b.Key.Index()), cmp.Compare(a.Refusal, b.Refusal))
	})
	return all
}

func TestSave(t *testing.T) {
	path, now := filepath.Join(t.TempDir(), misses.MissesFile), start.AddDate(0, 0, 8)
	log := new(bytes.Buffer)
	open := func() *misses.Counter { return misses.Open(path, slog.New(slog.NewTextHandler(log, nil))) }
	if got := open().All(now); len(got) != 0 || log.Len() > 0 {
		t.Errorf("without a file: %v, log %s", got, log)
	}
	c := some(t)
	if err := c.Save(path, now); err != nil {
		t.Fatal(err)
	}
	again := open()
	if got, want := fmt.Sprint(sorted(again, now)), fmt.Sprint(sorted(c, now)); got != want {
		t.Errorf("read = %s\nwant %s", got, want)
	}
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	newer := bytes.Clone(whole)
	newer[7] = '3'
	damaged := bytes.Clone(whole)
	damaged[len(whole)/2] ^= 1
	for cause, content := range map[string][]byte{"different symkeep version": newer, "corrupt": damaged, "expected": whole[:5], "bytes": make([]byte, misses.MaxFileBytes+1)} {
		log.Reset()
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		if got := open().All(now); len(got) != 0 || !strings.Contains(log.String(), cause) {
			t.Errorf("%s: %d keys, log %s", cause, len(got), log)
		}
		if aside, err := os.ReadFile(path + ".unread"); err != nil || !bytes.Equal(aside, content) {
			t.Errorf("%s: file aside has %d bytes, %v, want %d", cause, len(aside), err, len(content))
		}
	}
}

// TestGolden reads a file of each version, and expects that the same counts are still written that way. Earlier releases read only
// version 1.
func TestGolden(t *testing.T) {
	now := start.AddDate(0, 0, 8)
	for name, c := range map[string]*misses.Counter{"misses-1": some(t), "refusals-2": someRefusals(t)} {
		want, path := sorted(c, now), filepath.Join("testdata", name)
		if *update {
			if err := os.WriteFile(path, misses.Encode(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := misses.Decode(b); err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s = %v, %v\nwant %v", path, got, err, want)
		}
		if !bytes.Equal(b, misses.Encode(want)) {
			t.Errorf("%s differs from what Encode writes", path)
		}
	}
}

// TestFull: the largest possible file can be read, and a full Counter survives a restart.
func TestFull(t *testing.T) {
	c := misses.New()
	for i := range 12_000 {
		name := fmt.Sprintf("%0255d", i)
		l := lookup(t, name+"/elf-buildid-coreclr-"+strings.Repeat("ab", 100)+"/"+name)
		for day := range i%2*(misses.Days-1) + 1 {
			add(c, l, client(1), start.AddDate(0, 0, day))
		}
	}
	now := start.AddDate(0, 0, misses.Days-1)
	all := c.All(now)
	b := misses.Encode(all)
	if len(b) > misses.MaxFileBytes || len(all) < misses.MaxKeys-100 {
		t.Errorf("%d keys in %d bytes, want about %d in at most %d", len(all), len(b), misses.MaxKeys, misses.MaxFileBytes)
	}
	path := filepath.Join(t.TempDir(), misses.MissesFile)
	if err := c.Save(path, now); err != nil {
		t.Fatal(err)
	}
	// Another hash assigns some keys to sketches that are full.
	if got := len(misses.Open(path, slog.New(slog.DiscardHandler)).All(now)); got < misses.MaxKeys*9/10 {
		t.Errorf("%d keys after a restart, want about %d", got, misses.MaxKeys)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(misses.Encode(some(f).All(start.AddDate(0, 0, 8))))
	f.Add(misses.Encode(someRefusals(f).All(start)))
	f.Add(misses.Encode(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		b = misses.WithChecksum(b)
		all, err := misses.Decode(b)
		if err != nil {
			return
		}
		again, err := misses.Decode(misses.Encode(all))
		if err != nil || fmt.Sprint(again) != fmt.Sprint(all) {
			t.Errorf("encoded and decoded = %v, %v\nwant %v", again, err, all)
		}
	})
}
