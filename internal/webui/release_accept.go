package webui

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

func mayPush(who api.Identity, product string) bool {
	return who.Role.Includes(catalog.RolePusher) && (len(who.Products) == 0 || slices.Contains(who.Products, product))
}

// An acceptForm accepts gaps of a page. It sends their checksum, so that nobody accepts a gap that has appeared since.
type acceptForm struct {
	Page *releaseView
	Sum  string
}

// acceptForm returns nil if the visitor can accept none of the gaps.
func (v *releaseView) acceptForm(gaps []api.ReleaseGap) *acceptForm {
	if !v.MayPush || !slices.ContainsFunc(gaps, api.ReleaseGap.Acceptable) {
		return nil
	}
	return &acceptForm{v, sumOfGaps(gaps)}
}

func sumOfGaps(gaps []api.ReleaseGap) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, gaps)))
}

func (u *UI) acceptGaps(r request) (outcome, error) {
	check := releaseRequest(r)
	o := outcome{Next: releasePath(check.Product, check.Version)}
	q := api.AcceptRequest{Product: check.Product, Reason: r.param("reason")}
	if sum := r.param("gaps"); sum == "" {
		q.Patterns = []string{r.param("pattern")}
	} else {
		checked, err := u.api.CheckRelease(r.Context(), check)
		if err != nil {
			return o, err
		}
		entries := append(render.GapEntries(checked.Gaps), render.GapEntry{Gaps: checked.Gaps})
		at := slices.IndexFunc(entries, func(e render.GapEntry) bool { return sumOfGaps(e.Gaps) == sum })
		if at < 0 {
			return o, badInput("Nothing was accepted, because the gaps have changed since the page was loaded. Review them and try again.")
		}
		q.Version = check.Version
		q.AddGaps(entries[at].Gaps)
	}
	stored, err := u.api.AcceptGaps(r.Context(), q)
	o.Text = "Saved " + render.Count(len(stored.Acceptances), "acceptance") + " for " + q.Product + "."
	for _, m := range stored.Matches {
		o.Text += " " + render.PatternMatches(m, stored.Checked)
	}
	return o, err
}

func (u *UI) withdrawAcceptance(r request) (outcome, error) {
	q := api.WithdrawRequest{Product: r.FormValue("product"), Version: r.FormValue("all"), OnlyVersion: r.FormValue("only_version"), OnlyPath: r.FormValue("only_path")}
	if q.Version == "" {
		q.Patterns = []string{r.FormValue("pattern")}
	}
	removed, err := u.api.WithdrawAcceptances(r.Context(), q)
	o := outcome{Next: releasePath(q.Product, r.FormValue("version"))}
	o.Text = "Withdrew " + render.Count(len(removed.Acceptances), "acceptance") + "."
	return o, err
}

// An acceptanceView is one acceptance, or all those of a version if they are many.
type acceptanceView struct {
	Pattern, Gaps, Who string
	Version, Path      string
	All                string // the version, if the row stands for many
}

// maxSingleAcceptances is how many acceptances of one version get a row each.
const maxSingleAcceptances = 20

func acceptanceViews(all []catalog.Acceptance) (views []acceptanceView) {
	patterns, listed := map[string][]string{}, map[string]bool{}
	for _, a := range all {
		patterns[a.Version] = append(patterns[a.Version], a.Pattern)
	}
	for _, a := range all {
		switch same := patterns[a.Version]; {
		case a.Version == "" || len(same) <= maxSingleAcceptances:
			views = append(views, acceptanceView{Pattern: a.Pattern, Version: a.Version, Path: a.Path, Gaps: render.AcceptedGaps(a), Who: render.Acceptance(a)})
		case !listed[a.Version]:
			listed[a.Version] = true
			views = append(views, acceptanceView{Pattern: render.FirstOf(same, 2), Gaps: "as in " + a.Version, All: a.Version})
		}
	}
	return views
}
