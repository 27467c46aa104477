package webui

import (
	"net/http"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/report"
)

// A retentionView is the content of the page about how long packages are kept.
type retentionView struct {
	api.RetentionPreview
	Text   string // the rules, one in a line
	Tried  bool   // the visitor tries other rules than those of the cluster, and may save them
	Rounds []string
}

// retention shows which packages the rules would delete now. The visitor can also try other rules.
func (u *UI) retention(r request) (*Page, error) {
	req := api.RetentionRequest{Limit: 200}
	if r.exporting() {
		req.Limit = api.MaxRetentionPreview
	}
	tried := r.URL.Query().Has("rules")
	if tried {
		req.Rules = rulesOf(r.FormValue("rules"))
	}
	preview, err := u.api.PreviewRetention(r.Context(), req)
	if err != nil {
		return nil, err
	}
	counts := &Table{ID: "rules", Caption: "Rules", Columns: []string{"Rule", "Keeps", "Deletes"}}
	for i := range preview.ByRule {
		c := preview.ByRule[(i+1)%len(preview.ByRule)] // packages without a rule come last
		rule := text(c.Rule)
		if c.Rule == "" {
			rule = Cell{Text: "pinned, or no rule applies", Mark: "quiet"}
		}
		counts.Rows = append(counts.Rows, []Cell{rule, number(c.Keep), number(c.Delete)})
	}
	packages := &Table{ID: "packages", Caption: "Packages", Columns: []string{"Product", "Version", "Branch", "Decision", "Why", "Rule"}, Empty: "There are no good packages."}
	for _, d := range preview.Listed {
		decision := Cell{Text: "keep", Mark: "good"}
		if d.Delete {
			decision = Cell{Text: "delete", Mark: "bad"}
		}
		packages.Rows = append(packages.Rows, []Cell{
			text(d.Product).withLink(packagePath(d.Package)), text(d.Version), text(d.Branch), decision, text(d.Why), text(d.Rule),
		})
	}
	v := retentionView{preview, strings.Join(preview.Rules, "\n"), tried, report.Rounds(preview.RetentionRounds)}
	return &Page{Title: "Retention", Template: "retention", Tables: []*Table{counts, packages}, Content: v}, nil
}

// setRetention replaces the rules of the cluster.
func (u *UI) setRetention(r request) (string, error) {
	rules := rulesOf(r.PostFormValue("rules"))
	if !r.PostForm.Has("rules") { // only an empty field removes the rules
		return "", &api.Error{Status: http.StatusBadRequest, Message: "The form has no field for the rules, so nothing was changed."}
	}
	_, err := u.api.SetRetention(r.Context(), api.RetentionRequest{Rules: rules})
	return "/ui/retention", err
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

// pinPackage pins or unpins a package.
func (u *UI) pinPackage(r request) (string, error) {
	id := catalog.PackageID(r.PathValue("id"))
	if r.FormValue("pin") == "" {
		return packagePath(id), u.api.Unpin(r.Context(), id)
	}
	return packagePath(id), u.api.Pin(r.Context(), id, api.DeleteRequest{Reason: r.param("reason")})
}
