package node

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/testenv/memnet"
	"symkeep/internal/upstream"
)

// A filledDisk has 200 MB, of which a test chooses the used part.
type filledDisk struct {
	blobstore.OS
	used atomic.Int64
}

func (d *filledDisk) fill(percent float64) { d.used.Store(int64(percent * 2e6)) }

func (d *filledDisk) Usage(string) (used, avail int64, err error) {
	used = d.used.Load()
	return used, 200e6 - used, nil
}

// answersCrash checks that the answer for a crash in the module of a Breakpad file contains a text.
func (n *testNode) answersCrash(f content, want string) {
	n.t.Helper()
	stacks, err := n.c.Symbolicate(n.t.Context(), api.Crash{
		Modules: []api.CrashModule{{Name: f.path, Keys: []api.ModuleKey{{Role: api.KeySym, Q: f.lookup()[1:]}}}},
		Threads: []api.CrashThread{{Frames: []api.CrashFrame{{Offset: 0x1004}}}},
	})
	if got, _ := json.Marshal(stacks); err != nil || !strings.Contains(string(got), want) {
		n.t.Errorf("crash in %s on %s = %s, %v, want %s", f.path, n.cfg.Name, got, err, want)
	}
}

func TestNearlyFullDisk(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n, disk := newTestNode(t, "n1"), new(filledDisk)
		n.cfg.fs = disk
		n.start()
		awaitHealthy(t, n)
		own, foreign := breakpad(1, 100), breakpad(2, 100)
		n.push("own", own)
		v, remove := addVendor(t, []*testNode{n}, symbolStore)
		defer remove()
		v.offer(foreign.lookup(), foreign.bytes)
		upload := func() error {
			_, err := n.c.SymbolicateFile(t.Context(), api.CrashFile{Name: "crash.txt", Size: -1}, strings.NewReader("lib1.so+0x1004\n"))
			return err
		}

		disk.fill(99.5)
		const reason = "node n1: the disk is too full"
		n.answersCrash(own, reason)
		n.answersCrash(foreign, reason)
		n.explains(foreign.lookup(), upstream.Failed, reason)
		wantError(t, "upload of a crash", upload(), catalog.ErrFull)
		if got := fmt.Sprint(n.confirmed().Reasons); !strings.Contains(got, "no space for symbolication") {
			t.Errorf("reasons of the status = %s, want the outage", got)
		}

		disk.fill(98)
		for range 2 {
			n.serves(foreign)
			n.answersCrash(own, `"function":"main"`)
			n.answersCrash(foreign, `"function":"main"`)
			time.Sleep(2 * time.Second)
		}
		v.wantRequests(foreign.path, 1)
		wantIndexes(t, []*testNode{n}, 2, 0, 0)
		if err := upload(); err != nil || n.disk.Status().Exhausted {
			t.Errorf("upload of a crash = %v with the disk %+v, want stacks", err, n.disk.Status())
		}
	})
}

// TestPeersOfFullDisk expects that other nodes build and fetch the files for which the first node in the order has no space.
func TestPeersOfFullDisk(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes, disks := []*testNode{newTestNode(t, "n1"), newTestNode(t, "n2")}, make([]filledDisk, 2)
		nodes[0].cfg.fs, nodes[1].cfg.fs = &disks[0], &disks[1]
		nodes[0].start()
		nodes[1].cfg.Join = []string{nodes[0].gossip.Addr()}
		nodes[1].start()
		awaitHealthy(t, nodes...)
		own, small, large := breakpad(1, 100<<10), breakpad(2, 100), breakpad(2, 1200<<10) // the last two have the same key
		nodes[0].push("own", own)
		v, remove := addVendor(t, nodes, symbolStore)
		v.offer(large.lookup(), small.bytes)

		first := 0
		if nodes[0].repl.Owners(own.digest())[0] != nodes[0].id.Node {
			first = 1
		}
		disks[first].fill(98.9) // enough for the index, but not for its build
		nodes[first].symbolicates(own, inMain)
		wantIndexes(t, nodes, 1, 1, 0)
		disks[first].fill(0)

		nodes[0].serves(small)
		home, _ := homeOf(t, nodes, small)
		remove() // with its cached file
		v, remove = addVendor(t, nodes, symbolStore)
		defer remove()
		v.offer(large.lookup(), large.bytes)
		disks[home].fill(98.45) // enough for a small file
		nodes[home].serves(large)
	})
}
