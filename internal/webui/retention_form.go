package webui

import (
	"encoding/csv"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// A ruleRow has the fields of one retention rule, as the visitor has typed them.
type ruleRow struct {
	Product, Branch, Version string // names or patterns, separated by commas
	Labels                   string // KEY=VALUE pairs, separated by commas
	Imported                 string // a catalog.ImportFilter
	Last, Days, Used         string
	Forever                  bool

	Error string // shown below the fields
	Wrong string // name of the field that Error is about; may be empty
}

// NeedsRareFields reports whether the form must show the fields that it hides by default.
func (r ruleRow) NeedsRareFields() bool {
	return r.Labels+r.Imported+r.Used != "" || r.Forever || r.Error != "" && r.Wrong == ""
}

// rowsOfForm returns the rows of a submitted form, after the button Up or Remove has changed them. It omits empty rows.
func rowsOfForm(form url.Values) ([]ruleRow, error) {
	n := len(form["product"])
	if n > catalog.MaxRetentionRules+1 { // the form ends with an empty row
		return nil, badInput("The form has %d rules, but the limit is %d.", n, catalog.MaxRetentionRules)
	}
	for _, name := range []string{"branch", "version", "labels", "imported", "last", "days", "used"} {
		if len(form[name]) != n {
			return nil, badInputWith("Open the Retention page again.", "Some rule fields are missing from the URL.")
		}
	}
	var rows []ruleRow
	for i := range n {
		no := strconv.Itoa(i + 1)
		field := func(name string) string { return strings.TrimSpace(form[name][i]) }
		row := ruleRow{
			Product: field("product"), Branch: field("branch"), Version: field("version"), Labels: field("labels"), Imported: field("imported"),
			Last: field("last"), Days: field("days"), Used: field("used"), Forever: slices.Contains(form["forever"], no),
		}
		switch {
		case row == ruleRow{} || form.Get("remove") == no:
		case form.Get("up") == no:
			rows = slices.Insert(rows, max(len(rows)-1, 0), row)
		default:
			rows = append(rows, row)
		}
	}
	return rows, nil
}

// rowsOfRules returns the rows for rules in the form of the command line. An invalid rule becomes an empty row with an error.
func rowsOfRules(texts []string) (rows []ruleRow) {
	number := func(n int) string {
		if n == 0 {
			return ""
		}
		return strconv.Itoa(n)
	}
	name := func(s string) string {
		if strings.ContainsAny(s, `,"`) {
			return quoted(s)
		}
		return s
	}
	for _, text := range texts {
		rules, err := catalog.ParseRetentionRules(text)
		if err != nil {
			rows = append(rows, ruleRow{Error: ruleError(err)})
		}
		for _, r := range rules {
			var labels []string
			for _, pair := range r.Labels.Pairs() {
				labels = append(labels, name(pair))
			}
			rows = append(rows, ruleRow{
				Product: nameField(r.Product), Branch: nameField(r.Branch), Version: nameField(r.Version), Labels: strings.Join(labels, ", "), Imported: string(r.Imported),
				Last: number(r.Last), Days: number(r.Days), Used: number(r.Used), Forever: r.Forever,
			})
		}
		if len(rows) > catalog.MaxRetentionRules {
			break
		}
	}
	return rows
}

// nameField returns the text of a form field with one name, or with none.
func nameField(name string) string {
	if name == "" {
		return ""
	}
	return catalog.FormatNames([]string{name})
}

// rulesOfRows returns the rules in the form of the command line. It sets Error in each invalid row.
func rulesOfRows(rows []ruleRow) (rules []string, err error) {
	rules = []string{} // no rows mean no rules, but nil would mean the saved rules
	for i := range rows {
		rules = append(rules, rows[i].rule())
		if rows[i].Error != "" && err == nil {
			err = badInputWith("Correct it, and preview the rules again.", "Rule %d is not valid.", i+1)
		}
	}
	return rules, err
}

// rule returns the row in the form of the command line, or sets its Error.
func (r *ruleRow) rule() string {
	var fields []string
	for _, f := range [][2]string{{"product", r.Product}, {"branch", r.Branch}, {"version", r.Version}, {"imported", r.Imported}} {
		names, err := catalog.ParseNames(f[1])
		if err != nil {
			r.Error = ruleError(fmt.Errorf("%s %w", f[0], err))
			return ""
		}
		for i, name := range names {
			names[i] = quoted(name)
		}
		if len(names) > 0 {
			fields = append(fields, f[0]+"="+strings.Join(names, ","))
		}
	}
	if r.Labels != "" {
		for _, pair := range quotedList(r.Labels) {
			fields = append(fields, "label="+pair)
		}
	}
	days := fmt.Sprintf("a number of days from 1 to %s, such as 14 or 2w", render.Number(catalog.MaxRetentionDays))
	for _, f := range []struct{ name, value, wanted string }{{"last", r.Last, "a number of builds, such as 50"}, {"days", r.Days, days}, {"used", r.Used, days}} {
		if f.value == "" {
			continue
		}
		field := f.name + "=" + quoted(f.value)
		if _, err := catalog.ParseRetentionRules(field); err != nil {
			r.Wrong, r.Error = f.name, fmt.Sprintf("%.20q is not valid.\nEnter %s, or leave the field empty.", f.value, f.wanted)
			return ""
		}
		fields = append(fields, field)
	}
	if r.Forever {
		fields = append(fields, "forever")
	}
	text := strings.Join(fields, " ")
	_, err := catalog.ParseRetentionRules(text)
	switch limited := r.Last+r.Days+r.Used != ""; {
	case limited && r.Forever:
		r.Error = "A rule cannot keep packages forever and have a limit.\nClear the checkbox or the numbers."
	case !limited && !r.Forever:
		r.Error = "This rule would keep nothing.\nEnter at least one number, or check Keep forever."
	case err != nil:
		if e, ok := errors.AsType[*catalog.RuleError](err); ok { // the visitor has not typed the rule in that form
			err = e.Err
		}
		r.Error = ruleError(err)
	}
	return text
}

func ruleError(err error) string { return sentence(message(err)) }

// quotedList puts each name of a list in quotes. In the list, only a name with a comma needs them.
func quotedList(list string) []string {
	r := csv.NewReader(strings.NewReader(list))
	r.LazyQuotes, r.TrimLeadingSpace = true, true
	names, err := r.Read()
	if err != nil {
		return []string{quoted(list)}
	}
	for i, name := range names {
		names[i] = quoted(name)
	}
	return names
}

func quoted(s string) string { return `"` + strings.ReplaceAll(s, `"`, `""`) + `"` }

// Words says what a valid row does. Its fields must have plain numbers, like those from rowsOfRules.
func (r ruleRow) Words() string {
	scope := "All products"
	if r.Product != "" {
		scope = "Product " + r.Product
	}
	if r.Branch != "" {
		scope += ", branch " + r.Branch
	}
	if r.Version != "" {
		scope += ", version " + r.Version
	}
	if r.Labels != "" {
		scope += ", labeled " + r.Labels
	}
	switch catalog.ImportFilter(r.Imported) {
	case catalog.OnlyImported:
		scope += ", imports only"
	case catalog.NotImported:
		scope += ", except imports"
	}
	if r.Forever {
		return scope + ": keep every package."
	}
	var kept []string
	newest := "most recently pushed"
	if catalog.ImportFilter(r.Imported) == catalog.OnlyImported { // their build date counts
		newest = "newest"
	}
	if r.Last == "1" {
		kept = append(kept, "the "+newest+" build")
	} else if r.Last != "" {
		kept = append(kept, "the "+r.Last+" "+newest+" builds")
	}
	for _, f := range [][2]string{{r.Days, "packages younger than "}, {r.Used, "packages used within "}} {
		if n, err := strconv.Atoi(f[0]); err == nil {
			kept = append(kept, f[1]+render.Count(n, "day"))
		}
	}
	return scope + ": keep " + strings.Join(kept, ", and ") + ". Delete the others" + r.exceptions() + "."
}

// exceptions names the packages that the rule matches, but never deletes.
func (r ruleRow) exceptions() string {
	rule := catalog.RetentionRule{Product: r.Product, Imported: catalog.ImportFilter(r.Imported)}
	var kept []string
	if rule.Imported != catalog.NotImported && !rule.MayDelete("", true) {
		kept = append(kept, "imported packages")
	}
	if rule.Applies(catalog.SystemProduct, "") && !rule.MayDelete(catalog.SystemProduct, false) {
		kept = append(kept, "system libraries")
	}
	if len(kept) == 0 {
		return ""
	}
	return ", except " + strings.Join(kept, " and ")
}
