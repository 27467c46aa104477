package releases

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
	"symkeep/internal/sys/numbering"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

// A world is a catalog with made-up ELF files. TestRelease of e2e uses real files.
type world struct {
	*clustertest.Cluster
	*Service
	at     time.Time
	behind string
	inCI   bool // each push without a JOB is a rerun of the earlier ones
}

func newWorld(t *testing.T) *world { return newWorldAt(t, raftfsm.MaxFeature) }

func newWorldAt(t *testing.T, level int) *world {
	w := &world{Cluster: clustertest.NewAt(t, level), at: time.Now()}
	w.Service = New(w.FSM, w.Cluster, nil, slog.New(slog.DiscardHandler), func(context.Context) string { return w.behind })
	return w
}

// elf returns a new build. A name that ends in - has no lines, a name with ? has no id, and a%9 has lines for 9 % of its code.
// a@Android names its system.
func (w *world) elf(name string) catalog.File {
	name, system, _ := strings.Cut(name, "@")
	name, share, measured := strings.Cut(name, "%")
	name, noID := strings.CutSuffix(name, "?")
	d := catalog.Digest(sha256.Sum256(fmt.Append(nil, name, w.at)))
	build := symid.BuildID(d[:20])
	f := catalog.File{Path: strings.TrimSuffix(name, "-"), SHA256: d, Kind: catalog.KindELF, Arch: "x64", Quality: []catalog.Quality{catalog.QualityPublic},
		IDs: []catalog.IDs{{Arch: "x64", BuildID: build.String(), DebugID: fmt.Sprintf("%X0", d[:16])}}, Keys: []symid.Key{symid.BuildIDKey(build, symid.Executable, "")}}
	if f.Path == name {
		f.Quality = append(f.Quality, catalog.QualityLines)
	}
	if system != "" && w.FSM.Raised() {
		f.IDs[0].System = system
	}
	if noID {
		f.IDs = nil
	}
	if measured {
		f.Coverage = catalog.Coverage{Code: 100_000, Lines: 1000 * uint64(numbering.NumbersIn(share)[0])}
	}
	if strings.HasSuffix(name, ".debug") {
		f.Keys[0].Artifact = symid.Debuginfo
	}
	return f
}

// push adds a package from a text with its version, state, files and labels. Names in upper case set its origin: JOB=NAME/RUN, HEAD for its
// inferred commit, BRANCH, DEFAULT and PROPOSED.
func (w *world) push(product, text string) catalog.PackageID {
	w.at = w.at.Add(time.Second)
	fields, labels := strings.Fields(text), map[string]string{}
	var files []catalog.File
	for _, name := range fields[2:] {
		if key, value, ok := strings.Cut(name, "="); ok {
			labels[key] = value
			continue
		}
		files = append(files, w.elf(name))
	}
	return w.addPackage(product, fields[0], fields[1], labels, files)
}

// pushFiles adds a good package.
func (w *world) pushFiles(product, version string, files ...catalog.File) {
	w.at = w.at.Add(time.Second)
	w.addPackage(product, version, "good", nil, files)
}

// asDebugFile returns a separate debug file for an ELF binary.
func asDebugFile(f catalog.File) catalog.File {
	f.Path += ".debug"
	f.SHA256[0]++
	f.Quality = []catalog.Quality{catalog.QualityPublic, catalog.QualityLines}
	f.Keys = []symid.Key{symid.BuildIDKey(symid.BuildID(f.Keys[0].ID), symid.Debuginfo, "")}
	return f
}

