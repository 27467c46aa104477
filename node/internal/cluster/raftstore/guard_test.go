package raftstore

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"symkeep/internal/errmsg"
)

// A brokenStore is a store whose writes fail while err is set.
type brokenStore struct {
	*raft.InmemStore
	err error
}

func (s *brokenStore) StoreLogs(es []*raft.Log) error {
	if s.err != nil {
		return s.err
	}
	return s.InmemStore.StoreLogs(es)
}

func (s *brokenStore) SetUint64(key []byte, v uint64) error {
	if s.err != nil {
		return s.err
	}
	return s.InmemStore.SetUint64(key, v)
}

// TestGuard expects that space is freed once on a full disk. If the write still fails, the Guard disconnects the node before
// Raft gets the error, and writes nothing afterwards.
func TestGuard(t *testing.T) {
	full := fmt.Errorf("write raft.db: %w", syscall.ENOSPC)
	for _, tt := range []struct {
		name  string
		err   error
		freed bool
		ends  string
	}{
		{"no error", nil, false, ""},
		{"full, and some space can be freed", full, true, ""},
		{"full", full, false, "no space left on device; free or add disk space"},
		{"broken", syscall.EIO, true, "disk failure"},
	} {
		store := &brokenStore{InmemStore: raft.NewInmemStore(), err: tt.err}
		var said []string
		var g *Guard
		g = NewGuard(Actions{
			FreeSpace: func(string) bool {
				if tt.freed {
					store.err = nil
				}
				return tt.freed
			},
			Stop: func(err error) { said = append(said, errmsg.Line(err)) },
			Disconnect: func() {
				said = append(said, "disconnected")
				if g.mu.TryLock() { // otherwise other goroutines cannot see the failure yet
					defer g.mu.Unlock()
					if g.failure != nil {
						t.Errorf("%s: a write of another goroutine is answered before the node is disconnected", tt.name)
					}
				}
			},
		})
		logs, votes := g.Log(store), g.Votes(store)
		if err := votes.SetUint64([]byte("CurrentTerm"), 7); err != nil {
			t.Errorf("%s: SetUint64 = %v, want nil: raft panics otherwise", tt.name, err)
		}
		err := logs.StoreLog(&raft.Log{Index: 1})
		if (err == nil) != (tt.ends == "") {
			t.Errorf("%s: StoreLog = %v", tt.name, err)
		}
		if tt.ends == "" {
			if term, _ := store.GetUint64([]byte("CurrentTerm")); term != 7 || len(said) > 0 {
				t.Errorf("%s: term %d, said %q, want 7 and nothing", tt.name, term, said)
			}
			continue
		}
		if len(said) != 2 || said[0] != "disconnected" || !strings.Contains(said[1], tt.ends) {
			t.Errorf("%s: said %q, want it disconnected and then ended with %q", tt.name, said, tt.ends)
		}
		store.err = nil // there is space again, but too late
		if err := logs.StoreLog(&raft.Log{Index: 2}); err == nil {
			t.Errorf("%s: StoreLog of a disconnected node succeeded", tt.name)
		}
		if last, _ := store.LastIndex(); last != 0 {
			t.Errorf("%s: the log of a disconnected node ends at %d", tt.name, last)
		}
	}
}

// TestGuardedLog expects that Raft reads the entries that it wrote, without checksums. A damaged entry stops the node if the
// other nodes can continue without it.
func TestGuardedLog(t *testing.T) {
	store, err := raftboltdb.NewBoltStore(filepath.Join(t.TempDir(), "raft.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	alone, failed, disconnected := false, error(nil), 0
	log := NewGuard(Actions{
		Stop:       func(err error) { failed = err },
		Disconnect: func() { disconnected++ },
		UseDamaged: func(error) bool { return alone },
	}).Log(store)
	if err := log.StoreLogs([]*raft.Log{{Index: 1, Term: 1, Data: []byte("one")}, {Index: 2, Term: 1, Data: []byte("two")}}); err != nil {
		t.Fatal(err)
	}
	rotten := addChecksum(&raft.Log{Index: 2, Term: 1, Data: []byte("two")})
	rotten.Data = []byte("twp")
	if err := store.StoreLog(rotten); err != nil {
		t.Fatal(err)
	}
	var e raft.Log
	if err := log.GetLog(1, &e); err != nil || string(e.Data) != "one" || e.Extensions != nil {
		t.Errorf("GetLog(1) = %+v, %v, want what was stored", e, err)
	}
	if err := log.GetLog(3, &e); !errors.Is(err, raft.ErrLogNotFound) || failed != nil {
		t.Errorf("GetLog(3) = %v, the node ends with %v, want raft.ErrLogNotFound alone", err, failed)
	}
	alone = true
	if err := log.GetLog(2, &e); err != nil || failed != nil {
		t.Errorf("GetLog of a damaged entry = %v, the node ends with %v, want it to go on where it is alone", err, failed)
	}
	alone = false
	if err := log.GetLog(2, &e); err != nil || e.Index != 2 || e.Type != raft.LogNoop || !errors.Is(failed, ErrDamaged) || disconnected != 1 || !strings.Contains(failed.Error(), "log index 2") || !strings.Contains(errmsg.Line(failed), "join as a new node") {
		t.Errorf("GetLog of a damaged entry = %+v, %v, the node is cut off %d times and ends with %v; want nothing that raft panics on, and what to do", e, err, disconnected, failed)
	}
}
