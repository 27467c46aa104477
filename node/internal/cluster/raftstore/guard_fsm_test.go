package raftstore

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// TestGuardedSnapshot expects no snapshot of a catalog that has not applied all entries, because Raft would assume that the
// snapshot includes them.
func TestGuardedSnapshot(t *testing.T) {
	fsm, err := raftfsm.Open(filepath.Join(t.TempDir(), "fsm.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { fsm.Close() })
	var doubt error
	g := NewGuard(Actions{FreeSpace: func(string) bool { return false }, Stop: func(error) {}, Disconnect: func() {}, CheckSnapshot: func() error { return doubt }})
	f := g.FSM(fsm)
	snap, err := f.Snapshot()
	if err != nil {
		t.Fatalf("Snapshot = %v, want one", err)
	}
	snap.Release()
	doubt = catalog.ErrUnavailable
	if _, err := f.Snapshot(); !errors.Is(err, doubt) {
		t.Errorf("Snapshot of a catalog in doubt = %v, want it refused", err)
	}
	g.fail(syscall.EIO)
	res := f.Apply(&raft.Log{Index: 3, Type: raft.LogCommand}).(raftfsm.Result)
	if res.Code != codeUnavailable || fsm.AppliedIndex() != 0 {
		t.Errorf("Apply on a broken disk = %+v at index %d, want %s and nothing applied", res, fsm.AppliedIndex(), codeUnavailable)
	}
	if snap, err := f.Snapshot(); err == nil {
		snap.Release()
		t.Error("Snapshot succeeded although entry 3 was not applied")
	}
}

// TestGuardedDamage expects that a catalog with damaged pages stops the node with an error that says what to do, and not
// with a panic.
func TestGuardedDamage(t *testing.T) {
	path := filepath.Join(t.TempDir(), "fsm.db")
	fsm, err := raftfsm.Open(path)
	if err == nil {
		err = fsm.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	addBranchPages(t, path)
	if fsm, err = raftfsm.Open(path); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { fsm.Close() })
	flipPageIDs(t, path)
	var failed error
	f := NewGuard(Actions{FreeSpace: func(string) bool { return false }, Stop: func(err error) { failed = err }, Disconnect: func() {}}).FSM(fsm)
	res := f.Apply(&raft.Log{Index: 3, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(raft.Configuration{})}).(raftfsm.Result)
	if res.Code != codeUnavailable || !errors.Is(failed, schema.ErrDamaged) || !strings.Contains(errmsg.Line(failed), "join as a new node") {
		t.Errorf("Apply over damaged pages = %+v, the node ends with %v; want %s, and what to do about a damaged catalog", res, failed, codeUnavailable)
	}
}

// addBranchPages adds rows to the bucket to which every command writes, so that it gets branch pages.
func addBranchPages(t *testing.T, path string) {
	t.Helper()
	db, err := bolt.Open(path, 0o600, &bolt.Options{Timeout: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bolt.Tx) (err error) {
		b := tx.Bucket([]byte("meta"))
		for i := uint32(0); i < 10_000 && err == nil; i++ {
			err = b.Put(binary.BigEndian.AppendUint32(nil, i), make([]byte, 100))
		}
		return err
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
}

// flipPageIDs changes a high bit in all page numbers of the branch pages, while a process has the file open. A page has a
// header of 16 bytes, with the kind after the page number. Then follow elements of 16 bytes, with a page number at the end.
func flipPageIDs(t *testing.T, path string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	flipped := 0
	for at := 0; at < len(b); at += os.Getpagesize() {
		const branch = 1
		if binary.LittleEndian.Uint16(b[at+8:]) != branch {
			continue
		}
		for i := range int(binary.LittleEndian.Uint16(b[at+10:])) {
			id := at + 16 + 16*i + 8 + 5 // bit 40
			if _, err := f.WriteAt([]byte{b[id] ^ 1}, int64(id)); err != nil {
				t.Fatal(err)
			}
			flipped++
		}
	}
	if flipped == 0 {
		t.Fatal("no branch page")
	}
}

// TestRestoresInARow expects that only snapshots count after which no entry was applied.
func TestRestoresInARow(t *testing.T) {
	var got []int
	g := NewGuard(Actions{Restored: func(times int, _ uint64) { got = append(got, times) }})
	for _, r := range [][2]uint64{{5, 100}, {100, 100}, {100, 120}, {130, 200}, {200, 200}} {
		g.countRestore(r[0], r[1])
	}
	if want := []int{1, 2, 3, 1, 2}; !reflect.DeepEqual(got, want) {
		t.Errorf("restores in a row = %v, want %v", got, want)
	}
}
