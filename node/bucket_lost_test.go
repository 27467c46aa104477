package node

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
	"symkeep/raftfsm/schema"
)

// backUpAltered changes the catalog of a stopped machine, and returns an unchecked backup of it, as older versions saved them.
func (m machine) backUpAltered(change func(*bolt.Tx) error) string {
	m.t.Helper()
	path := filepath.Join(m.cfg.DataDir, "fsm.db")
	db, err := bolt.Open(path, 0o600, nil)
	if err != nil {
		m.t.Fatal(err)
	}
	db.Update(change)
	db.Close()
	fsm, err := raftfsm.OpenReadOnly(path)
	if err != nil {
		m.t.Fatal(err)
	}
	defer fsm.Close()
	w, err := backup.New(fsm, time.Now())
	if err != nil {
		m.t.Fatal(err)
	}
	defer w.Close()
	var file bytes.Buffer
	w.WriteTo(&file)
	return file.String()
}

func TestRestoreNamesLostPackages(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		origin := foundMachine(t, raftfsm.MaxFeature)
		origin.push("first", breakpad(1, 300))
		origin.backUp()
		second, third := origin.push("second", breakpad(2, 300)), origin.push("third", breakpad(3, 300))
		origin.purge(origin.push("purged", breakpad(4, 300)))
		origin.backUp()
		newest := origin.fsm.Bucket().Chain.Newest.Key
		intact := origin.read(newest)
		origin.halt()
		inconsistent := origin.fork().backUpAltered(func(tx *bolt.Tx) error {
			key, _ := tx.Bucket(schema.BucketCandidates).Cursor().First()
			return tx.Bucket(schema.BucketCandidates).Delete(key)
		})
		badRow := origin.fork().backUpAltered(func(tx *bolt.Tx) error {
			return tx.Bucket(schema.BucketPackages).Put([]byte(second), []byte("{"))
		})
		both := slices.Sorted(slices.Values([]catalog.PackageID{second, third}))
		for _, tt := range []struct {
			name, content string
			lost          []catalog.PackageID
			unknown       []string
			alarm         string
		}{
			{"inconsistent", inconsistent, both, nil, string(second)},
			{"corrupt package row", badRow, []catalog.PackageID{third}, []string{newest}, string(third)},
			{"wrong hash", inconsistent[:len(inconsistent)-4] + "abcd", both, []string{newest}, "cannot be identified"},
			{"truncated", intact[:20], nil, []string{newest}, "cannot be identified"},
		} {
			m := origin.fork()
			m.put(newest, tt.content)
			fresh, r, _ := m.restoreAndServe(nil)
			var lost []catalog.PackageID
			for _, p := range r.LostPackages {
				lost = append(lost, p.ID)
			}
			if !slices.Equal(lost, tt.lost) || !slices.Equal(r.UnknownContents, tt.unknown) {
				t.Fatalf("%s: restore = %+v, want the lost packages %v and unknown contents in %v", tt.name, r, tt.lost, tt.unknown)
			}
			if alarms := fmt.Sprint(fresh.fsm.Alarms()); !strings.Contains(alarms, tt.alarm) {
				t.Errorf("%s: alarms = %s, want %q", tt.name, alarms, tt.alarm)
			}
			fresh.halt()
		}
	})
}
