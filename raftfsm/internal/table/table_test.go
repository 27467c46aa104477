package table

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/s2"
	bolt "go.etcd.io/bbolt"
)

var update = flag.Bool("update", false, "rewrite golden files")

const testPackages, testFiles = 60, 3

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func packageID(n int) string     { return fmt.Sprintf("01JD3Z%020d", n) }
func fileKey(pkg, no int) string { return packageID(pkg) + "\x00\x00\x00" + string(rune(no)) }

// digest returns values that resemble endOfGroup and blockMarker.
func digest(n int) string {
	return strings.Repeat([]string{"\x00\x00", "\xff\x00", "\xff\xff"}[n%3], 16)
}

func candidate(index string, pkg, no int) string {
	length := binary.BigEndian.AppendUint16(nil, uint16(len(index)))
	return string(length) + index + "\xff\xff\xff\xff" + digest(pkg+no) + fileKey(pkg, no)
}

// testKey returns a valid key for a bucket. variant is 0 to 3.
func testKey(bucket string, pkg, no, variant int) string {
	switch {
	case bucket == "refs":
		return digest(variant) + fileKey(pkg, no)
	case bucket == "names":
		return "app.so"[:variant] + "\x00" + fileKey(pkg, no)
	case bucket == "findings":
		return packageID(variant) + "\x00\x00\x00\x00\x00\x00\x00\x07\x00\x00\x00" + string(rune(pkg)) + "\x00\x00\x00" + string(rune(no))
	case variant == 0:
		return candidate("\x03buildid\x02", pkg, no)
	}
	return candidate("\x08"+packageID(pkg)+"\x04"+[]string{"/a.c", "/b.c", "/a.cc"}[variant-1], pkg, no)
}

type write func(*bolt.Tx) error

func enableBlocks(tx *bolt.Tx) error {
	_, err := tx.CreateBucket(NumbersBucket)
	return err
}

func newDB(t *testing.T) *bolt.DB {
	db, err := bolt.Open(filepath.Join(t.TempDir(), "db"), 0o600, &bolt.Options{NoSync: true, NoGrowSync: true, PageSize: 1024})
	check(t, err)
	t.Cleanup(func() { db.Close() })
	check(t, db.Update(func(tx *bolt.Tx) error {
		for name := range layouts {
			tx.CreateBucket([]byte(name))
		}
		files, err := tx.CreateBucket(filesBucket)
		for pkg := range testPackages {
			for no := range testFiles {
				files.Put([]byte(fileKey(pkg, no)), []byte(digest(pkg+no)))
			}
		}
		return err
	}))
	return db
}

func apply(t *testing.T, db *bolt.DB, writes ...write) {
	check(t, db.Update(func(tx *bolt.Tx) error {
		for _, w := range writes {
			check(t, w(tx))
		}
		return nil
	}))
}

func put(bucket, key, value string) write {
	return func(tx *bolt.Tx) error { return Put(tx, []byte(bucket), []byte(key), []byte(value)) }
}

func remove(bucket, key string) write {
	return func(tx *bolt.Tx) error { return Delete(tx, []byte(bucket), []byte(key)) }
}

func storedBytes(db *bolt.DB, bucket string) string {
	var out strings.Builder
	db.View(func(tx *bolt.Tx) error {
		return tx.Bucket([]byte(bucket)).ForEach(func(k, v []byte) error {
			_, err := fmt.Fprintf(&out, "%s %x %x\n", bucket, k, v)
			return err
		})
	})
	return out.String()
}

// TestBehavesLikeSortedMap also checks that the stored bytes do not depend on transaction boundaries, which differ between nodes.
func TestBehavesLikeSortedMap(t *testing.T) {
	for bucket := range layouts {
		for plainRounds := range 2 {
			t.Run(fmt.Sprint(bucket, plainRounds), func(t *testing.T) {
				random := rand.New(rand.NewPCG(1, uint64(plainRounds)))
				db, replica := newDB(t), newDB(t)
				model := map[string]string{}
				for round, puts := range []int{30, 600, 600, 20, 600, 600, 0} {
					writes := randomWrites(random, bucket, model, puts)
					if round == plainRounds {
						writes = slices.Insert(writes, 0, enableBlocks)
					}
					apply(t, db, writes...)
					for batch := range slices.Chunk(writes, 7) {
						apply(t, replica, batch...)
					}
					if storedBytes(db, bucket) != storedBytes(replica, bucket) {
						t.Fatalf("round %d: smaller transactions store different bytes", round)
					}
					db.View(func(tx *bolt.Tx) error {
						compareWithModel(t, tx, []byte(bucket), model, random)
						return nil
					})
				}
				if left := storedBytes(db, bucket); left != "" {
					t.Errorf("entries remain after deleting every row:\n%s", left)
				}
			})
		}
	}
}

