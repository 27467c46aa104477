package validation

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/validate"
	"symkeep/internal/validate/exempt"
	"symkeep/node/nodetest/childtest"
	"symkeep/node/nodetest/clustertest"
	"symkeep/raftfsm"
)

// A farm is a catalog with two validating nodes, in virtual time.
type farm struct {
	*clustertest.Cluster
	t      *testing.T
	pushes int
	blobs  sync.Map // packed bytes by digest

	waiversOf func(context.Context, string) (exempt.Waivers, error)
}

func runFarm(t *testing.T, test func(*testing.T, *farm)) {
	synctest.Test(t, func(t *testing.T) {
		f := &farm{Cluster: clustertest.NewAt(t, raftfsm.MaxFeature), t: t}
		test(t, f)
		f.checkFacts()
	})
}

// start runs the validators until the test ends.
func (f *farm) start() {
	for _, self := range []catalog.NodeID{"a", "b"} {
		f.Apply(raftfsm.PutMember{Member: catalog.Member{ID: self, Name: string(self), PeerAddr: string(self) + ":1", HTTPAddr: "a:1", GossipAddr: "a:2"}})
		v := newTestValidator(f.t, f.Cluster, childtest.Command(f.t, "none"))
		v.cfg.Self, v.cfg.WaiversOf = self, f.waiversOf
		fetchFrom(f.t, v, blobServer{blob: func(_ context.Context, d catalog.Digest) (io.ReadCloser, int64, error) {
			stored, _ := f.blobs.Load(d)
			packed := stored.([]byte)
			return io.NopCloser(bytes.NewReader(packed)), int64(len(packed)), nil
		}})
		var running sync.WaitGroup
		running.Go(func() { v.Run(f.t.Context()) })
		f.t.Cleanup(running.Wait)
	}
}

// pack makes an ELF fixture available to the validators.
func (f *farm) pack(name string) catalog.Receipt {
	raw, err := os.ReadFile(filepath.Join("../../../../internal/symfile/elf/testdata", name))
	if err != nil {
		f.t.Fatal(err)
	}
	file, err := os.Create(filepath.Join(f.t.TempDir(), name))
	if err != nil {
		f.t.Fatal(err)
	}
	defer file.Close()
	w, err := cab.NewWriter(file, cab.Options{RawSize: int64(len(raw)), Name: name})
	if err != nil {
		f.t.Fatal(err)
	}
	w.Write(raw) // Close reports an error
	info, err := w.Close()
	if err != nil {
		f.t.Fatal(err)
	}
	packed, err := os.ReadFile(file.Name())
	if err != nil {
		f.t.Fatal(err)
	}
	f.blobs.Store(catalog.Digest(info.RawSHA256), packed)
	return catalog.Receipt{
		Digest: info.RawSHA256, RawSize: info.RawSize, Holders: []catalog.NodeID{clustertest.Self, clustertest.Away},
		Packed: catalog.Packed{SHA256: info.PackedSHA256, Size: info.PackedSize, Container: catalog.ContainerCab},
	}
}

// push commits a package with one fixture, and a policy that denies some codes.
func (f *farm) push(product, name string, deny ...string) catalog.PackageID {
	f.pushes++
	id := catalog.PackageID(fmt.Sprintf("01JD3Z%020d", f.pushes))
	blob := f.pack(name)
	f.Apply(raftfsm.OpenPackage{
		ID: id, IdempotencyKey: string(id), Product: product, Version: "1", LeaseMillis: catalog.PackageLease.Milliseconds(),
		Policy: catalog.Policy{Deny: deny}.Ref(),
	})
	f.Apply(raftfsm.AddFiles{Package: id, Files: []raftfsm.FileEntry{{Path: name, Size: blob.RawSize, SHA256: blob.Digest}}})
	f.Apply(raftfsm.PutReceipts{Receipts: []catalog.Receipt{blob}})
	f.Apply(raftfsm.CommitPackage{Package: id, Files: 1})
	return id
}

// hold claims a package for a member that never finishes. The result returns it to the queue.
func (f *farm) hold(id catalog.PackageID) raftfsm.ReleaseClaim {
	token := f.Apply(raftfsm.ClaimValidation{Package: id, Node: clustertest.Away}).Index
	return raftfsm.ReleaseClaim{Package: id, Token: token}
}

// expect gives the validators time to work, and then checks the state of packages.
func (f *farm) expect(want catalog.State, ids ...catalog.PackageID) {
	f.t.Helper()
	time.Sleep(5 * time.Second)
	for _, id := range ids {
		p, err := f.FSM.Package(id)
		if err != nil || p.State != want {
			f.t.Fatalf("package %s is %s, %v, want %s", id, p.State, err, want)
		}
	}
}

