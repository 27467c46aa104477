package packages_test

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/partstest"
	"symkeep/raftfsm"
)

// TestFailedReleaseDownloads expects that only pushers of the product get the intact files, and only while the package is pinned.
func TestFailedReleaseDownloads(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		g := &gameTeam{releaseSimulation: startSimulation(t, 1, raftfsm.MaxFeature)}
		p := g.push(&gamePush{failed: true}, "game", "1.0", map[string]string{catalog.LabelTag: "v1.0"})
		download := func(role catalog.Role, product string, file int) int {
			secret, _ := g.AddToken(access.API, catalog.Grant{Role: role, Products: []string{product}})
			request, _ := http.NewRequest(http.MethodGet, fmt.Sprintf("%s/api/v1/packages/%s/files/%d", g.API.Base(), p.id, file), nil)
			request.Header.Set("Authorization", "Bearer "+secret)
			response, err := g.Web.Do(request)
			g.check(err)
			defer response.Body.Close()
			return response.StatusCode
		}
		for _, tt := range []struct {
			role         catalog.Role
			product      string
			file, status int
		}{
			{catalog.RolePusher, "game", 0, http.StatusOK},
			{catalog.RolePushOnly, "game", 0, http.StatusOK},
			{catalog.RolePusher, "game", 1, http.StatusConflict},
			{catalog.RolePusher, "shop", 0, http.StatusNotFound},
			{catalog.RoleReader, "game", 0, http.StatusConflict},
		} {
			if status := download(tt.role, tt.product, tt.file); status != tt.status {
				t.Errorf("%+v: status = %d", tt, status)
			}
		}
		if status, _ := g.Get(fmt.Sprintf("/buildid/%x/debuginfo", p.binary.buildID)); status != http.StatusNotFound {
			t.Errorf("a debugger gets status %d, want 404", status)
		}
		if _, page := g.Get("/ui/packages/" + string(p.id)); !bytes.Contains(page, []byte("/files/0")) || bytes.Contains(page, []byte("/files/1")) {
			t.Errorf("want a link to only the intact file: %s", page)
		}
		g.check(g.API.Unpin(t.Context(), p.id, api.DeleteRequest{}))
		if status := download(catalog.RolePusher, "game", 0); status != http.StatusConflict {
			t.Errorf("status without a pin = %d, want 409", status)
		}
	})
}

func TestPinNotes(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		g := &gameTeam{releaseSimulation: startSimulation(t, 1, raftfsm.MaxFeature)}
		wantNote := func(version string, labels map[string]string, want string) {
			t.Helper()
			notes := g.Await(g.push(&gamePush{}, "game", version, labels).id).PinNotes
			if len(notes) != min(len(want), 1) || !strings.Contains(strings.Join(notes, ""), want) {
				t.Errorf("notes for %s %v = %q, want %q", version, labels, notes, want)
			}
		}
		wantNote("1", map[string]string{"tag": "v1", "commit": "aaa"}, "")
		wantNote("1", map[string]string{"commit": "bbb"}, "bbb")
		wantNote("1", map[string]string{"pr": "7"}, "pull request")
		wantNote("2", map[string]string{"tag": "2"}, "")
		_, err := g.Retention.SetRetention(t.Context(), api.RetentionRequest{PinTags: &[]string{"v*"}})
		g.check(err)
		wantNote("3", map[string]string{"tag": "3"}, "v*")
		for range catalog.LargeRelease - 1 {
			wantNote("1", nil, "")
		}
		wantNote("1", nil, "51 packages")
	})
}

// TestProtectedLibrary follows a library that a pinned release ships through the API and the package page.
func TestProtectedLibrary(t *testing.T) {
	t.Run("before the raise", func(t *testing.T) { testProtectedLibrary(t, raftfsm.PreviousFeature) })
	t.Run("after the raise", func(t *testing.T) { testProtectedLibrary(t, raftfsm.MaxFeature) })
}