// randomWrites deletes a range of rows, which empties whole pages, and then changes random rows. Without puts it deletes all rows.
func randomWrites(random *rand.Rand, bucket string, model map[string]string, puts int) (writes []write) {
	keys := slices.Sorted(maps.Keys(model))
	if puts > 0 {
		keys = keys[random.IntN(len(keys)/2+1):][:len(keys)/2]
	}
	for _, key := range keys {
		writes = append(writes, remove(bucket, key))
		delete(model, key)
	}
	for range puts {
		key := testKey(bucket, random.IntN(testPackages), random.IntN(testFiles), random.IntN(4))
		size := random.IntN(4)
		switch n := random.IntN(100); {
		case n < 20:
			writes = append(writes, remove(bucket, key))
			delete(model, key)
			continue
		case n == 20:
			size = random.IntN(maxBytes)
		}
		model[key] = strings.Repeat(fmt.Sprint(random.IntN(100)), size)
		writes = append(writes, put(bucket, key, model[key]))
	}
	return writes
}

func compareWithModel(t *testing.T, tx *bolt.Tx, bucket []byte, model map[string]string, random *rand.Rand) {
	keys := slices.Sorted(maps.Keys(model))
	expect := func(move string, i int, k, v []byte) {
		want := ""
		if i >= 0 && i < len(keys) {
			want = keys[i]
		}
		if string(k) != want || string(v) != model[want] {
			t.Fatalf("%s = %q, %.20q, want %q, %.20q", move, k, v, want, model[want])
		}
	}
	var retained [][2][]byte
	check(t, CheckEach(tx, bucket, func(k, v []byte) error {
		retained = append(retained, [2][]byte{k, v})
		return nil
	}))
	for i, r := range append(retained, [2][]byte{}) {
		expect("CheckEach", i, r[0], r[1])
	}
	c := OpenBucket(tx.Bucket(bucket))
	k, v := c.First()
	expect("First", 0, k, v)
	k, v = c.Last()
	expect("Last", len(keys)-1, k, v)
	for range 150 {
		key := testKey(string(bucket), random.IntN(testPackages), random.IntN(testFiles), random.IntN(4))
		want, exists := model[key]
		if got := Get(tx, bucket, []byte(key)); string(got) != want || (got != nil) != exists {
			t.Fatalf("Get(%q) = %.20q, want %.20q, %t", key, got, want, exists)
		}
		prefix := key[:random.IntN(len(key)+1)] + "\xff\xff"[:random.IntN(3)]
		at, _ := slices.BinarySearch(keys, prefix)
		end, _ := slices.BinarySearch(keys, prefix+strings.Repeat("\xff", 50))
		if got := c.Count([]byte(prefix)); got != end-at {
			t.Fatalf("Count(%q) = %d, want %d", prefix, got, end-at)
		}
		k, v = c.Seek([]byte(prefix))
		expect("Seek", at, k, v)
		for step := 0; step < 20 && k != nil; step++ {
			if random.IntN(2) == 0 {
				k, v = c.Next()
				at++
			} else {
				k, v = c.Prev()
				at--
			}
			expect("Next or Prev", at, k, v)
		}
	}
}

// TestGolden pins the stored bytes, including where blocks split. Nodes that differ here would report diverged catalogs.
func TestGolden(t *testing.T) {
	db := newDB(t)
	apply(t, db, enableBlocks)
	got := ""
	for _, bucket := range slices.Sorted(maps.Keys(layouts)) {
		for pkg := range 40 {
			value := fmt.Sprintf("value %d", pkg*pkg)
			apply(t, db, put(bucket, testKey(bucket, pkg, 0, 0), value), put(bucket, testKey(bucket, pkg, 1, 1), ""))
		}
		long := strings.Repeat(fmt.Sprintf("%x", sha256.Sum256(nil)), 130)
		apply(t, db, remove(bucket, testKey(bucket, 31, 0, 0)), put(bucket, testKey(bucket, 5, 2, 1), long))
		got += storedBytes(db, bucket)
	}
	got += storedBytes(db, string(NumbersBucket))
	const path = "testdata/level16.golden"
	if *update {
		check(t, os.WriteFile(path, []byte(got), 0o644))
	}
	want, err := os.ReadFile(path)
	check(t, err)
	if got != string(want) {
		t.Errorf("the stored bytes differ from %s:\n%s", path, got)
	}
}

func FuzzBlock(f *testing.F) {
	f.Add(new(block).encode([]row{{7, []byte("suffix"), nil}, {3, []byte("suffix"), []byte("value")}}))
	f.Fuzz(func(t *testing.T, stored []byte) {
		var first, second block
		if first.decode(stored) != nil {
			return
		}
		check(t, second.decode(first.encode(first.rows)))
		if len(first.rows) == 0 || !reflect.DeepEqual(first.rows, second.rows) {
			t.Errorf("rows %v decode as %v", first.rows, second.rows)
		}
	})
}

func FuzzSnappy(f *testing.F) {
	for _, gap := range []int{0, 60, 2039, 2040, 65527, 65528} { // around the limits of copy offsets
		f.Add([]byte("abcdefgh" + strings.Repeat("-", gap) + "abcdefgh"))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if got, err := s2.Decode(nil, appendSnappy(nil, data)); err != nil || !bytes.Equal(got, data) {
			t.Errorf("%.100q decodes as %.100q, %v", data, got, err)
		}
	})
}