func (w *world) addPackage(product, version, state string, labels map[string]string, files []catalog.File) catalog.PackageID {
	id := catalog.NewPackageID(w.at)
	add, put, keys := raftfsm.AddFiles{Package: id}, raftfsm.PutReceipts{}, raftfsm.AddKeys{Package: id}
	for no, f := range files {
		add.Files = append(add.Files, raftfsm.FileEntry{Path: f.Path, Size: 10, SHA256: f.SHA256})
		put.Receipts = append(put.Receipts, catalog.Receipt{Digest: f.SHA256, RawSize: 10, Holders: []catalog.NodeID{clustertest.Self, clustertest.Away},
			Packed: catalog.Packed{SHA256: f.SHA256, Size: 5, Container: catalog.ContainerCab}})
		keys.Reports = append(keys.Reports, catalog.FileReport{No: no, Kind: f.Kind, Arch: f.Arch, IDs: f.IDs, Quality: f.Quality, Coverage: f.Coverage, Keys: []catalog.RankedKey{{Key: f.Keys[0], Rank: 5}}})
	}
	job, run, _ := strings.Cut(labels["JOB"], "/")
	if job == "" && w.inCI {
		job, run = "build", "1."+string(id)
	}
	origin := &catalog.Origin{JobName: job, Run: run, Job: labels["URL"], Commit: labels["HEAD"], Branch: labels["BRANCH"], DefaultBranch: labels["DEFAULT"], Proposed: labels["PROPOSED"] != ""}
	maps.DeleteFunc(labels, func(name, _ string) bool { return name == strings.ToUpper(name) })
	w.Apply(raftfsm.OpenPackage{ID: id, Origin: origin, IdempotencyKey: string(id), Product: product, Version: version, Labels: labels, LeaseMillis: 1000})
	w.Apply(add)
	verdict := raftfsm.RecordVerdict{Package: id, Files: len(add.Files)}
	switch state {
	case "expired":
		w.Apply(raftfsm.Tick{Millis: 2000})
		return id
	case "open":
		return id
	case "failed":
		verdict.Findings = []catalog.Finding{{Code: "ELF-DWARF", Severity: catalog.Error, Message: "damaged"}}
	}
	w.Apply(put)
	w.Apply(raftfsm.CommitPackage{Package: id, Files: verdict.Files})
	keys.Token = w.Apply(raftfsm.ClaimValidation{Package: id, Node: clustertest.Self}).Index
	verdict.Token = keys.Token
	w.Apply(keys)
	if state == "lineless" { // it fails only because of the findings of its files
		for no, f := range files {
			w.Apply(raftfsm.AddFindings{Package: id, Token: keys.Token, File: no, Findings: f.Findings})
		}
	}
	w.Apply(verdict)
	if state == "deleted" {
		w.Apply(raftfsm.DeletePackage{Package: id})
	}
	return id
}

func TestGaps(t *testing.T) {
	w := newWorld(t)
	for _, tt := range []struct{ pushes, want string }{
		{"2.3 failed a b, 2.3 good a, 2.3 good b", ""},
		{"2.3 good a, 2.3 failed a", "push-failed[a]"},
		{"2.3 failed a, 2.3 failed b, 2.3 failed a", "push-failed[b]push-failed[a]"},
		{"2.3 failed a b, 2.3 failed a, 2.3 good a", "push-failed[b]"},
		{"2.3 failed a flavor=pro, 2.3 failed a flavor=free, 2.3 good a flavor=free", "push-failed[a]"},
		{"2.3 failed a, 2.4 good a", "push-failed[a]"},
		{"2.3 failed a flavor=pro, 2.3 good a flavor=free", "push-failed[a]"},
		{"2.3 failed a run=1, 2.3 good a run=2", ""},
		{"2.3 failed a build-number=9 x=20261201, 2.3 good a build-number=10 x=20261202", ""},
		{"2.3 failed a os=debian-11, 2.3 good a os=debian-12", "push-failed[a]"},
		{"2.3 good a- toolset=vs2019, 2.3 good a toolset=vs2022", "no-lines[a]"},
		{"2.2 good a jdk=17, 2.2 good a jdk=21, 2.3 good a jdk=21", "not-pushed[a]"},
		{"2.3 good a, 2.3 open b", "push-unfinished[b]"},
		{"2.3 good a, 2.3 expired b", "push-failed[b]"},
		{"2.3 expired a, 2.3 good a", ""},
		{"2.3 good a, 2.3 good a b- pr=7, 2.3 failed a pr=8, 2.3 open c pr=9", ""},
		{"2.3 good a-, 2.3 good a pr=7", "no-lines[a]"},
		{"2.3 failed a, 2.3 good a pr=7", "push-failed[a]"},
		{"2.2 good a, 2.2 good a b pr=7, 2.3 good a", ""},
		{"2.3 good a pr=7, 2.2 good a b, 2.3 good a", "not-pushed[b]"},
		{"2.3 good a- pr=7", "no-lines[a]"},
		{"2.3 deleted a", "not-pushed[]"},
		{"2.3 good a-, 2.3 good a", ""},
		{"2.3 good a, 2.3 good a-", "no-lines[a]"},
		{"2.3 good pro/a-, 2.3 good free/a", "no-lines[a]"},
		{"2.2 good pro/a free/a, 2.3 good free/a", "not-pushed[a]"},
		{"2.2 good a, 2.2 good a os=android, 2.3 good a", "not-pushed[a]"},
		{"2.2 good a, 2.2 failed a os=android, 2.3 good a", "not-pushed[a]"},
		{"2.2 good a b, 2.2.1 good a, 2.3 good a", "not-pushed[b]"},
		{"2.2 good a.so.1 b-2.2.so c22.so d-58.so e-0123abcd.so, 2.3 good a.so.2 b-2.3.so c23.so d-59.so e-fedc4567.so", ""},
		{"2.2 good h264.so p-1.so p-2.so, 2.3 good h265.so p-2.so", "not-pushed[h264.so p-1.so]"},
		{"2.2 good a b, 2.3 good a libz.so- libc++_shared.so- release-ignore=b,libz*", ""},
		{"2.3 good app/app- app/_internal/libpython3.12.so b-", "no-lines[b]"},
		{"2.3 good app- tool- _internal/libpython3.12.so", "no-lines[app tool]"},
		{"2.3 good a- release-ignore=l*", "no-lines[a]"},
	} {
		w.inCI = strings.HasPrefix(tt.pushes, "2.3 ") // these histories have reruns
		for text := range strings.SplitSeq(tt.pushes, ", ") {
			w.push(tt.pushes, text)
		}
		r, err := w.CheckRelease(t.Context(), api.ReleaseRequest{Product: tt.pushes, Version: "2.3"})
		got := ""
		for _, g := range r.Gaps {
			got += fmt.Sprint(g.Kind, g.Files)
		}
		if err != nil || got != tt.want || r.Complete != (got == "") {
			t.Errorf("after %s: gaps %q, complete %t, %v, want %q", tt.pushes, got, r.Complete, err, tt.want)
		}
	}
}

