package webui

import (
	"crypto/sha256"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// An acceptForm lets the visitor accept some of the gaps on a release page. It submits a checksum of those gaps, so that a gap
// that appeared after the page was loaded is never accepted by accident.
type acceptForm struct {
	Page *releaseView
	Sum  string
}

// Refused returns the input of the last attempt to accept these gaps, or nil. If the gaps have changed since, it belongs to all forms.
func (f acceptForm) Refused() url.Values {
	refused := f.Page.refusedAccept
	if refused.Get("gaps") == f.Sum || !slices.Contains(f.Page.checksums, refused.Get("gaps")) {
		return refused
	}
	return nil
}

// refusedAcceptForm returns the input of an acceptForm if the page shows its error.
func refusedAcceptForm(r request) url.Values {
	if n, ok := r.Context().Value(noticeKey{}).(*notice); ok && n.posted != nil && n.posted.Form.Has("gaps") {
		return n.posted.Form
	}
	return nil
}

// acceptForm returns the form for the gaps, or nil if the visitor cannot accept any of them.
func (v *releaseView) acceptForm(gaps []api.ReleaseGap) *acceptForm {
	if !v.MayAccept || !slices.ContainsFunc(gaps, api.ReleaseGap.Acceptable) {
		return nil
	}
	form := &acceptForm{v, checksum(gaps)}
	v.checksums = append(v.checksums, form.Sum)
	return form
}

// checksum identifies a list that a page has shown.
func checksum[T any](shown []T) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, shown)))
}

// acceptGaps accepts either the gaps of an acceptForm or all gaps that match a pattern.
func (u *UI) acceptGaps(r request) (outcome, error) {
	check := releaseRequest(r)
	o := outcome{Next: releasePath(check.Product, check.Version)}
	if check.Previous != "" || check.Ignore != nil {
		o.Next += "&" + url.Values{"previous": {check.Previous}, "ignore": {r.param("ignore")}}.Encode()
	}
	q := api.AcceptRequest{Product: check.Product, Reason: r.param("reason")}
	if sum := r.param("gaps"); sum == "" {
		q.Patterns = []string{r.param("pattern")}
		if err := u.checkNewPattern(r, q.Product, q.Patterns[0]); err != nil {
			return o, err
		}
	} else {
		checked, err := u.api.CheckRelease(r.Context(), check)
		if err != nil {
			return o, err
		}
		entries := append(render.GapEntries(checked.Gaps), render.GapEntry{Gaps: checked.Gaps}) // the last entry is for "Accept all"
		at := slices.IndexFunc(entries, func(e render.GapEntry) bool { return checksum(e.Gaps) == sum })
		if at < 0 {
			return o, badInputWith("Review them and try again.", "Nothing was accepted, because the gaps have changed since the page was loaded.")
		}
		q.Version = check.Version
		q.AddGaps(entries[at].Gaps)
	}
	stored, err := u.api.AcceptGaps(r.Context(), q)
	o.Text = "Saved " + render.Count(len(stored.Acceptances), "waiver") + " for " + q.Product + "."
	if q.Gaps != nil {
		o.Text = "Accepted " + render.Count(len(q.Gaps), "gap") + "."
	}
	if stored.Reach != "" {
		o.Text += " " + stored.ReachAdvice.Page()
	}
	if err == nil && check.Previous != "" && q.Gaps != nil {
		o.Warnings = u.defaultCheckWarnings(r, q)
	}
	for _, m := range stored.Matches {
		if m.Gaps == 0 {
			o.Warnings = append(o.Warnings, "The pattern "+render.PatternMatches(m, stored.Checked))
		} else {
			o.Text += " " + render.PatternMatches(m, stored.Checked)
		}
	}
	return o, err
}

// checkNewPattern returns an error if a pattern is already accepted, because accepting it again would replace its reason.
func (u *UI) checkNewPattern(r request, product, pattern string) error {
	accepted, err := u.api.Acceptances(r.Context(), product)
	if err != nil {
		return err
	}
	key := catalog.Acceptance{Pattern: pattern}.Key()
	if slices.ContainsFunc(accepted.Acceptances, func(a catalog.Acceptance) bool { return a.Key() == key }) {
		return badInputWith("To change its reason, withdraw it first.", "This pattern is already accepted.")
	}
	return nil
}

