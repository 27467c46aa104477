package packages_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/partstest"
)

func wantPage(n *partstest.Server, path string, texts ...string) {
	n.T.Helper()
	_, body := n.Get(path)
	rest := string(body)
	for _, text := range texts {
		var found bool
		if _, rest, found = strings.Cut(rest, text); !found {
			n.T.Fatalf("%s lacks %q:\n%s", path, text, body)
		}
	}
}

func wantListed(n *partstest.Server, q api.PackagesQuery, want ...string) {
	n.T.Helper()
	page, err := n.API.Packages(n.T.Context(), q)
	if err != nil || !slices.EqualFunc(page.Packages, want, func(p catalog.Package, version string) bool { return p.Version == version }) {
		n.T.Errorf("Packages(%+v) = %+v, %v, want the versions %q", q, page.Packages, err, want)
	}
}

func TestWhichReleases(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		library := partstest.Breakpad(1, 100)
		for i := range 16 {
			labels := map[string]string{catalog.LabelCommit: fmt.Sprintf("c0ffee%02d", i)}
			if i == 9 || i == 10 { // neither among the oldest builds nor among the newest
				labels[catalog.LabelTag] = fmt.Sprint("v1.", i)
			}
			n.PushBuild(fmt.Sprint("1.", i), labels, library)
		}
		id := strings.Split(library.Lookup(), "/")[2]
		for _, query := range []string{library.Lookup(), id, library.Digest().String(), strings.ToUpper(library.Digest().String())} {
			a, err := n.API.Find(t.Context(), api.FindQuery{Q: query})
			if err != nil || !a.IsServed() || a.In == nil {
				t.Fatalf("Find(%s) = %+v, %v", query, a, err)
			}
			if r := a.In.Releases; len(r) != 2 || r[0].Version != "1.10" || r[1].Version != "1.9" || a.In.OtherBuilds != 14 || a.In.MoreReleases {
				t.Errorf("Find(%s) says %+v, want 1.10, 1.9 and 14 others", query, a.In)
			}
			if !slices.ContainsFunc(a.Found, func(f api.FoundFile) bool { return f.Version == "1.9" }) {
				t.Errorf("Find(%s) lists no file of a release: %+v", query, a.Found)
			}
			wantListed(n, api.PackagesQuery{Contains: a.In.Contains, Pinned: true}, "1.10", "1.9")
			wantPage(n, "/ui/find?q="+query, "Pinned releases with this file", "app 1.10", "app 1.9", "Packages with this file")
		}
		many, err := n.API.FindAll(t.Context(), slices.Repeat([]api.FindQuery{{Q: id}}, api.MaxFindQueries))
		if err != nil {
			t.Fatal(err)
		}
		if a := many[0]; len(a.In.Releases) != 2 || slices.ContainsFunc(a.Found, func(f api.FoundFile) bool { return f.Version == "1.9" }) {
			t.Errorf("one of many answers is %+v in %+v, want the names of two releases without their files", a.Found, a.In)
		}
		wantPage(n, "/ui/modules/lib1.so", "Breakpad symbols", "app 1.10", "app 1.9", "15 other packages")
		wantPage(n, "/ui/find?q=c0ffee03", ">Commit<", "c0ffee03")
		_, err = n.API.Packages(t.Context(), api.PackagesQuery{Contains: "no key"})
		partstest.WantError(t, "a filter that is no key", err, catalog.ErrInvalid)
	})
}

func TestLastUse(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		used := partstest.Breakpad(1, 100)
		id := n.PushBuild("used", nil, used)
		n.PushBuild("idle", nil, partstest.Breakpad(2, 100))
		time.Sleep(time.Minute)
		start := time.Now()
		time.Sleep(3 * time.Minute)
		n.PushBuild("new", nil, partstest.Breakpad(3, 100))
		n.Serves(used)
		time.Sleep(10 * time.Second)

		if p, err := n.API.Package(t.Context(), id, 0); err != nil || time.Since(p.UsedAt) > 3*time.Minute {
			t.Errorf("the last use is %v, %v, want about now", p.UsedAt, err)
		}
		wantListed(n, api.PackagesQuery{UsedSince: start}, "used")
		wantListed(n, api.PackagesQuery{UnusedSince: start}, "idle")
		wantListed(n, api.PackagesQuery{UnusedSince: time.Now()}, "new", "idle") // a later use would not be recorded yet
		wantPage(n, "/ui/packages", ">Last used<", ">never<", ">never<", ">"+time.Now().UTC().Format(time.DateOnly)+"<")
		wantPage(n, "/ui/packages?used="+start.UTC().Format(time.DateOnly), "1 package", ">used<")
	})
}

func TestMistypedProducts(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		for _, tt := range []struct{ product, version, similar string }{
			{"lz4-tools", "1", ""}, {"lz5-tools", "1", ""}, {"LZ4_Tools", "1", "lz4-tools"}, {"LZ4_Tools", "2", ""}, {"lz4-tools", "2", ""}, {"shop", "1", ""},
			{"Shop", "1", "shop"},
		} {
			got, err := n.Ingester.OpenPackage(t.Context(), api.OpenRequest{IdempotencyKey: tt.product + tt.version, Product: tt.product, Version: tt.version})
			if err != nil || got.SimilarProduct != tt.similar {
				t.Errorf("push of %s %s: similar product = %q, %v, want %q", tt.product, tt.version, got.SimilarProduct, err, tt.similar)
			}
		}
		for _, tt := range []struct {
			product string
			visible []string
			closest string
		}{
			{"shpo", nil, "shop"}, {"sho", nil, "shop"}, {"shop", nil, ""}, {"shpo*", nil, ""},
			{"shpo", []string{"lz5-tools"}, "lz5-tools"}, {"shop", []string{"lz5-tools"}, "lz5-tools"}, // a hidden product looks like an unknown one
		} {
			ctx := access.WithScope(t.Context(), catalog.Scope{Products: tt.visible})
			got, err := n.Packages.ListPackages(ctx, api.PackagesQuery{Product: tt.product, Version: "9"})
			if err != nil || got.ClosestProduct != tt.closest {
				t.Errorf("list of %s within %q: closest product = %q, %v, want %q", tt.product, tt.visible, got.ClosestProduct, err, tt.closest)
			}
		}
	})
}

func TestListByLabel(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		r, err := n.API.Open(t.Context(), api.OpenRequest{IdempotencyKey: "labelled", Product: "app", Version: "1", Labels: map[string]string{"branch": "dev"}})
		if err != nil {
			t.Fatal(err)
		}
		for branch, want := range map[string][]catalog.PackageID{"dev": {r.Package}, "main": nil} {
			page, err := n.API.Packages(t.Context(), api.PackagesQuery{Labels: map[string]string{"branch": branch}})
			var got []catalog.PackageID
			for _, p := range page.Packages {
				got = append(got, p.ID)
			}
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("packages of branch %s = %v, %v, want %v", branch, got, err, want)
			}
		}
	})
}