func testProtectedLibrary(t *testing.T, level int) {
	memnet.Simulate(t, func(t *testing.T) {
		s := startSimulation(t, 1, level)
		g, ctx := &gameTeam{releaseSimulation: s, rnd: s.rnd, tagPrefix: "v"}, t.Context()
		older := g.push(&gamePush{}, "codec", "old", map[string]string{"pr": ""})
		g.newRelease(nil)
		library := g.games[0].ships
		st, err := g.API.PackageDetails(ctx, library.id)
		if err != nil || st.Protection == nil {
			t.Fatalf("status = %+v, %v, want it to be protected", st, err)
		}
		plan, err := g.API.PlanPackages(ctx, api.PlanRequest{Change: api.ChangePurge, Query: api.PackagesQuery{Product: "codec", Limit: 1}})
		if err != nil || !slices.Equal(plan.Packages, []catalog.PackageID{older.id}) || plan.Kept[0].Pin != st.Protection.Reason {
			t.Errorf("plan by filter = %+v, %v, want it to skip the library for the same reason", plan, err)
		}
		if _, page := g.Get("/ui/packages/" + string(library.id)); !bytes.Contains(page, []byte(st.Protection.Reason)) {
			t.Errorf("the package page lacks %q", st.Protection.Reason)
		}
		wantRefusal := func(when string, r api.DeleteRequest) {
			t.Helper()
			for _, err := range []error{g.API.Delete(ctx, library.id, r), g.API.Purge(ctx, library.id, r)} {
				if !errors.Is(err, catalog.ErrConflict) || !strings.Contains(errmsg.Line(err), "symkeep package unpin "+string(library.id)) {
					t.Errorf("removal %s = %v, want a conflict that names the unpin", when, err)
				}
			}
		}
		byID, byFilter := api.DeleteRequest{}, api.DeleteRequest{UnlessProtected: true}
		wantRefusal("by ID", byID)
		g.check(g.API.Unpin(ctx, library.id, byFilter))
		wantRefusal("by ID after an unpin by filter", byID)
		g.check(g.API.Unpin(ctx, library.id, byID))
		wantRefusal("by filter after an unpin", byFilter)
		plan, err = g.API.PlanPackages(ctx, api.PlanRequest{Change: api.ChangeDelete, Packages: []catalog.PackageID{library.id}})
		if err != nil || len(plan.Packages) != 1 || len(plan.Overridden) != 1 || len(plan.Overridden[0].Releases) != 1 {
			t.Errorf("plan by ID = %+v, %v, want it to name one release", plan, err)
		}

		g.check(g.API.Delete(ctx, older.id, api.DeleteRequest{}))
		time.Sleep(time.Second)
		since := time.Now()
		g.check(g.API.Delete(ctx, library.id, api.DeleteRequest{}))
		page, err := g.API.Packages(ctx, api.PackagesQuery{DeletedSince: since})
		if err != nil || len(page.Packages) != 1 || page.Packages[0].ID != library.id {
			t.Errorf("recently deleted = %+v, %v, want the library", page, err)
		}
		for _, q := range []api.PackagesQuery{{Labels: map[string]string{"pr": "*"}}, {Until: time.Now().AddDate(-100, 0, 0)}} {
			if page, err := g.API.Packages(ctx, q); err != nil || len(page.Packages) > 0 {
				t.Errorf("%+v selects %+v, %v, want nothing", q, page, err)
			}
		}
	})
}

// TestReleaseNeedsNightly follows a release that has only the stripped program and a dwz link, through pins, plans and find.
func TestReleaseNeedsNightly(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		ctx := t.Context()
		push := func(version string, labels map[string]string, names ...string) catalog.PackageID {
			var files []partstest.File
			for _, name := range names {
				b, err := os.ReadFile(partstest.RepositoryPath("internal/symfile/elf/testdata/" + name))
				if err != nil {
					t.Fatal(err)
				}
				files = append(files, partstest.File{Path: name, Bytes: b})
			}
			return n.PushBuild(version, labels, files...)
		}
		nightly := push("nightly", map[string]string{catalog.LabelTransactionDate: "2011-05-17 08:30:00"}, "tiny.debug", "sup.dwz")
		release := push("1.0", map[string]string{catalog.LabelTag: "v1.0"}, "tiny.stripped", "sup.so")

		page, err := n.API.Packages(ctx, api.PackagesQuery{BuiltBefore: time.Date(2012, 1, 1, 0, 0, 0, 0, time.UTC)})
		if err != nil || len(page.Packages) != 1 || page.Packages[0].BuiltAt.Year() != 2011 {
			t.Errorf("packages built before 2012 = %+v, %v, want the nightly build of 2011", page.Packages, err)
		}
		partstest.WantError(t, "deletion of the nightly build", n.API.Delete(ctx, nightly, api.DeleteRequest{}), catalog.ErrConflict)
		if err := n.API.Unpin(ctx, nightly, api.DeleteRequest{}); err != nil {
			t.Fatal(err)
		}
		plan, err := n.API.PlanPackages(ctx, api.PlanRequest{Change: api.ChangeDelete, Packages: []catalog.PackageID{nightly}})
		if err != nil || plan.Harmed != 1 || plan.Losses[0].Package != release || plan.Losses[0].From != nightly {
			t.Errorf("plan = %+v, %v, want a loss of the release", plan, err)
		}
		find := func(want api.Answer) {
			t.Helper()
			for _, q := range []string{"buildid/73a9d786065a824045e602818939a32deb15d8a7/executable", "buildid/8d9f2054250df54bbebc79b4945378ea12fc1e74/debuginfo"} {
				if got, err := n.Explainer.FindKeys(ctx, []api.FindQuery{{Q: q}}); err != nil || got[0].Answer != want || len(got[0].Near) > 0 {
					t.Errorf("find %s = %+v, %v, want %s and no near miss", q, got, err, want)
				}
			}
		}
		find(api.AnswerServed)
		if err := n.API.Delete(ctx, nightly, api.DeleteRequest{}); err != nil {
			t.Fatal(err)
		}
		find(api.AnswerPartial)

		if st, err := n.API.Package(ctx, release, 0); err != nil || st.Pin != "pinned by its tag v1.0" {
			t.Errorf("pin of the release = %q, %v, want its tag", st.Pin, err)
		}
		for _, err := range []error{n.API.Delete(ctx, release, api.DeleteRequest{}), n.API.Purge(ctx, release, api.DeleteRequest{})} {
			if !errors.Is(err, catalog.ErrConflict) {
				t.Errorf("deletion of the release = %v, want ErrConflict", err)
			}
		}
		if err := errors.Join(n.API.Unpin(ctx, release, api.DeleteRequest{}), n.API.Purge(ctx, release, api.DeleteRequest{})); err != nil {
			t.Errorf("purge after unpin = %v", err)
		}
	})
}
