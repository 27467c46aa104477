//go:build slow

package sourcebundle_test

import (
	"fmt"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/files/container"
	"symkeep/internal/files/sourcebundle/bundletest"
)

func TestLimits(t *testing.T) {
	var entries strings.Builder
	for i := range catalog.MaxSourceFiles {
		fmt.Fprintf(&entries, `"%d":{"path":"a"},`, i)
	}
	zeros := strings.Repeat("\x00", catalog.MaxSourceFile)
	for want, bundle := range map[string][]byte{
		"more than 200000 files": withManifest(`{"files":{` + entries.String() + `"last":{}}}`),
		"bytes in manifest.json": withManifest(strings.Repeat(" ", 32<<20+1)),
		"per compressed byte":    bundletest.Sources(map[string]string{"/a": zeros, "/b": zeros, "/c": zeros}),
	} {
		if _, err := read(t, bundle); !container.Faulty(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("Walk = %v, want a faulty bundle with %q", err, want)
		}
	}
	if texts, err := read(t, bundletest.Sources(map[string]string{"/large.c": zeros + "\n", "/small.c": "a"})); err != nil || len(texts) != 1 {
		t.Errorf("Walk = %d files, %v, want only the small one", len(texts), err)
	}
}
