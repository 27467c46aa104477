package webui

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

const retentionPath = "/ui/retention"

// previewRows is the number of packages on one page.
const previewRows = 200

// A retentionView is the content of the page about how long packages are kept.
type retentionView struct {
	*api.RetentionPreview // nil after an error
	Rows                  []ruleRow
	Tried                 bool // the visitor tries other rules than those of the cluster, and may save them

	Revision catalog.Revision // of the saved rules that the visitor has seen
	Replaced *api.Retention   // the saved rules, if someone has changed them since the visitor opened the form
}

// Text returns the rules of the preview, one in a line.
func (v *retentionView) Text() string { return strings.Join(v.Rules, "\n") }

// ReplacedRows returns the rules of Replaced.
func (v *retentionView) ReplacedRows() []ruleRow { return rowsOfRules(v.Replaced.Rules) }

// Later describes what will expire later.
func (v *retentionView) Later() string {
	if v.Forecast == nil {
		return ""
	}
	return strings.Join(render.LaterExpiry(*v.Forecast), " ")
}

// PauseText explains a pause.
func (v *retentionView) PauseText() string { return sentence(render.RetentionPause(v.InvalidPinTags)) }

// PinningTags returns the patterns of the tags that pin.
func (v *retentionView) PinningTags() []string {
	if v.RetentionPreview == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(v.PinTags), catalog.IsTagExclusion)
}

// ExcludedTags returns the patterns of the tags that do not pin although they match PinningTags.
func (v *retentionView) ExcludedTags() []string {
	active := slices.DeleteFunc(slices.Clone(v.PinTags), func(entry string) bool { return slices.Contains(v.InactivePinTags, entry) })
	return catalog.Settings{}.WithPinTagList(active).ExcludedTags
}

// Deletes reports whether the rules delete a stored package, now or later.
func (v *retentionView) Deletes() bool { return v.Delete > 0 || len(v.ByProduct) > 0 }

// A ruleFields is a row as the form shows it.
type ruleFields struct {
	ruleRow
	No      int    // position in the form, from 1
	IsNew   bool   // the empty row at the end
	Meaning string // what the rule does; empty without a preview
}

// Numbered returns the rows of the form.
func (v *retentionView) Numbered() (rows []ruleFields) {
	for i, row := range v.Rows {
		fields := ruleFields{ruleRow: row, No: i + 1}
		if v.RetentionPreview != nil {
			fields.Meaning = row.Words()
		}
		rows = append(rows, fields)
	}
	return rows
}

// HasRoom reports whether the visitor can add another rule.
func (v *retentionView) HasRoom() bool { return len(v.Rows) < catalog.MaxRetentionRules }

// NewRow returns the empty row for a new rule.
func (v *retentionView) NewRow() ruleFields { return ruleFields{No: len(v.Rows) + 1, IsNew: true} }

// tryRules reads the rules that the visitor tries, from the fields of the form or from the parameter rules, which has one rule
// in each line. It returns nil if the address has no rules.
func (v *retentionView) tryRules(query url.Values) (_ *[]string, err error) {
	switch {
	case query.Has("rules"):
		rules := rulesOf(query.Get("rules"))
		v.Rows, v.Tried = rowsOfRules(*rules), true
		return rules, nil
	case query.Has("product"):
		if v.Rows, err = rowsOfForm(query); err != nil {
			return nil, err
		}
		v.Rows, v.Tried = withExample(v.Rows, query.Get("example")), true
		rules, err := rulesOfRows(v.Rows)
		return &rules, err
	}
	return nil, nil
}

