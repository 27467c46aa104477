package packages_test

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"testing"
	"testing/iotest"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/partstest"
)

// wantVersions checks how many versions the list of a product's releases has.
func wantVersions(n *partstest.Server, product string, want int) {
	n.T.Helper()
	page, err := n.API.Releases(n.T.Context(), api.ReleasesQuery{Product: product})
	if page.Total != want || err != nil && !errors.Is(err, catalog.ErrNotFound) {
		n.T.Errorf("versions of %s = %+v, %v, want %d", product, page, err, want)
	}
}

// wantGaps checks version 1 of the product app.
func wantGaps(n *partstest.Server, when string, want int) {
	n.T.Helper()
	r, err := n.API.CheckRelease(n.T.Context(), api.ReleaseRequest{Product: "app", Version: "1"})
	if err != nil || len(r.Gaps) != want {
		n.T.Errorf("%s: gaps = %+v, %v, want %d", when, r.Gaps, err, want)
	}
}

func TestUploadWithoutBinariesLeavesNoGap(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		n.Push("good", partstest.Breakpad(1, 100))
		notes := partstest.File{Path: "notes.txt", Bytes: []byte("hello")}
		valid := partstest.ArchiveOf(t, partstest.Breakpad(2, 100))
		for name, archive := range map[string][]byte{
			"text file": partstest.ArchiveOf(t, notes), "empty file": partstest.ArchiveOf(t, partstest.File{Path: "app.pdb", Bytes: nil}), "corrupt zip": valid[:len(valid)-30],
		} {
			if added, _ := n.PutArchive(n.Open(name), "upload.zip", archive); added.Files > 0 {
				t.Fatalf("%s: the archive was accepted", name)
			}
			wantGaps(n, name, 0)
		}
		n.Open("listed text", notes)
		n.OpenAs(api.OpenRequest{IdempotencyKey: "other version", Product: "app", Version: "2"})
		wantGaps(n, "no binary is listed", 0)
		wantVersions(n, "app", 1)
		n.Cluster.Pass(catalog.PackageLease + time.Minute)
		wantGaps(n, "all have expired", 0)
		wantVersions(n, "app", 1)
	})
}

func TestRefusedUploadIsNotListed(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		n.Push("good", partstest.Breakpad(1, 100))
		for _, id := range []catalog.PackageID{n.Open("interrupted", partstest.Breakpad(2, 100)), n.Open("refused")} {
			if err := n.API.Discard(t.Context(), id, api.DeleteRequest{}); err != nil {
				t.Fatal(err)
			}
		}
		for _, q := range []api.PackagesQuery{{}, {Limit: 1}, {Search: "app"}, {State: catalog.StateExpired}} {
			page, err := n.API.Packages(t.Context(), q)
			if err != nil || page.Total == nil || *page.Total != 2 {
				t.Errorf("Packages(%+v) = %+v, %v, want a total of 2", q, page, err)
			}
		}
	})
}

func TestInterruptedPushIsGapUntilDiscarded(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		good := n.Push("good", partstest.Breakpad(1, 100))
		listed, archive := n.Open("listed", partstest.Breakpad(2, 100)), n.Open("archive")
		wantGaps(n, "a binary is listed", 1)
		packed := partstest.ArchiveOf(t, partstest.Breakpad(3, 200_000))
		body := io.MultiReader(bytes.NewReader(packed[:len(packed)/2]), iotest.ErrReader(io.ErrClosedPipe))
		req, _ := http.NewRequest("PUT", n.API.Base()+"/api/v1/packages/"+string(archive)+"/archives/a.zip", body)
		req.ContentLength = int64(len(packed))
		if resp, err := n.Web.Do(req); err == nil {
			resp.Body.Close()
			t.Fatal("the upload was not interrupted")
		}
		time.Sleep(time.Second)
		wantGaps(n, "an archive was interrupted", 2)

		if err := n.API.Discard(t.Context(), listed, api.DeleteRequest{By: "ann"}); err != nil {
			t.Fatal(err)
		}
		wantGaps(n, "one is discarded", 1)
		n.Cluster.Pass(catalog.PackageLease + time.Minute)
		wantGaps(n, "the other has expired", 1)
		if _, page := n.Get("/ui/packages/" + string(archive)); !bytes.Contains(page, []byte(">Discard</button>")) {
			t.Errorf("the page has no button:\n%s", page)
		}
		resp, err := n.Web.PostForm(n.API.Base()+"/ui/packages/"+string(archive)+"/discard", nil)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		wantGaps(n, "both are discarded", 0)
		wantPage(n, "/ui/packages/"+string(archive), "<strong>Discarded.")
		wantPage(n, "/ui/packages?state=expired", ">discarded<")
		partstest.WantError(t, "discard a good package", n.API.Discard(t.Context(), good, api.DeleteRequest{}), catalog.ErrConflict)
	})
}
