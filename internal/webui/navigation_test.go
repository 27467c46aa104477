package webui

import (
	"net/http/httptest"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

func TestSectionsHaveRoutes(t *testing.T) {
	u := New(nil, nil, nil, nil)
	for _, tab := range tabs {
		for _, s := range tab.sections {
			if _, pattern := u.mux.Handler(httptest.NewRequest("GET", s.Path, nil)); pattern == "" || strings.Contains(pattern, "unknown") {
				t.Errorf("section %s has no route", s.Path)
			}
		}
	}
}

func TestMenu(t *testing.T) {
	for _, tt := range []struct {
		page string
		role catalog.Role
		want string // the end of the menu
	}{
		{Root, catalog.RoleOperator, "[Overview] Releases Packages Crashes Missing symbols Connect Admin"},
		{"/ui/usage", catalog.RoleReader, "[Admin] Cluster Backups [Storage] Retention Settings"},
		{"/ui/audit", catalog.RoleOperator, "Notifications Tokens [Audit log] Settings"},
		{"/ui/packages/01", catalog.RolePusher, "Releases [Packages] Crashes Missing symbols Connect Admin"},
		{"/ui/login", "", "Connect"},
	} {
		m := newMenu(tt.page, api.Identity{Role: tt.role})
		var titles []string
		for _, l := range append(m.Tabs, m.Sections...) {
			if l.Current {
				l.Text = "[" + l.Text + "]"
			}
			titles = append(titles, l.Text)
		}
		if got := strings.Join(titles, " "); !strings.HasSuffix(got, tt.want) {
			t.Errorf("menu of %s for %q = %s, want %s at the end", tt.page, tt.role, got, tt.want)
		}
	}
}

func TestUploadIsInEveryMenu(t *testing.T) {
	for role, want := range map[catalog.Role]bool{"": false, catalog.RoleReader: false, catalog.RolePushOnly: true, catalog.RoleOperator: true} {
		for _, page := range []string{Root, connectPath, manualPath, uploadPath, noSection} {
			link := newMenu(page, api.Identity{Role: role}).Upload
			if (link != nil) != want || want && link.Current != (page == uploadPath) {
				t.Errorf("Upload on %s for %q = %+v, want a link: %t", page, role, link, want)
			}
		}
	}
}