// retention shows which packages the rules would delete, now and later. The visitor can also try other rules.
func (u *UI) retention(r request) (*Page, error) {
	req := api.RetentionRequest{Limit: r.rowsNeeded("packages", previewRows, api.MaxRetentionPreview)}
	v := &retentionView{}
	p := &Page{Title: "Retention", Template: "retention", Content: v}
	query := r.URL.Query()
	err := u.loadRevision(r, v)
	if err != nil {
		return p, err
	}
	req.Rules, err = v.tryRules(query)
	if err != nil {
		return p, err
	}
	preview, err := u.api.PreviewRetention(r.Context(), req)
	if err != nil {
		return p, err
	}
	if v.Replaced != nil && slices.Equal(v.Replaced.Rules, preview.Rules) { // as after Save and Back
		v.Replaced, v.Tried = nil, false
	}
	counts := &Table{ID: "rules", Caption: "Effect of each rule", Columns: []string{"Rule", "Keeps", "Deletes"}}
	for i := range preview.ByRule {
		c := preview.ByRule[(i+1)%len(preview.ByRule)] // packages without a rule come last
		rule := Cell{Text: "pinned, or no rule applies", Mark: "quiet"}
		if c.Rule != "" {
			rule = Cell{Text: rowsOfRules([]string{c.Rule})[0].Words(), Note: c.Rule, Data: c.Rule}
		}
		counts.Rows = append(counts.Rows, []Cell{rule, number(c.Keep), number(c.Delete)})
	}
	packages := &Table{ID: "packages", Caption: "Packages", Columns: []string{"Product", "Version", "Branch", "Decision", "Why", "Rule", "Expires"}, Minor: []string{"Branch", "Rule"},
		Empty: "There are no good packages."}
	if preview.Delete > 0 {
		packages.Caption = "Packages, starting with the " + render.Number(preview.Delete) + " to be deleted"
	}
	decisions, err := pageOf(r, packages, preview.Listed, previewRows, max(preview.Packages, len(preview.Listed)))
	if err != nil {
		return p, err
	}
	for _, d := range decisions {
		decision := Cell{Text: "keep", Mark: "good"}
		if d.Delete {
			decision = Cell{Text: "delete", Mark: "bad"}
		}
		packages.Rows = append(packages.Rows, []Cell{
			text(d.Product).withLink(packagePath(d.Package)), text(d.Version), text(d.Branch), decision, text(d.Why), text(d.Rule), text(render.Expiry(d)),
		})
	}
	preview.Warnings = pageTexts(preview.Warnings, preview.Advisories)
	v.RetentionPreview, v.Rows, p.Tables = &preview, rowsOfRules(preview.Rules), []*Table{counts, packages, forecastTable(preview.ByProduct)}
	return p, nil
}

func forecastTable(products []api.RetentionForecast) *Table {
	t := &Table{ID: "products", Caption: "Affected products",
		Columns: []string{"Product", "Packages", "Pinned", "Deleted now", "Expire by age", "When", "Expire after newer builds"}}
	for _, f := range products {
		t.Rows = append(t.Rows, []Cell{
			text(f.Product), number(f.Packages), number(f.Pinned), number(f.Delete), number(f.Expire), text(render.ExpiryPeriod(f)), number(f.Displace),
		})
	}
	return t
}

// loadRevision sets the revision that the form will be based on. If the visitor started from an older one, the page also shows the
// rules that were saved in the meantime.
func (u *UI) loadRevision(r request, v *retentionView) error {
	current, err := u.api.Revisions(r.Context())
	if err != nil {
		return err
	}
	v.Revision = current.Revisions[catalog.SectionRetention]
	if seen := catalog.Revision(r.param("revision")); seen == "" || seen == v.Revision {
		return nil
	}
	saved, err := u.api.Retention(r.Context())
	if err == nil {
		v.Replaced = &saved
	}
	return err
}

// setRetention replaces the rules of the cluster with those in the form's fields, if the visitor has seen their preview.
func (u *UI) setRetention(r request) (outcome, error) {
	o := outcome{Next: retentionPath}
	form := maps.Clone(r.PostForm)
	revision := catalog.Revision(form.Get("revision"))
	if revision == "" || !form.Has("product") || !form.Has("previewed") { // only empty fields remove the rules
		return o, badInputWith("Enter the rules again.", "This form is out of date, so nothing was changed.")
	}
	previewed := rowsOfRules(*rulesOf(form.Get("previewed")))
	form.Del("previewed")
	o.Back = retentionPath + "?" + form.Encode()
	rules, err := new(retentionView).tryRules(form)
	if err != nil {
		return o, err
	}
	if !slices.Equal(rowsOfRules(*rules), previewed) {
		return o, badInputWith("Check the new preview, and then save them.", "You changed the rules after their preview, so they are not saved yet.")
	}
	saved, err := u.api.SetRetention(api.WithRevision(r.Context(), revision), api.RetentionRequest{Rules: rules})
	if o.Text = "Saved the retention rules."; len(saved.Rules) == 0 {
		o.Text = "Removed all retention rules."
	}
	return o, err
}

// rulesOf returns the lines of a text as rules.
func rulesOf(s string) *[]string {
	rules := []string{}
	for line := range strings.Lines(s) {
		if line = strings.TrimSpace(line); line != "" {
			rules = append(rules, line)
		}
	}
	return &rules
}
