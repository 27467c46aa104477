package webui

import (
	"maps"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// namesTime bounds how long a page waits for lookups of packages that fail.
const namesTime = time.Second

// An auditView is the content of the page with the audit log.
type auditView struct {
	Text, Show string            // the filters
	Unasked    map[string]string // as in api.AuditPage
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
	v := auditView{Text: r.param("text"), Show: r.param("show"), Unasked: map[string]string{}}
	t := &Table{ID: "audit", Caption: "Audit log", Untitled: true, Empty: "No matching entries.",
		Columns: []string{"Who", "What", "Package", "Outcome", "Time", "Node"}, Minor: []string{"Node"}}
	packageCell := u.packageCells(r)
	rowOf := func(e audit.Entry) []Cell { return auditRow(e, packageCell(e.Object)) } // looks up the package, so it is not for counting
	fetch := func(cursor string, limit int) (p part[audit.Entry], _ error) {
		before, _ := time.Parse(time.RFC3339Nano, cursor)
		log, err := u.api.Audit(r.Context(), api.AuditQuery{Before: before, Limit: api.MaxAudit})
		maps.Copy(v.Unasked, log.Unasked)
		next := log.Next
		for i, e := range log.Entries {
			if len(p.items) >= limit && e.Time.Before(log.Entries[i-1].Time) {
				next = log.Entries[i-1].Time
				break
			}
			if v.shows(e) && (v.Text == "" || v.finds(rowOf(e))) {
				p.items = append(p.items, e)
			}
		}
		if !next.IsZero() {
			p.next = next.Format(time.RFC3339Nano)
		}
		return p, err
	}
	entries, err := pagedList[audit.Entry]{param: "before", fetch: fetch}.read(r, t)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		t.Rows = append(t.Rows, rowOf(e))
	}
	if t.Next != "" {
		t.Empty = "No matching entries have been found so far."
	}
	return &Page{Title: "Audit log", Template: "audit", Tables: []*Table{t}, Content: v}, nil
}

// packageCells returns a function that turns the object of an entry into a link to the package. The link has only the id if the
// package is gone, or if the lookups take too long, as they may without a leader.
func (u *UI) packageCells(r request) func(object string) Cell {
	var spent time.Duration
	known := map[string]Cell{}
	return func(object string) Cell {
		id, err := catalog.ParsePackageID(object)
		if err != nil {
			return Cell{}
		}
		if c, ok := known[object]; ok {
			return c
		}
		c := Cell{Text: object, Data: object, Link: packagePath(id)}
		if spent < namesTime {
			began := time.Now()
			if p, err := u.api.Package(r.Context(), id, 0); err == nil {
				c.Text, c.Note = p.Product+" "+p.Version, pushProblem(p.Package)
			} else {
				spent += time.Since(began)
			}
		}
		known[object] = c
		return c
	}
}

// pushProblem returns the state of a package whose push did not succeed, or "". The log only records that a push has started.
func pushProblem(p catalog.Package) string {
	switch p.State {
	case catalog.StateFailed, catalog.StateStuck:
		return "validation " + string(p.State)
	case catalog.StateOpen, catalog.StateExpired:
		return "push not finished"
	default:
		return ""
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
