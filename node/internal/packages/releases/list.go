package releases

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

const (
	pageRows = 50

	// A list checks versions until it has exceeded both listTime and listWork, so that a busy machine shows all of a small list.
	listTime = 80 * time.Millisecond
	listWork = 2000 // as in selection.work
	rowWork  = 20_000
)

// Releases returns a page of products, the latest push first, or of the versions of a product.
func (s *Service) Releases(ctx context.Context, q api.ReleasesQuery) (api.ReleasesPage, error) {
	page := api.ReleasesPage{Releases: []api.ReleaseSummary{}, Behind: s.behind(ctx)}
	var selected []*selection
	err := s.withProducts(ctx, func(products map[string]*product) error {
		var rows []listRow
		err := eachListed(products, q, func(r listRow) {
			if page.Total++; page.Total <= q.Offset {
				return
			}
			if len(rows) == pageRows {
				page.Next = q.Offset + pageRows
				return
			}
			rows = append(rows, r)
		})
		for _, r := range rows {
			page.Releases = append(page.Releases, s.summary(r))
			l := s.lineageOf(r.product)
			selected = append(selected, l.selection(r.version))
			err = cmp.Or(err, l.err)
		}
		return err
	})
	var known records
	began, done := time.Now(), 0
	for i := 0; err == nil && i < len(selected) && (done < listWork || time.Since(began) < listTime); i++ {
		row, work := &page.Releases[i], selected[i].work()
		if row.Deleted || work > rowWork {
			continue
		}
		if known.gapHistory == nil || known.product != row.Product {
			if known, err = s.recordsOf(ctx, row.Product); err != nil {
				break
			}
		}
		err, done = s.checkRow(ctx, row, selected[i], known), done+work
	}
	return page, err
}

func (s *Service) checkRow(ctx context.Context, row *api.ReleaseSummary, selected *selection, known records) error {
	r, err := s.check(ctx, selected, api.ReleaseRequest{Product: row.Product, Version: row.Version, NoFetch: true}, known)
	if err == nil && len(r.Gaps) > 0 {
		r.Attention, err = s.attentionOf(ctx, row.Product, selected.name)
	}
	row.SetResult(r)
	return err
}

type listRow struct {
	product *product
	version *version
}

func (r listRow) newest() catalog.PackageID { return r.version.pushes[len(r.version.pushes)-1].id }

// summary returns a row without the result of its check. The caller must hold the index lock.
func (s *Service) summary(r listRow) api.ReleaseSummary {
	p, v := r.product, r.version
	newest := v.pushes[len(v.pushes)-1]
	return api.ReleaseSummary{
		Product: p.name, Version: v.spelling(), Versions: len(p.versions), Packages: len(v.pushes), PushedAt: newest.id.Time().UTC(),
		Deleted: v.isDeleted() && !v.release.IsPinned(), Branch: newest.branch, PullRequest: newest.pullRequest, Pins: new(s.countPins(v)),
	}
}

// eachListed calls f for the rows of all pages, in order.
func eachListed(products map[string]*product, q api.ReleasesQuery, f func(listRow)) error {
	search := strings.ToLower(q.Search)
	matches := func(name string) bool { return search == "" || strings.Contains(strings.ToLower(name), search) }
	if q.Product == "" {
		var rows []listRow
		for _, p := range products {
			if matches(p.name) {
				rows = append(rows, listRow{p, p.latest()})
			}
		}
		slices.SortFunc(rows, func(a, b listRow) int { return cmp.Compare(b.newest(), a.newest()) })
		for _, r := range rows {
			f(r)
		}
		return nil
	}
	p, err := findProduct(products, q.Product)
	if err != nil {
		return err
	}
	for _, v := range slices.Backward(p.versions) {
		if matches(v.spelling()) {
			f(listRow{p, v})
		}
	}
	return nil
}

// latest returns the highest version that is not deleted, in the scheme of the newest push. Pull requests count only if the product
// has no other versions.
func (p *product) latest() *version {
	newest := p.newestVersion()
	onlyPullRequests := newest.isPullRequest()
	for _, v := range slices.Backward(p.versions) {
		if v.Scheme == newest.Scheme && !v.isDeleted() && (onlyPullRequests || !v.isPullRequest()) {
			return v
		}
	}
	return newest
}

// newestVersion returns the version of the newest push that is not for a pull request, or else that of the newest push.
func (p *product) newestVersion() *version {
	for _, e := range slices.Backward(p.pushes) {
		if !e.proposed && !e.version.isPullRequest() {
			return e.version
		}
	}
	return p.pushes[len(p.pushes)-1].version
}

func findProduct(products map[string]*product, name string) (*product, error) {
	if p := products[name]; p != nil {
		return p, nil
	}
	return nil, errmsg.New(catalog.ErrNotFound, productAdvice(products, name), "there are no packages for product %.80q", name)
}

// productAdvice helps to find the product that was meant by an unknown name.
func productAdvice(products map[string]*product, name string) remedy.Remedy {
	advice := remedy.ListProducts.With()
	for other := range products {
		if strings.EqualFold(other, name) {
			advice = remedy.Say("the closest match is %q", other)
		}
	}
	return advice
}

func (p *product) findVersion(name string) (*version, error) {
	if v := p.byName[catalog.VersionKey(p.name, name)]; v != nil {
		return v, nil
	}
	var similar []string
	for _, v := range slices.Backward(p.versions) {
		if len(similar) < 3 && strings.Contains(v.name, strings.TrimPrefix(name, "v")) {
			similar = append(similar, v.spelling())
		}
	}
	advice := remedy.Say("its latest version is %s", p.latest().spelling())
	if len(similar) > 0 {
		advice = remedy.Say("similar versions are %s", strings.Join(similar, ", "))
	}
	return nil, errmsg.New(catalog.ErrNotFound, advice, "product %s has no version %.80q", p.name, name)
}
