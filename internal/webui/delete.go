package webui

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/report"
)

// maxDelete bounds the packages that one form deletes, so that the browser gets an answer soon.
const maxDelete = 200

// A deletePlan is the content of the page that shows a deletion before the visitor confirms it.
type deletePlan struct {
	Lines    []string // the text that the command line prints, too
	IDs      string   // ids of the packages, separated by blanks. Only these are deleted
	Packages int
	Unlisted int // packages that the table does not list
	Reason   string
	Action   string // address of the form
	Back     string // address of the list
}

// planDelete shows what would be deleted: the packages that match the filters, or the one named package.
func (u *UI) planDelete(r request) (*Page, error) {
	_, q, err := packagesQuery(r)
	if err != nil {
		return nil, err
	}
	q.Limit = maxDelete
	req := api.PlanRequest{Change: api.ChangeDelete, Query: q}
	if id := r.param("package"); id != "" {
		req.Packages = []catalog.PackageID{catalog.PackageID(id)}
	}
	plan, err := u.api.PlanPackages(r.Context(), req)
	if err != nil {
		return nil, err
	}
	ids := make([]string, len(plan.Packages))
	for i, id := range plan.Packages {
		ids[i] = string(id)
	}
	t := &Table{ID: "packages", Caption: "Packages", Empty: "No package would be deleted.",
		Columns: packageColumns}
	for _, p := range plan.Listed {
		t.Rows = append(t.Rows, packageRow(p))
	}
	return &Page{Title: "Delete packages", Template: "delete", Tables: []*Table{t}, Content: deletePlan{
		Lines: report.ChangePlan(api.ChangeDelete, plan), IDs: strings.Join(ids, " "), Packages: len(ids), Unlisted: len(ids) - len(plan.Listed),
		Reason: r.param("reason"), Action: r.URL.RequestURI(), Back: "/ui/packages?" + r.URL.RawQuery,
	}}, nil
}

// deletePackages deletes the packages that planDelete has shown.
func (u *UI) deletePackages(r request) (string, error) {
	ids := strings.Fields(r.FormValue("packages"))
	if len(ids) > maxDelete {
		return "", &api.Error{Status: http.StatusBadRequest, Message: fmt.Sprintf("The request names %d packages, but one request can delete at most %d.", len(ids), maxDelete)}
	}
	for _, text := range ids {
		id, err := catalog.ParsePackageID(text)
		if err != nil {
			return "", &api.Error{Status: http.StatusBadRequest, Message: catalog.Text(err)}
		}
		err = u.api.Delete(r.Context(), id, api.DeleteRequest{Reason: r.param("reason")})
		if err != nil && !errors.Is(err, catalog.ErrConflict) { // somebody may have pinned the package since
			return "", err
		}
	}
	return "/ui/packages?" + r.URL.RawQuery, nil
}
