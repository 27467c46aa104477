package raftfsm_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/errmsg"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
)

// newestMeta returns the page numbers of the root table and of the list of free pages in a bbolt file.
func newestMeta(file []byte) (root, freelist uint64) {
	field := func(page, offset int) uint64 { return binary.NativeEndian.Uint64(file[page*os.Getpagesize()+offset:]) }
	page := 0
	if field(1, 64) > field(0, 64) {
		page = 1
	}
	return field(page, 32), field(page, 48)
}

// TestCorruptFileGivesAdvice opens corrupt files in each way that a node and fsck do, one after the other.
func TestCorruptFileGivesAdvice(t *testing.T) {
	w := filled(t)
	w.close()
	read := func() []byte {
		content, err := os.ReadFile(w.path)
		if err != nil {
			t.Fatal(err)
		}
		return content[:min(len(content), 1<<20)]
	}
	withList := read()
	db, err := bolt.Open(w.path, 0o600, &bolt.Options{NoFreelistSync: true})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(db.Update(func(*bolt.Tx) error { return nil }), db.Close()); err != nil {
		t.Fatal(err)
	}
	withoutList := read()
	overwrite := func(file []byte, pages ...uint64) []byte {
		file = slices.Clone(file)
		for _, page := range pages {
			copy(file[int(page)*os.Getpagesize():], bytes.Repeat([]byte{0xff}, 64))
		}
		return file
	}
	root, freelist := newestMeta(withList)
	rootWithoutList, _ := newestMeta(withoutList)
	for name, content := range map[string][]byte{
		"root page":                   overwrite(withList, root),
		"root page without free list": overwrite(withoutList, rootWithoutList),
		"free list":                   overwrite(withList, freelist),
		"meta pages":                  overwrite(withList, 0, 1),
		"truncated":                   withList[:3*os.Getpagesize()],
		"truncated to one page":       withList[:os.Getpagesize()],
	} {
		path := filepath.Join(t.TempDir(), "fsm.db")
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		raftfsm.CompactFrom(path, 0, math.MaxInt64, slog.New(slog.DiscardHandler))
		if _, err := raftfsm.Open(path); !errors.Is(err, schema.ErrDamaged) || !strings.Contains(errmsg.Line(err), "restore a backup") {
			t.Errorf("%s: Open = %v, want ErrDamaged with advice", name, err)
		}
		if _, err := raftfsm.OpenChecked(t.Context(), path); !errors.Is(err, schema.ErrDamaged) {
			t.Errorf("%s: OpenChecked = %v, want ErrDamaged", name, err)
		}
	}
}

// TestCloseWritesFreelist expects that a stop during a long read doesn't make the next start read the whole file.
func TestCloseWritesFreelist(t *testing.T) {
	w := newCluster(t)
	raftfsm.EditFile(w.fsm, func(tx *bolt.Tx) error {
		tx.DB().NoFreelistSync = true
		return nil
	})
	w.close()
	content, err := os.ReadFile(w.path)
	if _, freelist := newestMeta(content); err != nil || freelist == math.MaxUint64 {
		t.Errorf("the closed file has no list of free pages (%v)", err)
	}
}
