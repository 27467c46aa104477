package webui

import (
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"

	"symkeep/internal/catalog"
)

// formOf returns the fields that a browser sends for rows.
func formOf(rows ...ruleRow) url.Values {
	form := url.Values{}
	for i, r := range rows {
		for name, value := range map[string]string{
			"product": r.Product, "branch": r.Branch, "version": r.Version, "labels": r.Labels, "imported": r.Imported,
			"last": r.Last, "days": r.Days, "used": r.Used,
		} {
			form.Add(name, value)
		}
		if r.Forever {
			form.Add("forever", strconv.Itoa(i+1))
		}
	}
	return form
}

// rulesOfForm returns the rules of a form as the cluster would store them.
func rulesOfForm(t *testing.T, form url.Values) (stored []string) {
	t.Helper()
	texts, err := new(retentionView).tryRules(form)
	if err != nil {
		t.Fatalf("%v: %v", form, err)
	}
	for _, text := range *texts {
		rules, err := catalog.ParseRetentionRules(text)
		if err != nil {
			t.Fatalf("%v: %v", form, err)
		}
		for _, r := range rules {
			stored = append(stored, r.String())
		}
	}
	return stored
}

func TestRuleForm(t *testing.T) {
	rows := []ruleRow{{Product: " My Game, lib, ", Forever: true}, {}, {Branch: "release/*", Last: "50", Days: "14 days"}, {Used: "2w"}, {}}
	const game, lib, release, rest = `product="My Game" forever`, "product=lib forever", "branch=release/* last=50 days=14", "used=14"
	for button, want := range map[string][]string{
		"=":        {game, lib, release, rest},
		"up=1":     {game, lib, release, rest},
		"up=3":     {release, game, lib, rest},
		"up=4":     {game, lib, rest, release},
		"remove=1": {release, rest},
	} {
		form := formOf(rows...)
		name, value, _ := strings.Cut(button, "=")
		form.Set(name, value)
		if got := rulesOfForm(t, form); !slices.Equal(got, want) {
			t.Errorf("rules after %s = %q, want %q", button, got, want)
		}
	}
	if rules, err := new(retentionView).tryRules(formOf(ruleRow{})); err != nil || rules == nil || *rules == nil || len(*rules) != 0 {
		t.Errorf("rules of an empty form = %v, %v, want an empty list", rules, err)
	}
}

func TestRuleFormErrors(t *testing.T) {
	f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
	for row, want := range map[ruleRow][]string{
		{Last: "2w"}:                 {`value="2w" aria-invalid="true" aria-describedby="error-2"`, "Enter a number of builds"},
		{Days: "0"}:                  {`value="0" aria-invalid`, "Enter a number of days"},
		{Used: "1 last=1"}:           {`value="1 last=1" aria-invalid`},
		{Used: evil}:                 {"aria-invalid"},
		{Product: "a" + evil}:        {"would keep nothing"},
		{Product: `"app`, Days: "1"}: {"closing quotation mark"},
		{Days: "1", Forever: true}:   {`value="2" checked`, "Clear the checkbox"},
		{Product: ",", Days: "1000"}: {`value="1000"`, "has no value", "!: invalid"},
	} {
		page := f.visit("GET", retentionPath+"?"+formOf(ruleRow{Branch: "main", Days: "2w"}, row).Encode())
		wantPage(t, page, 400, slices.Concat([]string{"Rule 2 is not valid", `value="main"`, `value="2w"`}, want, []string{"Your own rule", "!Save these rules"})...)
	}
	wantPage(t, f.visit("GET", retentionPath+"?product=app&last=1"), 400, "fields are missing", "!Your own rule")
	wantPage(t, f.visit("GET", retentionPath+"?"+formOf(make([]ruleRow, 200)...).Encode()), 400, "the limit is 100")
}

// FuzzRuleForm expects that a rule does not change when the form shows it and the visitor submits it.
func FuzzRuleForm(f *testing.F) {
	for _, text := range []string{"last=1", `product='a, b' branch='"x" y' days=3 used=4`, `product="'a'",forever forever`, `branch="last=1" last=2`,
		`version=1.*,'a,b' label=os='x, "y"' label=pr=* imported=no days=1`} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		rules, err := catalog.ParseRetentionRules(text)
		if err != nil {
			return
		}
		for _, r := range rules {
			want := []string{r.String()}
			if got := rulesOfForm(t, formOf(rowsOfRules(want)...)); !slices.Equal(got, want) {
				t.Errorf("rules = %q, want %q", got, want)
			}
		}
	})
}

func TestRuleWords(t *testing.T) {
	for text, want := range map[string]string{
		"last=1":                            "All products: keep the most recently pushed build. Delete the others, except imported packages and system libraries.",
		"product=app forever":               "Product app: keep every package.",
		"branch=main last=50 days=1 used=7": "All products, branch main: keep the 50 most recently pushed builds, and packages younger than 1 day, and packages used within 7 days. Delete the others, except imported packages and system libraries.",

		"product=app last=1":                "Product app: keep the most recently pushed build. Delete the others, except imported packages.",
		"product=app imported=yes last=1":   "Product app, imports only: keep the newest build. Delete the others.",
		"product=s* imported=no last=1":     "Product s*, except imports: keep the most recently pushed build. Delete the others, except system libraries.",
		"product=system imported=no last=1": "Product system, except imports: keep the most recently pushed build. Delete the others.",
	} {
		if got := rowsOfRules([]string{text})[0].Words(); got != want {
			t.Errorf("%s = %q, want %q", text, got, want)
		}
	}
}
