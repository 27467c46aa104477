package webui

import (
	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// A settings form submits the revision that its page was based on, so that it cannot overwrite someone else's later change. It also
// sets autocomplete="off". Otherwise Back could restore old input next to a new revision.

// withRevisions adds the current revisions to a page with settings forms. It reads them first, so that no change goes unnoticed.
func (u *UI) withRevisions(f pageFunc) pageFunc {
	return func(r request) (*Page, error) {
		current, err := u.api.Revisions(r.Context())
		if err != nil {
			return nil, err
		}
		p, err := f(r)
		if p != nil {
			p.Revisions = current.Revisions
		}
		return p, err
	}
}

// basedOnRevision makes the changes of an action depend on the revision in its form.
func basedOnRevision(f actionFunc) actionFunc {
	return func(r request) (outcome, error) {
		r.Request = r.WithContext(api.WithRevision(r.Context(), catalog.Revision(r.param("revision"))))
		return f(r)
	}
}

// Revision returns the value for the field "revision" in a form that changes a section of the settings.
func (v view) Revision(section catalog.Section) catalog.Revision { return v.Revisions[section] }

// Outdated reports whether the settings have changed since the visitor loaded the form that was refused. The form now has the new
// revision, so the page must show what is saved.
func (v view) Outdated(action string) bool {
	seen := catalog.Revision(v.Input(action, "revision"))
	return seen != "" && seen != v.Revision(seen.Section())
}
