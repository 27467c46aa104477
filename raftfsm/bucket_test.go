package raftfsm_test

import (
	"fmt"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

var coldSettings = catalog.BucketSettings{URL: "s3://symbols", KeepLocalMillis: 1000, Versioned: true}

// samplesBucket has the commands of level 11.
var samplesBucket = []raftfsm.Command{
	raftfsm.SetBucket{Number: 1, Settings: coldSettings, Replace: true, TakeOver: true},
	raftfsm.MarkObjects{Marks: []catalog.ObjectMark{{Bucket: 1, Digest: dig(1), Gen: 2, Packed: dig(2), From: catalog.ObjectPresent, To: catalog.ObjectCold}}},
	raftfsm.RecordBucketTasks{Number: 1, AskBackup: true, AskCompare: true, Versioned: new(true), Upload: &catalog.BucketRun{Index: 7, Key: "k", Bytes: 9},
		Compare: &catalog.BucketRun{Index: 8, Lost: 1, Listed: 2, Sampled: 3, Bad: 4, Deleted: 5, Unknown: 6}},
}

func TestOldBlobsHaveNoTime(t *testing.T) {
	w := newCluster(t)
	w.ok(raftfsm.RaiseFeature{Level: levelBucket - 1})
	if w.upload(1, 1); w.blob(1).AddedAt != 0 {
		t.Errorf("the row has a field that old nodes do not write: %+v", w.blob(1))
	}
}

// mark tries to give blob n a state, and expects the state that it has afterwards.
func (w *world) mark(n int, to, want catalog.ObjectState) {
	w.t.Helper()
	w.ok(raftfsm.MarkObjects{Marks: []catalog.ObjectMark{w.blob(n).Mark(w.fsm.Bucket().Number, to)}})
	if got := w.blob(n).ObjectState(); got != want {
		w.t.Fatalf("blob %d is %s after the mark %s, want %s", n, got, to, want)
	}
	w.check()
}

// newColdCluster returns a catalog in which only the bucket has blob 1.
func newColdCluster(t *testing.T) *world {
	w := newCluster(t)
	w.ok(raftfsm.RaiseFeature{Level: levelBucket})
	w.ok(raftfsm.SetBucket{Settings: coldSettings})
	w.good(1, 1, 1, key("a.pdb", 1))
	w.mark(1, catalog.ObjectPresent, catalog.ObjectPresent)
	w.mark(1, catalog.ObjectCold, catalog.ObjectPresent) // too new
	w.pass(1000)
	w.mark(1, catalog.ObjectCold, catalog.ObjectCold)
	if holders := w.blob(1).Holders; len(holders) > 0 {
		t.Fatalf("a cold blob has the holders %v", holders)
	}
	return w
}

func TestBucketWithOnlyCopy(t *testing.T) {
	w := newColdCluster(t)
	if _, under := w.fsm.UnderReplicated(3, 0); under != 0 || w.fsm.Counts().Blobs != 1 {
		t.Errorf("%d of %d blobs lack copies, want 0 of 1", under, w.fsm.Counts().Blobs)
	}
	other := raftfsm.SetBucket{Number: 1, Replace: true, Settings: catalog.BucketSettings{URL: "s3://other"}}
	w.refuse(other, catalog.ErrConflict)
	w.mark(1, catalog.ObjectPresent, catalog.ObjectPresent)
	w.refuse(raftfsm.SetBucket{Number: 1}, catalog.ErrConflict)
	w.outcome(receipt(1, node1))
	w.ok(other)
	w.ok(raftfsm.MarkObjects{Marks: []catalog.ObjectMark{w.blob(1).Mark(1, catalog.ObjectPresent)}}) // a late upload to the first bucket
	if w.blob(1).InBucket || w.fsm.Bucket().BucketCounts != (catalog.BucketCounts{}) {
		t.Errorf("the new bucket has blobs: %+v", w.fsm.Bucket())
	}
}

func TestBucketSkipsOutdatedMarks(t *testing.T) {
	w := newColdCluster(t)
	for _, change := range []func(*catalog.ObjectMark){
		func(m *catalog.ObjectMark) { m.Gen++ },
		func(m *catalog.ObjectMark) { m.Packed = dig(7) },
		func(m *catalog.ObjectMark) { m.From = catalog.ObjectPresent },
	} {
		m := w.blob(1).Mark(1, catalog.ObjectAbsent)
		change(&m)
		if w.ok(raftfsm.MarkObjects{Marks: []catalog.ObjectMark{m}}); !w.blob(1).Cold {
			t.Fatalf("%+v had an effect", m)
		}
	}
}

func TestBucketPushOfColdBlob(t *testing.T) {
	w := newColdCluster(t)
	w.ok(open(2))
	w.ok(raftfsm.AddFiles{Package: pkg(2), Files: []raftfsm.FileEntry{listing("b.pdb", 1)}})
	if n := most(w, 3); n != 0 {
		t.Errorf("%d blobs lack copies before the upload, want 0", n)
	}
	r := receipt(1, node1)
	r.Packed.SHA256 = dig(77)
	if out := w.outcome(r); out.Refused != raftfsm.RefusedPacked {
		t.Errorf("one copy in another form: %+v, want it refused", out)
	}
	r.Holders = append(r.Holders, node2)
	if out := w.outcome(r); out.Refused != "" || w.blob(1).InBucket {
		t.Errorf("two copies in another form: %+v, %+v, want a blob that has to be uploaded", out, w.blob(1))
	}
	w.pass(1000)
	w.mark(1, catalog.ObjectPresent, catalog.ObjectPresent)
	w.mark(1, catalog.ObjectCold, catalog.ObjectPresent) // the push is still running
}

func TestBucketLosesFiles(t *testing.T) {
	w := newColdCluster(t)
	w.ok(raftfsm.SetBucket{Number: 1, Replace: true, LoseFiles: true})
	if w.check(); w.blob(1).HasCopy() || w.blob(1).Cold || most(w, 1) != 1 {
		t.Errorf("want a lost blob: %+v", w.blob(1))
	}
	w.ok(raftfsm.SetBucket{Number: 2, Settings: coldSettings})
	w.mark(1, catalog.ObjectPresent, catalog.ObjectPresent)
}

func TestFormerDisks(t *testing.T) {
	for level, want := range map[int]int{raftfsm.PreviousFeature: 0, raftfsm.MaxFeature: catalog.MaxFormerDisks} {
		w := newCluster(t)
		w.ok(raftfsm.RaiseFeature{Level: level})
		for i := range catalog.MaxFormerDisks + 2 {
			w.ok(raftfsm.SetBucket{Number: w.fsm.Bucket().Number, Replace: true, Settings: catalog.BucketSettings{URL: "/mnt/backup"}})
			link := catalog.ChainLink{Number: 1, State: dig(i), Key: fmt.Sprint(i)}
			w.ok(raftfsm.RecordChain{Number: w.fsm.Bucket().Number, Append: &link})
		}
		b := w.fsm.Bucket()
		w.ok(raftfsm.SetBucket{Number: b.Number, Settings: b.BucketSettings}) // stays on the disk
		if disks := w.fsm.Bucket().FormerDisks; len(disks) != want || want > 0 && disks[want-1].Key != fmt.Sprint(want) {
			t.Errorf("level %d records the disks %+v, want the last %d", level, disks, want)
		}
	}
}
