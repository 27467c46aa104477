//go:build linux

package e2e

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"symkeep/e2e/internal/shareaudit"
)

// TestDelWithShare imports the transactions 1, 3 and 4, which a share numbers 1, 2 and 3.
func TestDelWithShare(t *testing.T) {
	t.Parallel()
	dir := diskDir(t)
	store, lines := filepath.Join(dir, "old"), ""
	for _, no := range []int{1, 3, 4} {
		m := shareaudit.Module{Name: "app", No: no}
		r := m.Request(shareaudit.FullPDB)
		write(t, filepath.Join(store, r.Name, r.ID, r.Name), string(m.Bytes(shareaudit.FullPDB)))
		write(t, filepath.Join(store, "000Admin", fmt.Sprintf("%010d", no)), fmt.Sprintf(`"%s\%s","C:\b\app.pdb"`+"\r\n", r.Name, r.ID))
		lines += fmt.Sprintf(`%010d,add,file,03/01/2019,10:00:00,"app","v%d","",`+"\r\n", no, no)
	}
	write(t, filepath.Join(store, "000Admin", "server.txt"), lines)
	n := newCluster(t, 1, nil, "--share-dir", filepath.Join(dir, "share")).nodes[0]
	mustRun(t, 0, "", "import", "--parallel", "1", "--server", n.url(), store)
	del := func(code int, id string) string {
		t.Helper()
		r := mustRun(t, code, "", "symstore", "del", "/i", id, "/s", n.url())
		return strings.Join(strings.Fields(r.stdout+r.stderr), " ")
	}
	deleted := func() string {
		return mustRun(t, 0, "", "package", "list", "--state", "deleted", "--server", n.url()).stdout
	}

	out := del(1, "0000000003")
	options := regexp.MustCompile(`/i (\w{26}) app v4 \(its number on the file share of n1\) /i \w{26} app v3 `).FindStringSubmatch(out)
	if options == nil {
		t.Fatalf("del of an ambiguous ID printed %q, want both packages", out)
	}
	if out := del(1, "0000000002"); !strings.Contains(out, "app v3 (its number") {
		t.Errorf("del of a number that only the share has printed %q, want its package", out)
	}
	if list := deleted(); strings.Contains(list, "app") {
		t.Fatalf("packages were deleted:\n%s", list)
	}
	del(0, "0000000001")
	del(0, options[1])
	del(1, "0000000003") // a script that runs twice must not delete the other package
	if list := deleted(); !strings.Contains(list, "v1") || strings.Contains(list, "v3") || !strings.Contains(list, "v4") {
		t.Errorf("deleted packages:\n%s\nwant v1 and v4", list)
	}
}
