package raftfsm_test

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

// This file generates long random histories, and describes a catalog by the results of its queries. It also compiles at commit
// 2f25d8bb, which has no lookup index, and which produced the checksums in lookup_index_test.go.

var historyPushers = []pusher{appTeam, otherTeam, appAdmin, {"tools", catalog.Limit{"tools"}}, {"tools", catalog.Limit{"app", "tools"}}, {"other", nil}}

// A randomHistory is a log in which a few products push mostly the same files. Some of its commands are rejected.
type randomHistory struct {
	log     *world // only collects the entries
	random  *rand.Rand
	reports map[int][]catalog.FileReport
	pushed  []int
	waiting []raftfsm.RecordVerdict
	extras  historyExtras
}

// historyExtras add what the checksums of commit 2f25d8bb cannot include. Each function may be nil.
type historyExtras struct {
	startEra    func(*randomHistory)
	openPackage func(*randomHistory, raftfsm.OpenPackage) raftfsm.OpenPackage
}

// newRandomHistory returns the log in eras, each of which has its own main product and habits. levels has the feature level of each.
func newRandomHistory(t testing.TB, seed uint64, levels []int, extras historyExtras) (eras [][]*raft.Log) {
	h := &randomHistory{log: newCluster(t), random: rand.New(rand.NewPCG(seed, 1)), reports: map[int][]catalog.FileReport{}, extras: extras}
	start := 0
	for _, level := range levels {
		h.add(raftfsm.RaiseFeature{Level: level})
		if extras.startEra != nil {
			extras.startEra(h)
		}
		main, habits := h.anyPusher(), h.random.Uint32()
		for range 20 + h.random.IntN(30) {
			if h.oneIn(10) {
				h.push(h.anyPusher(), h.random.Uint32())
			} else {
				h.push(main, habits)
			}
			if h.oneIn(5) {
				h.disturb()
			}
		}
		eras = append(eras, h.log.log[start:])
		start = len(h.log.log)
	}
	return eras
}

func (h *randomHistory) add(c raftfsm.Command) uint64 { return h.log.entry(c).Index }
func (h *randomHistory) oneIn(n int) bool             { return h.random.IntN(n) == 0 }
func (h *randomHistory) anyPusher() pusher            { return historyPushers[h.random.IntN(len(historyPushers))] }

// withContent returns a file with the same ID but other bytes.
func (f buildFile) withContent(n, rank int, quality ...catalog.Quality) buildFile {
	f.entry.SHA256 = sha256.Sum256(fmt.Append(nil, f.entry.SHA256, n, rank, quality))
	f.report.Quality = quality
	f.report.Keys = slices.Clone(f.report.Keys)
	for i := range f.report.Keys {
		f.report.Keys[i].Rank = rank
	}
	return f
}

// assignedFile claims a path that contains the build ID of binary 0.
func assignedFile(name string) buildFile {
	f := binaryFile(9, 0)
	f.report = report(0, 30, symid.StoreKey(name, fmt.Sprintf("elf-buildid-%x", binaryFile(0, 0).key().ID)))
	return f
}

func (h *randomHistory) files(by pusher, habits uint32) []buildFile {
	n := len(h.pushed)
	habit := func(bit int) bool { return habits>>bit&1 != 0 }
	files := []buildFile{binaryFile(1, n/45), sourceFile(0, 0), sourceFile(1, n), sourceFile(2, int(habits%2))}
	add := func(condition bool, f buildFile) {
		if condition {
			files = append(files, f)
		}
	}
	renamed := binaryFile(0, 0)
	renamed.entry.Path = "bin/renamed"
	add(habit(1) || habit(2), binaryFile(0, 0))
	add(h.oneIn(70), renamed)
	add(habit(3) || habit(4), binaryFile(2, 0).withContent(n, 5)) // signed again in every build
	add(h.oneIn(50), binaryFile(2, 0).withContent(n, 5, catalog.QualityLines))
	add(habit(5) || habit(6), binaryFile(3, 0).withContent(int(by.product[0]), 5+len(by.product)))
	add(h.oneIn(20), binaryFile(1, 1000+n))
	add(habit(7), sourceFile(3, n/30))
	add(h.oneIn(25), sourceFile(4, n).withContent(0, 29+n%2))
	add(h.oneIn(40), assignedFile([]string{"renamed", "libdac.so"}[n%2]))
	for _, second := range []buildFile{sourceFile(0, 1), files[len(files)-1]} {
		second.entry.Path = "copy/" + second.entry.Path
		add(h.oneIn(25), second)
	}
	return files
}

func (h *randomHistory) push(by pusher, habits uint32) {
	n := 1000 * (len(h.pushed) + 100)
	if h.oneIn(8) { // the clock of a node is behind
		n -= 999 * (1 + h.random.IntN(60))
	}
	commands, reports := uploadCommands(by, n, h.files(by, habits))
	if h.extras.openPackage != nil {
		commands[0] = h.extras.openPackage(h, commands[0].(raftfsm.OpenPackage))
	}
	for _, c := range commands {
		h.add(c)
	}
	h.reports[n] = reports
	h.pushed = append(h.pushed, n)
	if !h.oneIn(15) {
		h.validate(n)
	}
}

