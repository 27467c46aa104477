package bucketbackup_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/store/bucket/repo"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/machinetest"
)

var firstSeed = flag.Uint64("bucket-seed", 0, "first seed of TestBucketMonths and TestBucketCorruptObjects")

// TestBucketMonths uses a bucket for months, with the mistakes of operators. At random moments it restores, and expects every package
// that a backup has reported, unless somebody has deleted it on purpose. Nodes run for minutes, and are stopped for the days between.
func TestBucketMonths(t *testing.T) {
	t.Parallel()
	for seed, days := range []int{fulltest.SimulationLength(10, 120), 20} {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				simulateMonths(t, machinetest.WithBucket(t), *firstSeed+uint64(seed), days)
			})
		})
	}
	t.Run("directory", func(t *testing.T) {
		memnet.Simulate(t, func(t *testing.T) {
			simulateMonths(t, machinetest.WithDirectory(t), *firstSeed+2, fulltest.SimulationLength(10, 120))
		})
	})
}

type packageSet = map[catalog.PackageID]bool

// months is the state of a simulation. Its sets are the test's own record.
type months struct {
	t   *testing.T
	rnd *rand.Rand
	day int

	main     site
	snapshot site // an earlier state of main
	files    map[catalog.PackageID]machinetest.File
	saved    packageSet            // a restore must have these
	deleted  packageSet            // an operator or a rule has deleted these in the main cluster, so their objects may be gone
	kept     map[string]packageSet // by the key of a backup that a take-over has set aside
	broken   string
}

// A site is a machine with the packages that it has accepted and not deleted.
type site struct {
	*machinetest.Machine
	has packageSet
}

// simulateMonths reports the first violation of the rule.
func simulateMonths(t *testing.T, first *machinetest.Machine, seed uint64, days int) {
	s := &months{t: t, rnd: rand.New(rand.NewPCG(seed, 1)), main: site{first, packageSet{}},
		files: map[catalog.PackageID]machinetest.File{}, saved: packageSet{}, deleted: packageSet{}, kept: map[string]packageSet{}}
	s.main.Server.Markers.Store(6)
	s.main.KeepLocal(2 * time.Second)
	if _, err := s.main.Retention.SetRetention(t.Context(), api.RetentionRequest{Rules: &[]string{"last=6"}}); err != nil {
		t.Fatal(err)
	}
	s.push(s.main)
	s.backUp(s.main)
	s.snapshot = s.copyMain()
	events := map[string]func(){
		"purge": s.purge, "retention": s.applyRetention, "set back": s.setBack, "clone": s.clone, "old key": s.useOldKey,
		"crash": s.crash, "disaster": s.disaster, "snapshot": func() { s.snapshot = s.copyMain() },
	}
	if first.BackupDir != "" {
		delete(events, "old key")
		events["no mount"] = s.loseMount
	}
	names := slices.Sorted(maps.Keys(events))
	for i := 0; s.day < days && s.broken == ""; i++ {
		if i%len(names) == 0 {
			s.rnd.Shuffle(len(names), func(a, b int) { names[a], names[b] = names[b], names[a] })
		}
		t.Logf("day %d: %s", s.day, names[i%len(names)])
		s.push(s.main)
		if s.rnd.IntN(3) > 0 {
			s.backUp(s.main)
		}
		if events[names[i%len(names)]](); s.rnd.IntN(2) == 0 {
			s.drill()
		}
		s.wantServed("the cluster", s.main.Machine, s.main.has)
		if s.broken == "" {
			s.passDays(1 + s.rnd.IntN(5))
		}
	}
	for key, packages := range s.kept {
		m, _, err := s.main.Restore(key)
		if err != nil {
			t.Fatalf("kept backup %s: %v", key, err)
		}
		s.deleted = nil // later deletions must not reach a kept backup
		s.wantServed("the kept backup "+key, m.Boot(), packages)
		m.Halt()
	}
	if s.broken != "" {
		t.Error(s.broken)
	}
}

func (s *months) fail(format string, args ...any) {
	if s.broken == "" {
		s.broken = fmt.Sprintf("day %d: ", s.day) + fmt.Sprintf(format, args...)
	}
}