// defaultCheckWarnings warns if the check without options may still have a gap that was just accepted. An acceptance depends on the
// version that the gap was compared with.
func (u *UI) defaultCheckWarnings(r request, accepted api.AcceptRequest) []string {
	checked, err := u.api.CheckRelease(r.Context(), api.ReleaseRequest{Product: accepted.Product, Version: accepted.Version, NoFetch: true})
	if err != nil {
		return []string{"The default comparison has failed, so it may still report a gap in these files. Clear “Compare with” to repeat it."}
	}
	for _, was := range accepted.Gaps {
		for _, g := range checked.Gaps {
			sharesFile := slices.ContainsFunc(g.Paths, func(path string) bool { return slices.Contains(was.Paths, path) })
			if g.Kind == was.Kind && g.Platform == was.Platform && sharesFile && !g.Ignored {
				return []string{"The default comparison still reports a gap in these files. Clear “Compare with”, and accept it there too."}
			}
		}
	}
	return nil
}

// withdrawAcceptance removes the acceptances that one acceptanceView represents.
func (u *UI) withdrawAcceptance(r request) (outcome, error) {
	q := api.WithdrawRequest{Product: r.FormValue("product"), Version: r.FormValue("all"), OnlyVersion: r.FormValue("only_version"), OnlyPath: r.FormValue("only_path")}
	if q.Version == "" {
		q.Patterns = []string{r.FormValue("pattern")}
	}
	removed, err := u.api.WithdrawAcceptances(r.Context(), q)
	o := outcome{Next: releasePath(q.Product, r.FormValue("version"))}
	if err != nil {
		return o, err
	}
	if len(removed.Acceptances) == 0 {
		return o, badInput("Someone has already withdrawn this waiver.")
	}
	o.Text = "Withdrew " + render.Count(len(removed.Acceptances), "waiver") + "."
	if a := removed.Acceptances[0]; a.Version == "" { // the page of a version offers its own gaps again
		fields := map[string]string{"product": q.Product, "version": r.FormValue("version"), "pattern": a.Pattern, "reason": a.Reason}
		o.Undo = &undoForm{releasesPath + "/accept", fields}
	}
	return o, nil
}

// An acceptanceView is a row in the list of accepted gaps. If a version has many acceptances, one row summarizes them all.
type acceptanceView struct {
	Pattern, Gaps, Who string
	Version, Path      string
	All                string // the version, if the row is a summary
	IsUnused           bool   // the release has this gap nevertheless
}

// maxSingleAcceptances is the number of acceptances per version above which they are summarized in one row.
const maxSingleAcceptances = 20

// acceptanceViews returns one row per accepted gap, but a single summary row for a version with more than maxSingleAcceptances.
func acceptanceViews(all []catalog.Acceptance, open []api.ReleaseGap) (views []acceptanceView) {
	patterns := map[string][]string{} // by version
	summarized := map[string]bool{}
	type fileGap struct{ kind, platform, path string }
	isOpen := map[fileGap]bool{}
	for _, g := range open {
		for _, path := range g.Paths {
			isOpen[fileGap{string(g.Kind), g.Platform, path}] = true
		}
	}
	for _, a := range all {
		patterns[a.Version] = append(patterns[a.Version], a.Pattern)
	}
	for _, a := range all {
		versionPatterns := patterns[a.Version]
		switch {
		case a.Version == "" || len(versionPatterns) <= maxSingleAcceptances:
			platform, _, _ := strings.Cut(a.Pattern, "/")
			views = append(views, acceptanceView{Pattern: a.Pattern, Version: a.Version, Path: a.Path, Gaps: render.AcceptedGaps(a), Who: render.Acceptance(a),
				IsUnused: isOpen[fileGap{a.Kind, platform, a.Path}]})
		case !summarized[a.Version]:
			summarized[a.Version] = true
			views = append(views, acceptanceView{Pattern: render.FirstOf(versionPatterns, 2), Gaps: "as in " + a.Version, All: a.Version})
		}
	}
	return views
}
