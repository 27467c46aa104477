package ingest

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/node/cluster/clustertest"
)

// TestArchivesWait expects that an archive waits while maxArchives are received, but not for long.
func TestArchivesWait(t *testing.T) {
	c := clustertest.New(t)
	synctest.Test(t, func(t *testing.T) {
		g := newTestIngester(nil)
		g.fsm, g.cluster = c.FSM, c
		for range maxArchives {
			g.archives <- struct{}{}
		}
		add := func() error {
			_, err := g.AddArchive(t.Context(), upload.Archive{Package: "01ARZ3NDEKTSV4RRFFQ69G5FAV", Name: "a.zip"}, strings.NewReader(""))
			return err
		}
		began := time.Now()
		if err := add(); !errors.Is(err, catalog.ErrUnavailable) || time.Since(began) != archiveWait {
			t.Errorf("AddArchive beside %d others = %v after %s, want ErrUnavailable after %s", maxArchives, err, time.Since(began), archiveWait)
		}
		time.AfterFunc(time.Second, func() { <-g.archives })
		if err := add(); !errors.Is(err, catalog.ErrNotFound) { // the archive got its turn, but the package does not exist
			t.Errorf("AddArchive after another one ended = %v, want ErrNotFound", err)
		}
	})
}