func (s *months) copyMain() site { return site{s.main.Snapshot(), maps.Clone(s.main.has)} }

// push sometimes repeats a file, so that packages and generations share digests.
func (s *months) push(at site) {
	f := machinetest.NewFile(uint64(len(s.files)-s.rnd.IntN(2)*s.rnd.IntN(len(s.files)+1)), 200)
	id := at.Push(fmt.Sprint(len(s.files)), f)
	s.files[id], at.has[id] = f, true
}

// backUp reports whether the cluster has saved a catalog.
func (s *months) backUp(at site) bool {
	if _, err := at.Backups.StartBucketBackup(s.t.Context()); err != nil {
		return false
	}
	at.Until("a catalog", func(st api.BucketStatus) bool { return st.Upload.Index >= st.BackupAsked || !st.Writable() })
	b := at.FSM.Bucket()
	if b.Writable() && at.Machine == s.main.Machine {
		maps.Copy(s.saved, at.has)
	}
	for _, p := range b.Upload.Packages {
		if b.Writable() && at.has[p.ID] && !s.deleted[p.ID] {
			s.fail("a backup lacks package %s, which nobody has deleted", p.Version)
		}
	}
	return b.Writable()
}

func (s *months) anyOf(packages packageSet) catalog.PackageID {
	return slices.Sorted(maps.Keys(packages))[s.rnd.IntN(len(packages))]
}

func (s *months) purge() {
	id := s.anyOf(s.main.has)
	s.main.Purge(id)
	s.deleted[id] = true
	delete(s.main.has, id)
	time.Sleep(machinetest.UntilDeleted)
}

