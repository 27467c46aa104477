package share_test

import (
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/serve/share"
)

// A blob that the node lacks is downloaded once. While no peer has it, the alarm says so.
func TestDownload(t *testing.T) {
	eachForm(t, func(t *testing.T, n *node) {
		k, d := pdb("a.pdb", 1), n.pack("far", "a.pdb")
		offer := n.lose(d)
		n.publish(packageAt(1), d, k)
		s := n.start()
		s.awaitProblem("is missing a.pdb/" + k.StoreID() + " (cannot download the file")
		s.await("retries", func(st share.Status) bool {
			if st.Problem == "" || st.Backlog != 1 {
				t.Fatalf("during the retries, status = %+v, want the problem and one file", st)
			}
			return n.downloads.Load() > 3
		})
		offer()
		s.settle().stop()
		before := n.downloads.Load()
		n.sync()
		n.wantFile(n.pathOf(k), "far")
		if again := n.downloads.Load() - before; again != 0 {
			t.Errorf("%d downloads after a restart, want none", again)
		}
	})
}

// TestHangingBucket expects that only the cold files wait, and that the status shows it.
func TestHangingBucket(t *testing.T) {
	eachForm(t, func(t *testing.T, n *node) {
		const cold = 10
		secret, local, remote := pdb("secret.pdb", 1), pdb("local.pdb", 1), pdb("remote.pdb", 1)
		bucket := make(chan struct{})
		for i := range cold {
			n.publish(packageAt(1), n.makeCold(n.pack(fmt.Sprint("cold ", i), "cold.pdb"), bucket), pdb("cold.pdb", i))
		}
		n.publish(packageAt(2), n.pack("secret", "secret.pdb"), secret)
		s := n.start()
		s.awaitFile(n.pathOf(secret), true)

		onPeer := n.pack("remote", "remote.pdb")
		n.lose(onPeer)()
		s.push(packageAt(3), n.pack("local", "other.pdb"), local).push(packageAt(4), onPeer, remote).change(packageAt(2), catalog.StatePurged)
		s.await("only the cold files", func(st share.Status) bool { return st.Backlog == cold && !st.Comparing })
		n.wantTree(n.pathOf(local), n.pathOf(remote))
		if st := s.Status(); st.Problem != "" || st.Current() {
			t.Errorf("status = %+v, want a share that is behind, without an alarm yet", st)
		}

		n.skew.Add(int64(5 * time.Minute))
		s.push(packageAt(5), n.pack("more", "x"), pdb("more.pdb", 1)).awaitFile(n.pathOf(pdb("more.pdb", 1)), true) // this is no progress of the downloads
		s.awaitProblem("no progress for over 5 minutes")

		s.push(packageAt(6), n.pack("cold 0", "cold.pdb"), pdb("cold.pdb", 0)).awaitFile(n.pathOf(pdb("cold.pdb", 0)), true) // now it is local
		close(bucket)
		if s.settle(); len(n.tree()) != cold+3 {
			t.Errorf("tree = %q, want %d files", n.tree(), cold+3)
		}
	})
}

// TestPurgeDuringTask expects that a file which is on its way does not arrive.
func TestPurgeDuringTask(t *testing.T) {
	eachForm(t, func(t *testing.T, n *node) {
		bucket, quick := make(chan struct{}), pdb("quick.pdb", 1)
		n.publish("P", n.pack("quick", "quick.pdb"), quick)
		n.publish("P", n.makeCold(n.pack("slow", "slow.pdb"), bucket), pdb("slow.pdb", 1))
		s := n.start()
		s.await("one file and one download", func(share.Status) bool { return n.exists(n.pathOf(quick)) && n.downloads.Load() == 1 })
		s.change("P", catalog.StatePurged).settle()
		close(bucket)
		s.stop()
		n.wantTree()
	})
}

// TestPurgeWithoutRecord expects that the share finds the files of a package that it has not been told about before the purge.
func TestPurgeWithoutRecord(t *testing.T) {
	eachForm(t, func(t *testing.T, n *node) {
		k := pdb("a.pdb", 1)
		n.publish(packageAt(1), n.pack("public", "a.pdb"), k)
		s := n.start().settle()
		n.publish(packageAt(2), n.pack("secret", "a.pdb"), k)
		s.Changed(packageAt(1))
		s.settle()
		n.wantFile(n.pathOf(k), "secret")
		s.change(packageAt(2), catalog.StatePurged).settle()
		n.wantFile(n.pathOf(k), "public")
	})
}

// The file of a purged package goes, although the next file for its key cannot replace it.
func TestPurgedFileIsNotReplaced(t *testing.T) {
	eachForm(t, func(t *testing.T, n *node) {
		k, next := pdb("App.pdb", 1), n.pack("public", "App.pdb")
		n.publish(packageAt(1), next, k)
		n.publish(packageAt(2), n.pack("secret", "App.pdb"), k)
		n.sync()
		os.Remove(n.Path(next))
		n.become(packageAt(2), catalog.StatePurged) // while the node is down
		n.start().awaitProblem("cannot download")
		n.wantTree()
	})
}

func TestMoreFilesThanTheQueueHolds(t *testing.T) {
	share.LimitQueue(t, 2)
	n := newUnpacked(t, 1<<20)
	d := n.pack("content", "a.pdb")
	n.lose(d)()
	for i := range 20 {
		n.publish(packageAt(1), d, pdb("a.pdb", i))
	}
	if n.sync(); len(n.tree()) != 20 {
		t.Errorf("tree = %q, want 20 files", n.tree())
	}
}

// TestFullDisk expects that only hard links are made above the no-rebalance level.
func TestFullDisk(t *testing.T) {
	n := newNode(t)
	var room atomic.Int64
	n.room = room.Load
	link, remote, renamed := pdb("link.pdb", 1), pdb("remote.pdb", 1), pdb("renamed.pdb", 1)
	onPeer := n.pack("remote", "remote.pdb")
	n.lose(onPeer)()
	n.publish("P", n.pack("link", "link.pdb"), link)
	n.publish("P", onPeer, remote)
	n.publish("P", n.pack("renamed", "other.pdb"), renamed)
	s := n.start()
	s.await("two missing files", func(st share.Status) bool {
		return strings.Count(st.Problem, "not enough disk space") == 2 && !st.Comparing
	})
	if n.wantTree(at(link)); n.downloads.Load() != 0 {
		t.Errorf("%d downloads, want none", n.downloads.Load())
	}
	room.Store(1 << 20)
	s.settle()
	n.wantTree(at(link), at(remote), at(renamed))
}
