package webui

import "slices"

// A ruleExample is a common retention rule, which the visitor can add to the form and then adapt.
type ruleExample struct {
	Name           string // value of the parameter "example"
	Title, Summary string
	row            ruleRow
}

// ruleExamples are the rules in docs/retention.md.
var ruleExamples = []ruleExample{
	{"nightlies", "Nightly builds", "Of the versions that contain “nightly”, keep the 10 newest and all from the last 30 days.",
		ruleRow{Version: "*nightly*", Last: "10", Days: "30"}},
	{"pull-requests", "Pull requests", "Keep the builds of pull requests for 14 days.",
		ruleRow{Labels: "pr=*", Days: "14"}},
	{"main", "Main branch", "Keep the 20 newest builds, all from the last 90 days, and those still in use. Pin your releases first.",
		ruleRow{Branch: "main", Last: "20", Days: "90", Used: "30"}},
}

// withExample appends the example with a name to the rows of a form, unless they already contain it.
func withExample(rows []ruleRow, name string) []ruleRow {
	for _, e := range ruleExamples {
		if e.Name == name && !slices.Contains(rows, e.row) {
			return append(rows, e.row)
		}
	}
	return rows
}

// Examples returns the examples that the form does not contain yet.
func (v *retentionView) Examples() []ruleExample {
	return slices.DeleteFunc(slices.Clone(ruleExamples), func(e ruleExample) bool { return slices.Contains(v.Rows, e.row) })
}
