package raftstore

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/errmsg"
)

// TestChecksum expects that an entry is read unchanged, and that each changed bit is detected. An entry without a checksum
// is accepted, because the first entry of a log has none.
func TestChecksum(t *testing.T) {
	entry := &raft.Log{Index: 77, Term: 3, Type: raft.LogCommand, Data: []byte("\x10\x01{}"), AppendedAt: time.Unix(9, 0)}
	sealed := addChecksum(entry)
	if entry.Extensions != nil {
		t.Errorf("addChecksum left %x in the entry that raft goes on with", entry.Extensions)
	}
	if got := fmt.Sprintf("%x", sealed.Extensions); got != "0189828da8" {
		t.Errorf("sum = %s, want that of raftfsm/FORMAT.md, 0189828da8", got)
	}
	read := *sealed
	if err := removeChecksum(77, &read); err != nil || fmt.Sprint(read) != fmt.Sprint(*entry) {
		t.Errorf("removeChecksum = %+v, %v, want %+v", read, err, *entry)
	}
	damaged := map[string]raft.Log{}
	for bit := range 64 {
		l := *sealed
		l.Index ^= 1 << bit
		damaged[fmt.Sprint("index ", bit)] = l
		l = *sealed
		l.Term ^= 1 << bit
		damaged[fmt.Sprint("term ", bit)] = l
	}
	for bit := range 8 {
		l := *sealed
		l.Type ^= 1 << bit
		damaged[fmt.Sprint("type ", bit)] = l
	}
	for bit := range 8 * len(sealed.Data) {
		l := *sealed
		l.Data = flipped(l.Data, bit)
		damaged[fmt.Sprint("data ", bit)] = l
	}
	for bit := range 8 * len(sealed.Extensions) {
		l := *sealed
		l.Extensions = flipped(l.Extensions, bit)
		damaged[fmt.Sprint("sum ", bit)] = l
	}
	shorter := *sealed
	shorter.Data = shorter.Data[:len(shorter.Data)-1]
	damaged["shorter"] = shorter
	for name, l := range damaged {
		if err := removeChecksum(77, &l); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: removeChecksum = %v, want ErrDamaged", name, err)
		}
	}
	old := *entry
	if err := removeChecksum(77, &old); err != nil {
		t.Errorf("removeChecksum of an entry without a sum = %v", err)
	}
}

func flipped(b []byte, bit int) []byte {
	b = bytes.Clone(b)
	b[bit/8] ^= 1 << (bit % 8)
	return b
}

// TestDamagedLogPages expects that opening a log with damaged pages always returns. If the log needs the page, the error
// says what to do.
func TestDamagedLogPages(t *testing.T) {
	path := filepath.Join(t.TempDir(), "raft.db")
	store, err := openLog(path)
	if err != nil {
		t.Fatal(err)
	}
	var entries []*raft.Log
	for i := range uint64(400) {
		entries = append(entries, &raft.Log{Index: i + 1, Term: 1, Data: make([]byte, 300)})
	}
	if err := errors.Join(store.StoreLogs(entries), store.Close()); err != nil {
		t.Fatal(err)
	}
	sound, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	random := rand.New(rand.NewPCG(1, 2))
	refused := map[string]int{}
	open := func(what string, content []byte) {
		t.Helper()
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		store, err := openLog(path)
		switch {
		case err == nil:
			if err := store.Close(); err != nil {
				t.Errorf("%s: Close = %v", what, err)
			}
		case errors.Is(err, ErrDamaged) && strings.Contains(errmsg.Line(err), "join as a new node"):
			refused[what]++
		default:
			t.Errorf("%s: openLog = %v, want ErrDamaged and what to do", what, err)
		}
	}
	pageSize := os.Getpagesize()
	for at := 2 * pageSize; at < len(sound); at += pageSize { // after the two meta pages
		zeros := bytes.Clone(sound)
		clear(zeros[at:][:pageSize])
		open("page of zeros", zeros)
		open("bit of a page's head", flipped(sound, 8*at+random.IntN(8*16)))
		open("bit of a page's table", flipped(sound, 8*at+random.IntN(8*256)))
	}
	for _, at := range []int{16, 20, 40} { // positions in the magic number, in the version, and in the part with a checksum
		metas := bytes.Clone(sound)
		metas[at]++
		metas[pageSize+at]++
		open("both meta pages", metas)
	}
	open("end is missing", sound[:3*pageSize])
	open("a start alone", sound[:100])
	open("no bbolt", bytes.Repeat([]byte("no"), 4*pageSize))
	for _, what := range []string{"both meta pages", "a start alone", "no bbolt", "page of zeros", "bit of a page's head", "bit of a page's table", "end is missing"} {
		if refused[what] == 0 {
			t.Errorf("%s: was never refused", what)
		}
	}
	t.Log(refused)
}