func (h *randomHistory) validate(n int) {
	reports := slices.Clone(h.reports[n])
	if h.oneIn(6) { // each claim may report different keys
		varied := &reports[h.random.IntN(len(reports))]
		varied.Keys = varied.Keys[:1]
	}
	token := h.add(raftfsm.ClaimValidation{Package: pkg(n), Node: node1})
	h.add(raftfsm.AddKeys{Package: pkg(n), Token: token, Reports: reports})
	verdict := raftfsm.RecordVerdict{Package: pkg(n), Token: token, Files: len(reports), At: at}
	if h.oneIn(12) {
		verdict.Findings = failing
	}
	h.waiting = append(h.waiting, verdict)
	if h.oneIn(4) {
		return
	}
	for _, verdict := range slices.Backward(h.waiting) {
		strict := verdict
		strict.Seen = verdict.Token
		h.add(strict)
		h.add(verdict)
	}
	h.waiting = nil
}

// disturb changes a range of earlier packages.
func (h *randomHistory) disturb() {
	start, action := h.random.IntN(len(h.pushed)), h.random.IntN(7)
	if h.oneIn(3) {
		start = 0
	}
	end := min(len(h.pushed), start+1+h.random.IntN(25))
	for _, n := range h.pushed[start:end] {
		switch action {
		case 0, 1:
			h.add(raftfsm.DeletePackage{Package: pkg(n), At: at})
		case 2, 3:
			h.add(raftfsm.UndeletePackage{Package: pkg(n)})
		case 4:
			if h.oneIn(2) {
				h.add(raftfsm.PurgePackage{Package: pkg(n)})
			}
		case 5:
			h.add(raftfsm.RetryPackage{Package: pkg(n)})
			h.validate(n)
		case 6:
			h.add(raftfsm.RestoreKeys{Package: pkg(n), Reports: h.reports[n]})
		}
	}
	h.add(raftfsm.Sweep{Limit: 1 + h.random.IntN(100)})
}

// describeCatalog returns one line for each of many queries, and one for the stored rows and the results of all commands.
func describeCatalog(t testing.TB, f *raftfsm.FSM) (lines []string) {
	lines = append(lines, fmt.Sprintf("rows %x, results %s", sha256.Sum256([]byte(raftfsm.Dump(f))), f.Info().Hash))
	keys := []symid.Key{assignedFile("renamed").key(), assignedFile("libdac.so").key(), sourceFile(0, 0).key(), sourceFile(2, 1).key()}
	for i := range 4 {
		binary := binaryFile(i, 0)
		keys = append(keys, binary.key(), binary.report.Keys[1].Key)
		for source := range 6 {
			keys = append(keys, binary.sourceKey(source))
		}
		needed, err := f.NeededBy(binary.entry.SHA256, 12)
		lines = append(lines, fmt.Sprint(needed, err, f.BlobPurged(binary.entry.SHA256), f.KeyPurged(binary.report.Keys[1].Key.Index())))
	}
	for _, products := range []catalog.Limit{nil, {"app"}, {"other"}, {"tools"}, {"other", "tools"}, {"nobody"}} {
		lines = append(lines, describeScope(t, f, catalog.Scope{Products: products}, keys)...)
	}
	return append(lines, describeScope(t, f, catalog.Scope{NoSources: true}, keys)...)
}

func describeScope(t testing.TB, f *raftfsm.FSM, scope catalog.Scope, keys []symid.Key) (lines []string) {
	record := func(query, result string, err error) {
		if err != nil {
			t.Fatalf("%s: %v", query, err)
		}
		lines = append(lines, fmt.Sprintf("%s for %q, %t: %s", query, scope.Products, scope.NoSources, result))
	}
	brief := func(files ...catalog.Candidate) (text string) {
		for _, c := range files[:min(len(files), view.MaxCandidates)] {
			text += fmt.Sprintf("%s/%d %s, ", c.Package, c.File, c.State)
		}
		return text
	}
	v := f.Within(scope)
	for i, key := range keys {
		served, _, err := f.FindWithin(scope, []symid.Key{key})
		record(fmt.Sprint("Find ", i), brief(served), err)
		files, err := v.Lookup(key.Index())
		record(fmt.Sprint("Lookup ", i), brief(files...), err)
		if key.Kind != symid.KindSource {
			files, err = v.LookupAll(key.Index(), 60)
			record(fmt.Sprint("LookupAll ", i), brief(files...), err)
		}
	}
	ids, whole, err := v.BuildIDs("*", 1000)
	record("BuildIDs", fmt.Sprintf("%x %t", ids, whole), err)
	ids, err = v.WithID(symid.KindBuildID, "", 1000)
	record("WithID", fmt.Sprintf("%x", ids), err)
	names, _, err := v.NamesWith("e", 100)
	record("NamesWith", fmt.Sprint(names), err)
	for _, name := range []string{"module-0", "module-1", "module-2", "module-3", "file1.c"} {
		carriers, err := v.Carriers(name, 5)
		for _, c := range carriers {
			record("Carriers "+name, fmt.Sprintf("%x %s", c.Key, c.Package.ID), err)
		}
		var before catalog.PackageID
		for range 3 {
			builds, next, err := v.Builds(name, before, 3)
			for _, b := range builds {
				record("Builds "+name, fmt.Sprint(b.Package.ID, b.File.No, len(b.Also)), err)
			}
			record("Builds "+name, string(next), err)
			if before = next; before == "" {
				break
			}
		}
	}
	return lines
}

// historyLevels returns the feature levels of a seed's eras.
func historyLevels(seed uint64) []int {
	return [][]int{{13, 13, 14, 16, 16, 16}, {16, 16, 16, 16, 16}, {15, 15, 16, 16, 16}}[seed%3]
}
