package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
)

func (n *testNode) wantPage(path string, texts ...string) {
	n.t.Helper()
	_, body := n.get(path)
	rest := string(body)
	for _, text := range texts {
		var found bool
		if _, rest, found = strings.Cut(rest, text); !found {
			n.t.Fatalf("%s lacks %q:\n%s", path, text, body)
		}
	}
}

func (n *testNode) wantListed(q api.PackagesQuery, want ...string) {
	n.t.Helper()
	page, err := n.c.Packages(n.t.Context(), q)
	if err != nil || !slices.EqualFunc(page.Packages, want, func(p catalog.Package, version string) bool { return p.Version == version }) {
		n.t.Errorf("Packages(%+v) = %+v, %v, want the versions %q", q, page.Packages, err, want)
	}
}

func TestWhichReleases(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		library := breakpad(1, 100)
		for i := range 16 {
			labels := map[string]string{catalog.LabelCommit: fmt.Sprintf("c0ffee%02d", i)}
			if i == 9 || i == 10 { // neither among the oldest builds nor among the newest
				labels[catalog.LabelTag] = fmt.Sprint("v1.", i)
			}
			n.pushBuild(fmt.Sprint("1.", i), labels, library)
		}
		id := strings.Split(library.lookup(), "/")[2]
		for _, query := range []string{library.lookup(), id, library.digest().String(), strings.ToUpper(library.digest().String())} {
			a, err := n.c.Find(t.Context(), api.FindQuery{Q: query})
			if err != nil || !a.IsServed() || a.In == nil {
				t.Fatalf("Find(%s) = %+v, %v", query, a, err)
			}
			if r := a.In.Releases; len(r) != 2 || r[0].Version != "1.10" || r[1].Version != "1.9" || a.In.OtherBuilds != 14 || a.In.MoreReleases {
				t.Errorf("Find(%s) says %+v, want 1.10, 1.9 and 14 others", query, a.In)
			}
			if !slices.ContainsFunc(a.Found, func(f api.FoundFile) bool { return f.Version == "1.9" }) {
				t.Errorf("Find(%s) lists no file of a release: %+v", query, a.Found)
			}
			n.wantListed(api.PackagesQuery{Contains: a.In.Contains, Pinned: true}, "1.10", "1.9")
			n.wantPage("/ui/find?q="+query, "Releases with this file", "app 1.10", "app 1.9", "14 other builds", "contains=")
		}
		many, err := n.c.FindAll(t.Context(), slices.Repeat([]api.FindQuery{{Q: id}}, api.MaxFindQueries))
		if err != nil {
			t.Fatal(err)
		}
		if a := many[0]; len(a.In.Releases) != 2 || slices.ContainsFunc(a.Found, func(f api.FoundFile) bool { return f.Version == "1.9" }) {
			t.Errorf("one of many answers is %+v in %+v, want the names of two releases without their files", a.Found, a.In)
		}
		n.wantPage("/ui/modules/lib1.so", "Breakpad symbols", "app 1.10", "app 1.9", "15 other packages")
		n.wantPage("/ui/find?q=c0ffee03", ">Commit<", "c0ffee03")
		_, err = n.c.Packages(t.Context(), api.PackagesQuery{Contains: "no key"})
		wantError(t, "a filter that is no key", err, catalog.ErrInvalid)
	})
}

func TestLastUse(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		used := breakpad(1, 100)
		id := n.pushBuild("used", nil, used)
		n.pushBuild("idle", nil, breakpad(2, 100))
		time.Sleep(time.Minute)
		start := time.Now()
		time.Sleep(3 * time.Minute)
		n.pushBuild("new", nil, breakpad(3, 100))
		n.serves(used)
		time.Sleep(10 * time.Second)

		if p, err := n.c.Package(t.Context(), id, 0); err != nil || time.Since(p.UsedAt) > 3*time.Minute {
			t.Errorf("the last use is %v, %v, want about now", p.UsedAt, err)
		}
		n.wantListed(api.PackagesQuery{UsedSince: start}, "used")
		n.wantListed(api.PackagesQuery{UnusedSince: start}, "idle")
		n.wantListed(api.PackagesQuery{UnusedSince: time.Now()}, "new", "idle") // a later use would not be recorded yet
		n.wantPage("/ui/packages", ">Last used<", ">never<", ">never<", ">"+time.Now().UTC().Format(time.DateOnly)+"<")
		n.wantPage("/ui/packages?used="+start.UTC().Format(time.DateOnly), "1 package", ">used<")
	})
}
