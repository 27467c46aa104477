package webui

import (
	"math"
	"slices"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// keptFor is how long the files of a failed package are stored, unless it is pinned.
const keptFor = 14 * day

// maxRetry bounds the packages that one form validates again, so that new packages do not have to wait for
// long.
const maxRetry = 200

// A retryPlan is the content of the page that lists packages before the visitor validates them again.
type retryPlan struct {
	Packages int
	IDs      string // of those packages, separated by blanks
	Old      int    // other packages, whose files have been deleted
	Limit    string // see describeLimit
	Action   string // address of the form
	Back     string // address of the list
}

// planRetry shows which failed packages match the filters and can be validated again.
func (u *UI) planRetry(r request) (*Page, error) {
	_, q, err := u.packagesQuery(r)
	if err != nil {
		return nil, err
	}
	q.State = catalog.StateFailed
	packages, old, more, err := u.failedPackages(r, q)
	if err != nil {
		return nil, err
	}
	t := newPackageTable("packages", "Packages")
	t.addPackages(packages)
	t.Empty = "There are no packages to validate again."
	var ids []catalog.PackageID
	for _, p := range packages {
		ids = append(ids, p.ID)
	}
	plan := retryPlan{Packages: len(packages), IDs: joinIDs(ids), Old: old, Limit: u.describeLimit(r, q, more), Action: r.URL.RequestURI(), Back: "/ui/packages?" + r.URL.RawQuery}
	return &Page{Title: "Retry validation", Template: "retry", Tables: []*Table{t}, Content: plan}, nil
}

// failedPackages returns the failed packages that match the filters, oldest first. It omits packages that the
// visitor may not change. old is the number of packages whose files have been deleted.
func (u *UI) failedPackages(r request, q api.PackagesQuery) (packages []catalog.Package, old int, more bool, err error) {
	limit := maxRetry
	if r.exporting() {
		limit = math.MaxInt
	}
	page, err := u.packageList(r, q).collect("", limit, math.MaxInt64)
	if err != nil {
		return nil, 0, false, err
	}
	for _, p := range slices.Backward(page.items) {
		switch {
		case !r.mayChange(p.Product):
		case time.Since(p.VerdictAt) > keptFor && p.Pin == "":
			old++
		default:
			packages = append(packages, p)
		}
	}
	return packages, old, page.next != "", nil
}

// retryPackages validates the packages again that planRetry has shown.
func (u *UI) retryPackages(r request) (outcome, error) {
	filters := r.URL.Query()
	filters.Del("state")
	o := outcome{Next: packagesWith(filters), Back: r.URL.RequestURI()}
	retried, skipped, err := changeEach(r, func(id catalog.PackageID) error { return u.api.Retry(r.Context(), id) })
	o.countChanges("Retrying the validation of", len(retried), skipped, "retried or deleted")
	return o, err
}