func TestOvertakingPackageWaits(t *testing.T) {
	runFarm(t, func(t *testing.T, f *farm) {
		beforeDebug := f.push("app", "tiny.stripped", validate.CodeNoLines)
		f.hold(f.push("app", "split5.so")) // unrelated, and never finishes
		releaseDebug := f.hold(f.push("app", "tiny.debug"))
		needsLines := f.push("app", "tiny.stripped", validate.CodeNoLines)
		needsDWZ := f.push("app", "alt.so")
		otherProduct := f.push("shop", "tiny.stripped", validate.CodeNoLines)
		needsNothing := f.push("app", "tiny.stripped", validate.CodePrivate) // so it needs no lines
		f.start()
		f.expect(catalog.StateCommitted, needsLines, needsDWZ)
		f.expect(catalog.StateFailed, beforeDebug, otherProduct)
		f.expect(catalog.StateGood, needsNothing)

		index := f.FSM.AppliedIndex()
		time.Sleep(time.Minute)
		if commands := f.FSM.AppliedIndex() - index; commands > 0 {
			t.Errorf("waiting packages caused %d commands, want none", commands)
		}
		f.Apply(releaseDebug)
		f.expect(catalog.StateGood, needsLines, needsDWZ)
	})
}

func TestEarlierPackageLacksTheFile(t *testing.T) {
	runFarm(t, func(_ *testing.T, f *farm) {
		release := f.hold(f.push("app", "tiny.symtab"))
		program := f.push("app", "tiny.stripped", validate.CodeNoLines)
		f.start()
		f.expect(catalog.StateCommitted, program)
		f.Apply(release)
		f.expect(catalog.StateFailed, program)
	})
}

func TestEarlierPackageGetsStuck(t *testing.T) {
	runFarm(t, func(_ *testing.T, f *farm) {
		debug := f.push("app", "tiny.debug")
		crash := func(release raftfsm.ReleaseClaim) {
			release.Died = true
			f.Apply(release)
		}
		crash(f.hold(debug))
		crash(f.hold(debug))
		lastAttempt := f.hold(debug)
		program := f.push("app", "tiny.stripped", validate.CodeNoLines)
		f.start()
		f.expect(catalog.StateCommitted, program)
		crash(lastAttempt)
		f.expect(catalog.StateStuck, debug)
		f.expect(catalog.StateFailed, program)
	})
}

// TestEarlierPackageStalls expects the time limit to restart when the queue advances, and not to add up for several packages.
func TestEarlierPackageStalls(t *testing.T) {
	fulltest.Only(t)
	runFarm(t, func(t *testing.T, f *farm) {
		releaseOther := f.hold(f.push("shop", "split5.so"))
		debug := f.push("app", "tiny.debug")
		f.hold(debug)
		var programs []catalog.PackageID
		for range 3 {
			programs = append(programs, f.push("app", "tiny.stripped", validate.CodeNoLines))
		}
		f.start()
		time.Sleep(2 * time.Minute)
		f.Apply(releaseOther)
		time.Sleep(maxQueueStall - time.Minute)
		f.expect(catalog.StateCommitted, programs...)
		time.Sleep(time.Minute)
		f.expect(catalog.StateFailed, programs...)
		file, err := f.FSM.Files(programs[2], -1, 1)
		if got := fmt.Sprint(file); err != nil || !strings.Contains(got, string(debug)) || !strings.Contains(got, "package retry") {
			t.Errorf("files = %s, %v, want a finding that names the earlier package and the remedy", got, err)
		}
	})
}

// TestOtherErrorsDoNotWait expects an immediate verdict for a package that fails even with the missing file.
func TestOtherErrorsDoNotWait(t *testing.T) {
	noLines := catalog.FileReport{Findings: []catalog.Finding{{Code: validate.CodeNoLines, Severity: catalog.Error}}}
	other := []catalog.Finding{{Code: "GEN-HTML", Severity: catalog.Error}}
	missing := map[missingFinding]missingFile{{0, validate.CodeNoLines}: {}}
	for _, report := range []validate.Report{
		{Files: []catalog.FileReport{noLines, {Findings: other}}},
		{Files: []catalog.FileReport{noLines}, Findings: other},
	} {
		if _, finding := fatalMissingFile(&report, missing); finding != nil {
			t.Errorf("fatalMissingFile(%+v) = %+v, want nil", report, finding)
		}
	}
}