func TestTexts(t *testing.T) {
	w := newWorld(t)
	for pushes, want := range map[string]string{
		"1 good a edition=free, 1 good a edition=pro, 2 good a edition=pro": "Present in 1 with edition=free, but missing",
		"1 good a edition=free, 2 good a edition=trial":                     "Pushed with edition=trial, whereas 1 was pushed with edition=free.",
		"2 good a b commit=aaaaaaa, 2 good a commit=bbbbbbb":                "from commit aaaaaaa, but a later push is from bbbbbbb.",
	} {
		for text := range strings.SplitSeq(pushes, ", ") {
			w.push(pushes, text)
		}
		r, err := w.CheckRelease(t.Context(), api.ReleaseRequest{Product: pushes, Version: "2"})
		if got := fmt.Sprint(r.Gaps, r.Notes); err != nil || len(r.Gaps)+len(r.Notes) != 1 || !strings.Contains(got, want) {
			t.Errorf("after %s: %s, %v, want only %q", pushes, got, err, want)
		}
	}
}

func TestImportLabelsAreNoVariant(t *testing.T) {
	w := newWorld(t)
	w.push("pool", "1 good a source-package=a-1 imported-from=/old imported-files=1")
	w.push("pool", "2 good a source-package=a-2 imported-from=/new imported-files=2")
	r, err := w.CheckRelease(t.Context(), api.ReleaseRequest{Product: "pool", Version: "2"})
	if err != nil || len(r.Gaps)+len(r.Notes) != 0 {
		t.Errorf("check = %v %v, %v, want no gap and no note", r.Gaps, r.Notes, err)
	}
}

func TestShippedBuilds(t *testing.T) {
	w := newWorld(t)
	w.inCI = true
	w.push("app", "1 good a-")
	replaced := w.elf("a-")
	w.push("app", "1 good a")
	w.at = w.at.Add(time.Second)
	empty := catalog.File{Path: "b.so", Findings: []catalog.Finding{{Code: "GEN-EMPTY", Severity: catalog.Warning}}}
	for want, f := range map[api.GapKind]catalog.File{api.GapUnchecked: empty, api.GapNoLines: replaced, api.GapOtherBuild: w.elf("a"), api.GapNotPushed: w.elf("b")} {
		r, err := w.CheckRelease(t.Context(), api.ReleaseRequest{Product: "app", Version: "1", Shipped: []catalog.File{f}})
		if err != nil || len(r.Gaps) != 1 || r.Gaps[0].Kind != want {
			t.Errorf("gaps = %+v, %v, want %s", r.Gaps, err, want)
		}
	}
}

func TestOutdatedNode(t *testing.T) {
	w := newWorld(t)
	w.push("app", "1 good a")
	w.behind = "no leader"
	if r, err := w.CheckRelease(t.Context(), api.ReleaseRequest{Product: "app", Version: "1"}); err != nil || r.Complete {
		t.Errorf("CheckRelease = %+v, %v, want no verdict", r, err)
	}
	if _, err := w.CheckRelease(t.Context(), api.ReleaseRequest{Product: "app", Version: "2"}); !errors.Is(err, catalog.ErrUnavailable) {
		t.Errorf("CheckRelease of an unknown version = %v, want ErrUnavailable", err)
	}
}

func TestUnfixedFailures(t *testing.T) {
	w := newWorld(t)
	w.inCI = true
	want := func(after string, n int) {
		t.Helper()
		if got, err := w.UnfixedFailures(t.Context()); err != nil || len(got.Packages) != n || n > 0 && got.Packages[0].IdempotencyKey != "" {
			t.Fatalf("after %s: UnfixedFailures = %+v, %v, want %d", after, got, err, n)
		}
	}
	for _, text := range []string{"2.3 failed a-2.3.so", "2.3 failed a-2.3.so", "2.3 good b", "2.2.1 good a-2.2.1.so", "2.4 good a-2.4.so branch=topic"} {
		w.push("app", text)
		want(text, 1)
	}
	fix := w.push("app", "2.5 good a-2.5.so")
	want("a later version", 0)
	w.Apply(raftfsm.DeletePackage{Package: fix})
	want("its deletion", 1)
}

