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
		{Root, catalog.RoleOperator, "[Overview] Releases Crashes Missing Connect Admin"},
		{"/ui/usage", catalog.RoleReader, "[Admin] Cluster [Storage] Retention"},
		{"/ui/audit", catalog.RoleOperator, "Notifications Tokens [Audit log]"},
		{"/ui/modules/a.pdb", catalog.RolePusher, "[Packages] Upload"},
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
