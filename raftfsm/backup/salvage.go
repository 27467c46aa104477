package backup

import (
	"context"
	"encoding/json"
	"io"
	"os"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/internal/integrity"
	"symkeep/raftfsm/schema"
)

// SalvagePackages calls visit for every package that can still be read from a corrupt or truncated backup file, oldest first. It
// extracts the catalog into the empty file scratch. It returns true only if the list is reliable: the backup's hash is correct,
// every package row was readable, and their number matches the catalog's own count.
func SalvagePackages(ctx context.Context, r io.Reader, scratch *os.File, visit func(catalog.Package)) (complete bool) {
	_, readErr := read(r, scratch, nil) // whatever was extracted before an error is still useful
	stat, err := scratch.Stat()
	if err != nil {
		return false
	}
	file := io.NewSectionReader(scratch, 0, stat.Size())
	found := 0
	intact := integrity.Salvage(ctx, file, schema.BucketPackages, func(key, value []byte) {
		var row schema.PackageRow
		if err := json.Unmarshal(value, &row); err != nil || string(row.ID) != string(key) {
			return
		}
		if _, err := catalog.ParsePackageID(string(key)); err == nil {
			found++
			visit(row.Package)
		}
	})
	return readErr == nil && intact && found == countedPackages(ctx, file)
}

// countedPackages returns the number of packages according to the catalog's head row, or -1 if that row is unreadable.
func countedPackages(ctx context.Context, file *io.SectionReader) int {
	var row []byte
	integrity.Salvage(ctx, file, schema.BucketMeta, func(key, value []byte) {
		if string(key) == string(schema.KeyHead) {
			row = value
		}
	})
	var head schema.Head
	if err := json.Unmarshal(row, &head); err != nil {
		return -1
	}
	total := 0
	for _, n := range head.States {
		total += n
	}
	return total
}
