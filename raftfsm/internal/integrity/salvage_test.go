package integrity

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"
)

const salvageRows, salvagePageSize = 40, 1024

// twoTables returns a database with the tables a and b, each of which spans several pages.
func twoTables(t testing.TB) []byte {
	db, err := bolt.Open(filepath.Join(t.TempDir(), "db"), 0o600, &bolt.Options{PageSize: salvagePageSize, NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	db.Update(func(tx *bolt.Tx) error {
		for _, name := range []string{"a", "b"} {
			table, _ := tx.CreateBucket([]byte(name))
			for i := range salvageRows {
				table.Put(fmt.Append(nil, i), fmt.Appendf(nil, "row %s%02d%30s", name, i, ""))
			}
		}
		return nil
	})
	var file bytes.Buffer
	db.View(func(tx *bolt.Tx) error {
		_, err := tx.WriteTo(&file)
		return err
	})
	return file.Bytes()
}

func countSalvaged(t *testing.T, file []byte, table string) (rows int, complete bool) {
	section := io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file)))
	complete = Salvage(t.Context(), section, []byte(table), func(_, _ []byte) { rows++ })
	return rows, complete
}

func TestSalvageSkipsBadPage(t *testing.T) {
	file := twoTables(t)
	start := bytes.Index(file, []byte("row a20")) / salvagePageSize * salvagePageSize
	clear(file[start : start+salvagePageSize])
	remaining := bytes.Count(file, []byte("row a"))
	if rows, complete := countSalvaged(t, file, "a"); rows != remaining || complete {
		t.Errorf("corrupt table: %d rows, complete %t, want %d and false", rows, complete, remaining)
	}
	if rows, complete := countSalvaged(t, file, "b"); rows != salvageRows || !complete {
		t.Errorf("intact table: %d rows, complete %t, want %d and true", rows, complete, salvageRows)
	}
}

func FuzzSalvage(f *testing.F) {
	f.Add(twoTables(f))
	f.Fuzz(func(t *testing.T, file []byte) {
		if rows, _ := countSalvaged(t, file, "a"); rows > len(file)/elementSize {
			t.Errorf("%d rows from %d bytes", rows, len(file))
		}
	})
}
