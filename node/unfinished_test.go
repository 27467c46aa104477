package node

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
)

// wantVersions checks how many versions the list of a product's releases has.
func (n *testNode) wantVersions(product string, want int) {
	n.t.Helper()
	page, err := n.c.Releases(n.t.Context(), api.ReleasesQuery{Product: product})
	if page.Total != want || err != nil && !errors.Is(err, catalog.ErrNotFound) {
		n.t.Errorf("versions of %s = %+v, %v, want %d", product, page, err, want)
	}
}

// wantGaps checks version 1 of the product app.
func (n *testNode) wantGaps(when string, want int) {
	n.t.Helper()
	r, err := n.c.CheckRelease(n.t.Context(), api.ReleaseRequest{Product: "app", Version: "1"})
	if err != nil || len(r.Gaps) != want {
		n.t.Errorf("%s: gaps = %+v, %v, want %d", when, r.Gaps, err, want)
	}
}

func TestUploadWithoutBinariesLeavesNoGap(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		n.push("good", breakpad(1, 100))
		notes := content{"notes.txt", []byte("hello")}
		valid := archiveOf(t, breakpad(2, 100))
		for name, archive := range map[string][]byte{
			"text file": archiveOf(t, notes), "empty file": archiveOf(t, content{"app.pdb", nil}), "corrupt zip": valid[:len(valid)-30],
		} {
			if added, _ := n.putArchive(n.open(name), "upload.zip", archive); added.Files > 0 {
				t.Fatalf("%s: the archive was accepted", name)
			}
			n.wantGaps(name, 0)
		}
		n.open("listed text", notes)
		n.openAs(api.OpenRequest{IdempotencyKey: "other version", Product: "app", Version: "2"})
		n.wantGaps("no binary is listed", 0)
		n.wantVersions("app", 1)
		n.pass(catalog.PackageLease + time.Minute)
		n.wantGaps("all have expired", 0)
		n.wantVersions("app", 1)
	})
}

func TestRefusedUploadIsNotListed(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		n.push("good", breakpad(1, 100))
		for _, id := range []catalog.PackageID{n.open("interrupted", breakpad(2, 100)), n.open("refused")} {
			if err := n.c.Discard(t.Context(), id, api.DeleteRequest{}); err != nil {
				t.Fatal(err)
			}
		}
		for _, q := range []api.PackagesQuery{{}, {Limit: 1}, {Search: "app"}, {State: catalog.StateExpired}} {
			page, err := n.c.Packages(t.Context(), q)
			if err != nil || page.Total == nil || *page.Total != 2 {
				t.Errorf("Packages(%+v) = %+v, %v, want a total of 2", q, page, err)
			}
		}
	})
}

func TestInterruptedPushIsGapUntilDiscarded(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		good := n.push("good", breakpad(1, 100))
		listed, archive := n.open("listed", breakpad(2, 100)), n.open("archive")
		n.wantGaps("a binary is listed", 1)
		packed := archiveOf(t, breakpad(3, 200_000))
		body := io.MultiReader(bytes.NewReader(packed[:len(packed)/2]), iotest.ErrReader(io.ErrClosedPipe))
		req, _ := http.NewRequest("PUT", n.c.Base()+"/api/v1/packages/"+string(archive)+"/archives/a.zip", body)
		req.ContentLength = int64(len(packed))
		if resp, err := n.web.Do(req); err == nil {
			resp.Body.Close()
			t.Fatal("the upload was not interrupted")
		}
		time.Sleep(time.Second)
		n.wantGaps("an archive was interrupted", 2)

		if err := n.c.Discard(t.Context(), listed, api.DeleteRequest{By: "ann"}); err != nil {
			t.Fatal(err)
		}
		n.wantGaps("one is discarded", 1)
		n.pass(catalog.PackageLease + time.Minute)
		n.wantGaps("the other has expired", 1)
		if _, page := n.get("/ui/packages/" + string(archive)); !bytes.Contains(page, []byte(">Discard</button>")) {
			t.Errorf("the page has no button:\n%s", page)
		}
		resp, err := n.web.PostForm(n.c.Base()+"/ui/packages/"+string(archive)+"/discard", nil)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		n.wantGaps("both are discarded", 0)
		wantError(t, "discard a good package", n.c.Discard(t.Context(), good, api.DeleteRequest{}), catalog.ErrConflict)
	})
}
