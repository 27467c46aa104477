package webui

import (
	"cmp"
	"net/url"
	"slices"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

// A missingView is the content of the page with the symbols that debuggers requested and no package has.
type missingView struct {
	api.MissingSymbols
	Filter url.Values
	Chart  Chart
	More   int    // symbols that are not in the tables
	All    string // address of the page with all symbols; empty if there is none

	Own int // listed symbols of products that are pushed to this cluster

	Nameless   bool // a debugger has sent only the id of a module
	OtherNames bool // a named module belongs to no product
	Unknown    bool // an error has prevented the list
}

func (u *UI) missing(r request) (*Page, error) {
	q := api.MissingQuery{Name: r.param("name"), Ignored: r.param("ignored") != ""}
	if r.exporting() || r.param("all") != "" {
		q.Limit = api.MaxMissing
	}
	form := &Page{Title: "Missing symbols", Template: "missing", Content: missingView{Filter: r.URL.Query(), Unknown: true}}
	for name, day := range map[string]*time.Time{"since": &q.Since, "until": &q.Until} {
		if text := r.param(name); text != "" {
			var err error
			if *day, err = time.Parse(time.DateOnly, text); err != nil {
				return form, badInputWith("Use the format 2026-12-31.", "The date %.80q is not valid.", text)
			}
		}
	}
	if err := checkPeriod(r.param("since"), r.param("until")); err != nil {
		return form, err
	}
	m, err := u.api.Missing(r.Context(), q)
	if err != nil {
		return form, err
	}
	v := missingView{MissingSymbols: m, Filter: r.URL.Query(), Chart: missesChart(m.Days), More: m.Total - len(m.Missing)}
	for _, s := range m.Missing {
		if s.Own {
			v.Own++
		}
	}
	v.Nameless = slices.ContainsFunc(m.Missing, func(s api.MissingSymbol) bool { return s.Module == "" && isForeignMiss(s) })
	v.OtherNames = slices.ContainsFunc(m.Missing, func(s api.MissingSymbol) bool { return s.Module != "" && isForeignMiss(s) })
	if v.More > 0 && q.Limit == 0 {
		v.All = withParams(r.URL, url.Values{"all": {"true"}})
	}
	tables := missingTables(r, m)
	if others := tables[1]; v.More > 0 { // they come last
		others.Empty, others.HasExportRows = "None are on this page.", true
	}
	return &Page{Title: "Missing symbols", Template: "missing", Content: v, Tables: tables}, nil
}

func isForeignMiss(s api.MissingSymbol) bool { return !s.Own && s.Refusal == "" }

// missesChart shows the number of requests for missing symbols per day.
func missesChart(days []api.MissesOfDay) Chart {
	c := Chart{Caption: "Requests for missing symbols", Series: []string{"requests"}}
	for _, d := range days {
		c.Days = append(c.Days, Day{d.Day, []int{d.Count}})
	}
	return c
}

// missingTables returns one table with the files of products that are pushed to this cluster, and one with
// all others. Exports have more columns.
func missingTables(r request, list api.MissingSymbols) []*Table {
	all := list.Missing
	own := &Table{ID: "own", Caption: "Your products", Empty: "No files are missing for your products.",
		Columns: []string{"Module", "Requests", "Last", "Why", "Package", "Action"}}
	others := &Table{ID: "others", Caption: "Other modules", Empty: "No other files are missing.",
		Columns: own.Columns, ExportOnly: []string{"Why", "Package"}}
	if slices.ContainsFunc(all, func(m api.MissingSymbol) bool { return !m.Own && (len(m.Upstreams) > 0 || m.Refusal != "") }) {
		others.show("Why")
	}
	if r.exporting() {
		own.Columns = []string{"Module", "File", "Id", "Requests", "First", "Last", "Why", "What to do", "Package"}
		others.Columns = own.Columns
	}
	advised := map[string]bool{}
	for _, m := range all {
		l := missingLookup(m)
		t := others
		if m.Own {
			t = own
		}
		row := []Cell{l.module(), text(missingFile[m.Role]), text(m.ID), number(m.Count), stamp(m.First), stamp(m.Last), text(l.reason()), text(l.advice()), l.packageCell()}
		if !r.exporting() {
			row = append(missingRow(m, l, advised), ignoreCell(r, m, list.Ignored))
		}
		t.Rows = append(t.Rows, row)
	}
	return []*Table{own, others}
}

func missingLookup(m api.MissingSymbol) lookup {
	answer := &api.FindResponse{Query: m.Key, Answer: m.Answer, Text: m.Text, Next: m.Next, Advice: m.Advice, Note: m.Note, Near: m.Near, Upstreams: m.Upstreams}
	return lookup{render.Lookup{Name: cmp.Or(m.Module, namelessModule), Role: m.Role, Key: answer}}
}

// missingRow returns a row for the page, which has fewer columns than an export. It omits the advice that an earlier row has.
func missingRow(m api.MissingSymbol, l lookup, advised map[string]bool) []Cell {
	module, last, why := l.module(), stamp(m.Last), text(l.reason())
	module.Note = missingFile[m.Role] + " " + m.ID
	if m.Role == api.KeyImage { // exports keep their word for it
		module.Note = "binary " + m.ID
	}
	if first := relative(time.Since(m.First)); first != relative(time.Since(m.Last)) {
		last.Note = "first " + first
	}
	why.Prose = true
	if advice := l.advice(); !advised[advice] {
		why.Note, advised[advice] = advice, true
	}
	return []Cell{module, number(m.Count), last, why, l.packageCell()}
}

var missingFile = map[api.KeyRole]string{api.KeyImage: "program", api.KeyDebug: "debug information", api.KeySym: "Breakpad text"}
