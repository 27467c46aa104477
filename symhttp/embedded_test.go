package symhttp_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/files/embedded"
)

// A recordedSearch is what the catalog says about every file.
type recordedSearch struct {
	search catalog.SourceSearch
	err    error
}

func (r recordedSearch) SourceSearch(catalog.Candidate) (catalog.SourceSearch, error) {
	return r.search, r.err
}

// A resultCache outlives the servers of a test.
type resultCache struct{ entries sync.Map }

func (c *resultCache) Get(blob catalog.Digest, variant string) []byte {
	entry, _ := c.entries.Load(blob.String() + variant)
	content, _ := entry.([]byte)
	return content
}

func (c *resultCache) Put(blob catalog.Digest, variant string, entry []byte) error {
	c.entries.Store(blob.String()+variant, entry)
	return nil
}

// TestSearchesForSource asks for a file without a token, and again after a restart. Only a file without a valid record is searched, once.
func TestSearchesForSource(t *testing.T) {
	t.Parallel()
	const served, withheld = http.StatusOK, http.StatusNotFound
	no, yes := catalog.SourceSearch{Version: embedded.Version}, catalog.SourceSearch{Version: embedded.Version, Found: true}
	for name, tt := range map[string]struct {
		recorded recordedSearch
		embeds   bool
		status   int
		searches int32
	}{
		"recorded no":              {recordedSearch{search: no}, false, served, 0},
		"recorded yes":             {recordedSearch{search: yes}, true, withheld, 0},
		"old package":              {recordedSearch{}, false, served, 1},
		"old package with sources": {recordedSearch{}, true, withheld, 1},
		"no of another version":    {recordedSearch{search: catalog.SourceSearch{Version: embedded.Version + 1}}, true, withheld, 1},
		"catalog fails":            {recordedSearch{no, errors.New("corrupt")}, true, withheld, 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.add(t, "foo.pdb", []byte("Microsoft C/C++ MSF 7.00\r\n\x1aDS\x00\x00\x00"+strings.Repeat("\x00", 4096)), pdbKey)
			w.access = catalog.Access{API: true}
			var searches atomic.Int32
			var results resultCache
			for run := range 2 {
				p := w.public(t)
				p.Verdicts, p.Results = tt.recorded, &results
				p.EmbedsSource = func(context.Context, io.ReaderAt, int64) (bool, error) {
					searches.Add(1)
					return tt.embeds, nil
				}
				status := ask(t, start(t, testConfig(), p), "GET", pdbPath).StatusCode
				if status != tt.status || searches.Load() != tt.searches {
					t.Errorf("run %d: status %d after %d searches, want %d after %d", run, status, searches.Load(), tt.status, tt.searches)
				}
			}
		})
	}
}
