package webui

import (
	"net/url"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

const (
	auditRows = 50          // on one page
	namesTime = time.Second // to find the products and versions of packages
)

// An auditView is the content of the page with the audit log.
type auditView struct {
	Text, Show string            // the filters
	Unasked    map[string]string // as in api.AuditPage
	Limit      int               // entries that the page has read; 0 if the nodes sent no more
}

// Kinds returns the choices for Show.
func (auditView) Kinds() []tag {
	return []tag{{"", "everything"}, {"changes", "changes other than pushes"}, {"refused", "rejected and failed requests"}}
}

// shows reports whether an entry is of the chosen kind.
func (v auditView) shows(e audit.Entry) bool {
	switch v.Show {
	case "changes":
		return e.Outcome == audit.Done && !render.IsRoutine(e)
	case "refused":
		return e.Outcome != audit.Done
	}
	return true
}

// finds reports whether a row has each word of the filter, in any case.
func (v auditView) finds(row []Cell) bool {
	var all strings.Builder
	for _, c := range row {
		all.WriteString(strings.ToLower(c.Text + " " + c.Note + " " + c.Data + " "))
	}
	return !slices.ContainsFunc(strings.Fields(strings.ToLower(v.Text)), func(word string) bool { return !strings.Contains(all.String(), word) })
}

func (u *UI) auditLog(r request) (*Page, error) {
	log, err := u.api.Audit(r.Context(), api.MaxAudit)
	if err != nil {
		return nil, err
	}
	v := auditView{Text: r.param("text"), Show: r.param("show"), Unasked: log.Unasked}
	if len(log.Entries) == api.MaxAudit {
		v.Limit = api.MaxAudit
	}
	t := &Table{ID: "audit", Caption: "Audit log", Untitled: true, Empty: "No matching entries.",
		Columns: []string{"Who", "What", "Package", "Outcome", "Time", "Node"}, Minor: []string{"Node"}}
	before, _ := time.Parse(time.RFC3339Nano, r.param("before"))
	packageCell := u.packageCells(r)
	var last time.Time
	for _, e := range log.Entries {
		if !before.IsZero() && !e.Time.Before(before) || !v.shows(e) {
			continue
		}
		row := auditRow(e, packageCell(e.Object))
		if !v.finds(row) {
			continue
		}
		if len(t.Rows) >= auditRows && e.Time.Before(last) && !r.exporting() {
			t.Next = withParams(r.URL, url.Values{"before": {last.Format(time.RFC3339Nano)}})
			break
		}
		t.Rows, last = append(t.Rows, row), e.Time
	}
	return &Page{Title: "Audit log", Template: "audit", Tables: []*Table{t}, Content: v}, nil
}

// packageCells returns a function that turns the object of an entry into a link to the package. The link has only the id if the
// package is gone, or if the lookups take too long, as they may without a leader.
func (u *UI) packageCells(r request) func(object string) Cell {
	began := time.Now()
	return func(object string) Cell {
		id, err := catalog.ParsePackageID(object)
		if err != nil {
			return Cell{}
		}
		c := Cell{Text: object, Data: object, Link: packagePath(id)}
		if time.Since(began) < namesTime {
			if p, err := u.api.Package(r.Context(), id, 0); err == nil {
				c.Text = p.Product + " " + p.Version
			}
		}
		return c
	}
}

func auditRow(e audit.Entry, pkg Cell) []Cell {
	who := Cell{Text: e.Who(), Data: e.Pusher()}
	if e.Login != nil {
		who.Data = who.Text + " from " + e.Addr
	}
	if e.Addr != who.Text {
		who.Note = e.Addr
	}
	result := Cell{Text: string(e.Outcome), Mark: "quiet"}
	if e.Outcome != audit.Done {
		result.Mark = "warn"
	}
	what, details := render.AuditEntry(e)
	return []Cell{who, {Text: what, Note: details, Data: strings.TrimSuffix(what+"; "+details, "; ")}, pkg, result, stamp(e.Time), text(e.Node)}
}
