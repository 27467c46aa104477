package misses_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"symkeep/internal/serve/misses"
	"symkeep/internal/symid"
)

// TestConcurrent counts, lists and removes at the same time. All clients request each key.
func TestConcurrent(t *testing.T) {
	const clients, keys = 8, 50
	c := misses.New()
	var all sync.WaitGroup
	for i := range clients {
		all.Go(func() {
			for k := range keys {
				name := fmt.Sprintf("app%d.pdb", k)
				add(c, lookup(t, name+"/"+guid+"1/"+name), client(i), start)
				c.Remove([]symid.Key{{Kind: symid.KindPDB, Artifact: symid.Debuginfo, Name: "other"}})
			}
			c.All(start.Add(time.Second))
		})
	}
	all.Wait()
	got := counts(c.All(start))
	for path, n := range got {
		if n != clients {
			t.Errorf("count of %s = %d, want %d", path, n, clients)
		}
	}
	if len(got) != keys {
		t.Errorf("%d keys, want %d", len(got), keys)
	}
}
