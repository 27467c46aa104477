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
	"symkeep/internal/store/bucket/repo"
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

func TestRestoreFindsUnlinkedBackupBehindCorruptOne(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := foundMachine(t, raftfsm.MaxFeature)
		m.push("first", breakpad(1, 300))
		m.backUp()
		m.push("second", breakpad(2, 300))
		m.cutDuringBackup(catalog.CatalogPrefix)
		m.halt()
		m = m.fork()
		m.put(catalog.CatalogKey(time.Now().Add(time.Hour)), "corrupt")
		m.restores(2, true)
	})
}

func TestRestoreWithUnreadableBackupOfSecondCluster(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m := foundMachine(t, raftfsm.MaxFeature)
		m.push("first", breakpad(1, 300))
		m.backUp()
		newest := m.fsm.Bucket().Chain.Newest
		m.halt()
		other := catalog.CatalogKey(time.Now().Add(-time.Hour))
		m.objects.WriteObjection(t.Context(), repo.Objection{Against: newest.Number, From: "node n2", Backup: other})
		m.restores(1, false) // the backup has expired
		m.put(other, "corrupt")
		for _, archived := range []string{"", other} {
			m.server.Archived.Store(archived)
			if _, r := m.restores(1, true); !slices.Equal(r.UnknownContents, []string{other}) {
				t.Errorf("restore = %+v, want unknown contents in %s", r, other)
			}
		}
	})
}