// TestFilesWithoutCode has the facts that the validation reports for files of dwz, objcopy and the .NET SDK.
func TestFilesWithoutCode(t *testing.T) {
	names := []catalog.Quality{catalog.QualityPublic}
	debug := catalog.File{Path: "a.debug", Kind: catalog.KindELF, Quality: names, IDs: []catalog.IDs{{DebugID: "4C6E5EA72C196E7E485B741CEAE732F30"}}}
	texts := catalog.File{Path: "a.dll", Kind: catalog.KindPE, Arch: "anycpu", Quality: names, IDs: []catalog.IDs{{CodeID: "9451275E12000"}}}
	dwz, code := debug, texts
	dwz.Quality = []catalog.Quality{catalog.QualityPublic, catalog.QualityTypes}
	code.Findings = []catalog.Finding{{Code: "PE-NODEBUG-LINK", Severity: catalog.Warning}}
	for f, want := range map[*catalog.File]bool{&debug: false, &dwz: true, &texts: true, &code: false} {
		if got := newContent(catalog.Package{}, []catalog.File{*f}).programs()[0].needsNoLines(); got != want {
			t.Errorf("needsNoLines(%+v) = %t, want %t", f, got, want)
		}
	}
}

func TestPages(t *testing.T) {
	w := newWorld(t)
	for i := range pageRows + 1 {
		id := catalog.NewPackageID(w.at)
		w.Apply(raftfsm.OpenPackage{ID: id, IdempotencyKey: fmt.Sprint(i), Product: "app", Version: fmt.Sprint(i), LeaseMillis: 1000})
		w.Apply(raftfsm.AddFiles{Package: id, Files: []raftfsm.FileEntry{{Path: "app.pdb", Size: 1, SHA256: catalog.Digest{1}}}})
	}
	for offset, want := range map[int]string{0: "50 of 51 from 50, next 50", 50: "1 of 51 from 0, next 0"} {
		p, err := w.Releases(t.Context(), api.ReleasesQuery{Product: "app", Offset: offset})
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprintf("%d of %d from %s, next %d", len(p.Releases), p.Total, p.Releases[0].Version, p.Next); got != want {
			t.Errorf("Releases at %d = %s, want %s", offset, got, want)
		}
	}
}

func TestPatternMatches(t *testing.T) {
	w := newWorld(t)
	w.play(t, "my app", "1.0 good a vendor/b.so- old.so-, 2.0 good a vendor/b.so- vendor/c.so- old.so")
	for pattern, want := range map[string]int{
		"vendor/": 2, "linux-x64": 3, "old.so": 1, "dist/vendor/": 0, "linux-x86_64": 0, "b.so,c.so": 0, "vendor/**/*.so": 0,
	} {
		got, err := w.AcceptGaps(t.Context(), api.AcceptRequest{Product: "my app", Patterns: []string{pattern}})
		if err != nil || len(got.Matches) != 1 || got.Matches[0].Gaps != want {
			t.Errorf("AcceptGaps(%s) = %+v, %v, want %d matches", pattern, got.Matches, err, want)
		}
	}
	_, err := w.WithdrawAcceptances(t.Context(), api.WithdrawRequest{Product: "my app", Patterns: []string{"x"}})
	if err == nil || !strings.Contains(errmsg.Line(err), "accepted 'my app'") {
		t.Errorf("WithdrawAcceptances = %v, want a hint with the quoted product", err)
	}
}

func TestListPins(t *testing.T) {
	w := newWorldAt(t, raftfsm.MaxFeature)
	w.Apply(raftfsm.ChangeSettings{PinTags: &[]string{"v*"}})
	tagged, untagged := w.push("app", "v1 good a tag=v1"), w.push("app", "1 good b")
	w.push("app", "1 failed c")
	want := func(pinned int) {
		t.Helper()
		page, err := w.Releases(t.Context(), api.ReleasesQuery{Product: "app"})
		if err != nil {
			t.Fatal(err)
		}
		if got := *page.Releases[0].Pins; got != (api.ReleasePins{Good: 2, Pinned: pinned, Release: true}) {
			t.Errorf("pins = %+v, want %d of 2", got, pinned)
		}
	}
	want(2)
	w.Apply(raftfsm.PinPackage{Package: untagged, Pinned: true})
	want(2)
	w.Apply(raftfsm.PinPackage{Package: tagged})
	want(1)
}