func (s *months) applyRetention() {
	if _, err := s.main.Retention.ApplyRetention(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
	s.noteRetention()
}

// noteRetention records the packages that the rule has deleted, which it also does by itself.
func (s *months) noteRetention() {
	for id := range s.main.has {
		if p, _ := s.main.FSM.Package(id); p.State == catalog.StateTrashed {
			s.deleted[id] = true
			delete(s.main.has, id)
		}
	}
}

// passDays also gives the machine another clock, which is sometimes wrong.
func (s *months) passDays(days int) {
	s.day += days
	s.main.Pass(time.Duration(days) * 24 * time.Hour)
	s.main.Halt()
	time.Sleep(time.Duration(days) * 24 * time.Hour)
	s.main.ClockError = []time.Duration{0, 0, 0, 0, -40, 5, 40}[s.rnd.IntN(7)] * 24 * time.Hour
	if s.main.Boot(); !s.backUp(s.main) {
		s.fail("the cluster is locked out: %v", s.main.Backups.Status().Problems)
	}
}

func (s *months) setBack() {
	s.main.Halt()
	s.main = s.snapshot
	s.main.Boot()
	s.push(s.main)
	continues := s.backUp(s.main)
	if s.drill(); !continues && s.main.IsOK() {
		s.fail("a cluster that saves no backup says ok")
	}
	switch {
	case continues:
	case s.rnd.IntN(2) == 0:
		s.disaster()
	default:
		s.takeOver()
	}
	s.snapshot = s.copyMain()
}

// clone lets somebody purge a package in a copy of the cluster, while both run.
func (s *months) clone() {
	clone := s.copyMain()
	clone.Boot()
	clone.Purge(s.anyOf(clone.has))
	s.push(clone)
	switch s.rnd.IntN(3) {
	case 0:
		s.backUp(s.main)
	case 1: // both save at the same moment
		s.main.Backups.StartBucketBackup(s.t.Context())
		clone.Backups.StartBucketBackup(s.t.Context())
	}
	time.Sleep(machinetest.UntilDeleted)
	if s.wantServed("the original beside its clone", s.main.Machine, s.main.has); s.main.IsOK() || clone.IsOK() {
		s.fail("two clusters run, and one says ok")
	}
	if clone.Halt(); s.broken == "" {
		s.takeOver()
	}
}

// takeOver gives up the saved packages that the cluster lacks only if it has to insist.
func (s *months) takeOver() {
	if _, err := s.main.Backups.TakeOverBucket(s.t.Context()); err != nil {
		if !strings.Contains(errmsg.Line(err), "--despite-newer") {
			s.t.Fatal(err)
		}
		kept := s.main.Must(s.main.Backups.TakeOverDespiteNewer(s.t.Context())).Chain.Kept
		aside := maps.Clone(s.saved)
		maps.DeleteFunc(aside, func(id catalog.PackageID, _ bool) bool { return s.main.has[id] || s.deleted[id] })
		maps.DeleteFunc(s.saved, func(id catalog.PackageID, _ bool) bool { return aside[id] })
		s.kept[kept[len(kept)-1].Key] = aside
	}
	if !s.backUp(s.main) {
		s.fail("no backup after a take-over: %v", s.main.Backups.Status().Problems)
	}
}

func (s *months) useOldKey() {
	useKey(s.main.Machine, "revoked-key")
	s.push(s.main)
	if time.Sleep(20 * time.Second); s.main.IsOK() {
		s.fail("a cluster with a revoked key says ok")
	}
	s.drill()
	useKey(s.main.Machine, buckettest.AccessKey)
}

// loseMount leaves an empty mount point for longer than a backup, a comparison and a deletion take.
func (s *months) loseMount() {
	mountPoint := s.t.TempDir()
	s.main.Link.Show(mountPoint)
	s.push(s.main)
	s.main.Backups.StartBucketCompare(s.t.Context())
	if time.Sleep(machinetest.UntilDeleted); s.main.IsOK() {
		s.fail("a cluster without its mount says ok")
	}
	if entries, _ := os.ReadDir(mountPoint); len(entries) > 0 {
		s.fail("the empty mount point has got %s", entries[0].Name())
	}
	s.drill()
	s.main.Link.Show("")
}

func (s *months) crash() {
	s.main.CutDuringBackup([]string{catalog.CatalogPrefix, repo.LinkPrefix, repo.HeadKey}[s.rnd.IntN(1+s.main.FSM.Bucket().Layout)])
	s.noteRetention()
	s.main.Halt()
	s.main.Link.Cut.Store(false)
	s.main.Boot()
}

// disaster continues with a restored cluster.
func (s *months) disaster() {
	restored, ok := s.restore()
	if !ok {
		return
	}
	s.main.Halt()
	s.main = site{restored, packageSet{}}
	for id := range s.files {
		if p, _ := restored.FSM.Package(id); p.State == catalog.StateGood {
			s.main.has[id] = true
		}
	}
	s.takeOver()
}

func (s *months) drill() {
	if m, ok := s.restore(); ok {
		m.Halt()
		os.RemoveAll(m.DataDir)
	}
}

// restore starts a node from the bucket, and checks the rule.
func (s *months) restore() (*machinetest.Machine, bool) {
	m, result, err := s.main.Restore("")
	if err != nil {
		s.fail("restore: %v", err)
		return m, false
	}
	s.wantServed("the restore of "+result.Object, m.Boot(), s.saved)
	for id := range s.files {
		if p, _ := m.FSM.Package(id); p.State == catalog.StateGood && s.isServed(m, id) == slices.Contains(result.Lacking, id) {
			s.fail("the restore is wrong about package %s: %+v", p.Version, result)
		}
	}
	if m.Link.Writes.Load() > 0 {
		s.fail("a restored cluster writes before its take-over")
	}
	return m, true
}

func (s *months) isServed(m *machinetest.Machine, id catalog.PackageID) bool {
	if p, _ := m.FSM.Package(id); p.State != catalog.StateGood {
		return false
	}
	return m.Download(s.files[id]) == nil
}

func (s *months) wantServed(what string, m *machinetest.Machine, packages packageSet) {
	if s.deleted != nil {
		s.noteRetention()
	}
	for id := range packages {
		if !s.deleted[id] && !s.isServed(m, id) {
			s.fail("%s does not serve package %s", what, id)
		}
	}
}

// useKey makes a machine send another access key to the bucket.
func useKey(m *machinetest.Machine, id string) {
	m.Check(os.WriteFile(m.CredentialsFile, []byte(strings.Replace(buckettest.S3Credentials, buckettest.AccessKey, id, 1)), 0o600))
	time.Sleep(2 * time.Second)
}
