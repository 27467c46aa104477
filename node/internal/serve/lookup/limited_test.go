package lookup_test

import (
	"bytes"
	"net/http"
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/partstest"
)

// TestLimitedToken pushes other bytes under the id of another product.
func TestLimitedToken(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.StartWithoutLines(t)
		pushLimited := func(version string, f partstest.File) (catalog.Package, []catalog.File) {
			p, _ := n.PushWith(catalog.Limit{"other"}, "other", version, f)
			files, err := n.FSM.Files(p.ID, -1, 1)
			if err != nil {
				t.Fatal(err)
			}
			return p, files
		}
		ours := partstest.Breakpad(1, 100)
		theirs := partstest.File{Path: ours.Path, Bytes: append(bytes.Clone(ours.Bytes), "PUBLIC 9000 0 other\n"...)}
		n.Push("ours", ours)
		st, files := pushLimited("theirs", theirs)
		if f := files[0]; st.State != catalog.StateGood || len(f.Findings) != 1 || !strings.Contains(f.Findings[0].Message, `product "app"`) {
			t.Errorf("package is %s with %+v, want good, and a warning that names the owner", st.State, f)
		}
		n.Serves(ours)

		// The image of the limited token comes first. The validator must not rank the later image below it.
		image := symfiletest.PE{Timestamp: 7, TextName: ".a"}
		_, files = pushLimited("first", partstest.File{Path: "a.exe", Bytes: image.Bytes()})
		image.TextName = ".b"
		own := partstest.File{Path: "a.exe", Bytes: image.Bytes()}
		n.Push("later", own)
		if status, body := n.Get("/" + files[0].Keys[0].Paths()[0]); status != http.StatusOK || !bytes.Equal(body, own.Bytes) {
			t.Errorf("GET of the image = %d, want the file from the token without a limit", status)
		}
	})
}
