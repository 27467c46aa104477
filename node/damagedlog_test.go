package node

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/internal/cluster/raftstore"
)

func flipped(b []byte, bit int) []byte {
	b = bytes.Clone(b)
	b[bit/8] ^= 1 << (bit % 8)
	return b
}

// TestDamagedLog expects that a node with a damaged log entry stops when it is started, and that the other nodes continue.
func TestDamagedLog(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		opened := nodes[0].open("the-key", breakpad(91, 100))
		awaitHealthy(t, nodes...)
		victim := nodes[2]
		victim.stay()
		victim.halt()
		for name, rot := range map[string]func(entry []byte) []byte{
			"data":      func(e []byte) []byte { return flipped(e, 8*bytes.Index(e, []byte("the-key"))) },
			"no entry":  func(e []byte) []byte { return flipped(e, 7) },
			"cut short": func(e []byte) []byte { return e[:20] },
		} {
			repair := damageLog(t, victim, []byte("the-key"), rot)
			victim.start()
			err := victim.ends(20 * time.Second)
			if !errors.Is(err, raftstore.ErrDamaged) || !strings.Contains(errmsg.Line(err), "fsck --repair") {
				t.Fatalf("%s: Run of a node with a damaged entry = %v, want raftstore.ErrDamaged and what to do", name, err)
			}
			repair()
		}
		if got := nodes[0].open("the-key", breakpad(91, 100)); got != opened {
			t.Errorf("opened with the same key afterwards: %s, want %s", got, opened)
		}
	})
}

// TestDamagedLogAlone expects that the only node of a cluster continues with a damaged log entry, because no other node has
// the log.
func TestDamagedLogAlone(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := newTestNode(t, "n1")
		n.start()
		awaitHealthy(t, n)
		opened := n.open("the-key", breakpad(92, 100))
		n.stay()
		n.halt()
		damageLog(t, n, []byte("the-key"), func(e []byte) []byte { return flipped(e, 8*bytes.Index(e, []byte("the-key"))) })
		n.start()
		leaderOf(t, n)
		var as []catalog.Alarm
		eventually(t, 10*time.Second, func() bool {
			as = n.alarms.Current()
			return len(as) == 1 && strings.Contains(as[0].Text, "CRC-32C")
		}, func() string { return fmt.Sprintf("alarms %+v, want one of the damaged entry", as) })
		if got := n.open("the-key", breakpad(92, 100)); got != opened {
			t.Errorf("opened with the same key after damage to the log: %s, want %s", got, opened)
		}
	})
}

// damageLog damages the first entry that contains text in the log of a stopped node. The returned function repairs the entry.
func damageLog(t *testing.T, n *testNode, text []byte, rot func(entry []byte) []byte) (repair func()) {
	t.Helper()
	var key, entry []byte
	put := func(value func() []byte) {
		changeBucket(t, filepath.Join(n.cfg.DataDir, "raft", "raft.db"), "logs", func(b *bolt.Bucket) error {
			c := b.Cursor()
			for k, v := c.First(); k != nil && key == nil; k, v = c.Next() {
				if bytes.Contains(v, text) {
					key, entry = bytes.Clone(k), bytes.Clone(v)
				}
			}
			if key == nil {
				return fmt.Errorf("no entry with %q", text)
			}
			return b.Put(key, value())
		})
	}
	put(func() []byte { return rot(entry) })
	return func() { put(func() []byte { return entry }) }
}

// TestSnapshotAtStart expects that a node starts if its catalog is older than its snapshot, as after a crash during a restore.
func TestSnapshotAtStart(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, file := startCluster(t, 1)[0], breakpad(1, 100)
		n.push("app", file)
		if err := n.consensus().Raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		n.halt()
		if err := os.Remove(filepath.Join(n.cfg.DataDir, "fsm.db")); err != nil {
			t.Fatal(err)
		}
		n.start()
		awaitHealthy(t, n)
		n.serves(file)
	})
}
