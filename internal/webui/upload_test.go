package webui

import (
	"net/http/httptest"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// Visitors who may only read do not see the link to the upload.
func TestUploadIsForPushers(t *testing.T) {
	u := New(nil, nil, nil, nil)
	for role, want := range map[catalog.Role]bool{catalog.RoleReader: false, catalog.RolePusher: true, catalog.RoleOperator: true} {
		w := httptest.NewRecorder()
		p, err := u.upload(request{who: api.Identity{Role: role}})
		if err == nil {
			err = u.render(w, httptest.NewRequest("GET", uploadPath, nil), api.Identity{Role: role}, p)
		}
		if page := w.Body.String(); err != nil || strings.Contains(page, `href="/ui/upload"`) != want || strings.Contains(page, `<form id="upload"`) != want ||
			strings.Contains(page, "upload.js") != want {
			t.Errorf("page for a %s, %v: want link, form and script %t\n%s", role, err, want, page)
		}
	}
}
