package node

import (
	"bytes"
	"fmt"
	"os"
	"sync"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
)

// TestAlteredAtOnce expects that packages with variants of one program are good, even if several nodes validate them at the
// same time.
func TestAlteredAtOnce(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		awaitHealthy(t, nodes...)
		linked, err := os.ReadFile("../internal/symfile/elf/testdata/tiny.so")
		if err != nil {
			t.Fatal(err)
		}
		var ids []catalog.PackageID
		var variants []content
		for i := range nodes {
			c := content{"bin/tiny.so", append(bytes.Clone(linked), make([]byte, i)...)}
			ids, variants = append(ids, nodes[0].open(fmt.Sprint("variant ", i), c)), append(variants, c)
		}
		var all sync.WaitGroup
		for i, n := range nodes {
			all.Go(func() { n.commit(ids[i], variants[i]) })
		}
		all.Wait()
		for i, id := range ids {
			if st := nodes[0].await(id); st.State != catalog.StateGood {
				t.Errorf("variant %d is %s, want good", i, st.State)
			}
		}
	})
}
