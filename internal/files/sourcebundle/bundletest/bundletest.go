// Package bundletest writes source bundles for tests, in the layout of sentry-cli.
package bundletest

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// Sources returns a bundle with the given texts, by their paths in debug information.
func Sources(texts map[string]string) []byte {
	members, entries := map[string]string{}, map[string]map[string]string{}
	for i, source := range slices.Sorted(maps.Keys(texts)) {
		name := fmt.Sprintf("files/%d", i)
		members[name], entries[name] = texts[source], map[string]string{"type": "source", "path": source}
	}
	files, _ := json.Marshal(entries) // it cannot fail for strings
	members["manifest.json"] = fmt.Sprintf(`{"files":%s,"arch":"x86_64"}`, files)
	return Members(members)
}

// Members returns a bundle with exactly the given members, by name.
func Members(members map[string]string) []byte {
	b := bytes.NewBufferString("SYSB\x02\x00\x00\x00")
	z := zip.NewWriter(b)
	z.SetOffset(int64(b.Len()))
	for _, name := range slices.Sorted(maps.Keys(members)) {
		w, _ := z.Create(name) // writes to memory do not fail
		_, _ = w.Write([]byte(members[name]))
	}
	_ = z.Close()
	return b.Bytes()
}
