package node

import (
	"bytes"
	"compress/gzip"
	"net/http"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/testenv/memnet"
)

func gzipOf(b []byte) *bytes.Buffer {
	var archive bytes.Buffer
	z := gzip.NewWriter(&archive)
	z.Write(b)
	z.Close()
	return &archive
}

// pushLimited pushes a file in an archive, with a token that is limited to one product.
func (n *testNode) pushLimited(product, key string, f content) (api.PackageStatus, []catalog.File) {
	n.t.Helper()
	_, token := n.addToken(access.API, catalog.Grant{Role: catalog.RolePusher, Products: []string{product}})
	ctx := access.WithCaller(n.t.Context(), access.Caller{Token: token})
	r, err := n.ingester.OpenPackage(ctx, api.OpenRequest{IdempotencyKey: key, Product: product, Version: "1"})
	if err != nil {
		n.t.Fatal(err)
	}
	archive := gzipOf(f.bytes)
	if _, err := n.ingester.AddArchive(ctx, upload.Archive{Package: r.Package, Name: f.path + ".gz", Size: int64(archive.Len())}, archive); err != nil {
		n.t.Fatal(err)
	}
	n.commit(r.Package, f)
	st := n.await(r.Package)
	files, err := n.fsm.Files(r.Package, -1, 1)
	if err != nil {
		n.t.Fatal(err)
	}
	return st, files
}

// TestLimitedToken pushes other bytes under the id of another product.
func TestLimitedToken(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startClusterWithoutLines(t, 1)[0]
		ours := breakpad(1, 100)
		theirs := content{ours.path, append(bytes.Clone(ours.bytes), "PUBLIC 9000 0 other\n"...)}
		n.push("ours", ours)
		st, files := n.pushLimited("other", "theirs", theirs)
		if f := files[0]; st.State != catalog.StateGood || len(f.Findings) != 1 || !strings.Contains(f.Findings[0].Message, `product "app"`) {
			t.Errorf("package is %s with %+v, want good, and a warning that names the owner", st.State, f)
		}
		n.serves(ours)

		// The image of the limited token comes first. The validator must not rank the later image below it.
		image := symfiletest.PE{Timestamp: 7, TextName: ".a"}
		_, files = n.pushLimited("other", "first", content{"a.exe", image.Bytes()})
		image.TextName = ".b"
		own := content{"a.exe", image.Bytes()}
		n.push("later", own)
		if status, body := n.get("/" + files[0].Keys[0].Paths()[0]); status != http.StatusOK || !bytes.Equal(body, own.bytes) {
			t.Errorf("GET of the image = %d, want the file from the token without a limit", status)
		}
	})
}
