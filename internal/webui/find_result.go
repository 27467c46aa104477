package webui

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/symid"
)

// A lookup is one row of a table: a module or a key, with its answer.
type lookup struct{ render.Lookup }

func lookups(of []render.Lookup) (rows []lookup) {
	for _, l := range of {
		rows = append(rows, lookup{l})
	}
	return rows
}

// moduleResult explains the report about a dump. It lists the visitor's own modules first, beginning with
// those that lack symbols.
func moduleResult(rep api.FileReport) (*findResult, []*Table) {
	dump := render.NewDump(rep.Modules)
	complete, lacking, vendor := lookups(dump.Complete), lookups(dump.Lacking), lookups(dump.Vendor)
	total := len(complete) + len(lacking)
	r := &findResult{What: dump.Sentence(), Behind: rep.Behind(), key: firstKey(rep)}
	for _, text := range render.UpstreamsOfDump(rep.Modules) {
		r.Upstreams = append(r.Upstreams, sentence(text))
	}
	switch {
	case total == 0 && dump.HasWaived():
		r.Mark = "warn"
	case total == 0 && r.Upstreams != nil:
		r.Mark = "warn"
		r.Next = "This server fetches them from its upstreams when your debugger requests them."
	case total == 0:
		r.Mark = "warn"
		r.Next = "Add these vendors' symbol servers to your debugger."
	case len(lacking) == 0 && len(dump.LackingVendors()) > 0:
		r.Mark, r.What = "good", dump.CompleteSentence() // a table lists the system modules
	case len(lacking) == 0:
		r.Mark = "good"
		r.Next = "If your debugger does not show them, check its settings."
	default:
		r.Mark = "bad"
		r.explain(lacking)
	}
	for _, m := range rep.Modules {
		for i := range m.Keys {
			r.noteEmbedded(m.Module, &m.Keys[i].FindResponse)
		}
	}
	r.Upstreams = append(r.Upstreams, adviceTexts(render.UpstreamsToAdd(dump.Vendor))...)
	tables := moduleTables("Your modules", slices.Concat(lacking, complete), vendor)
	if len(lacking) > 0 {
		r.omitFrom(tables[0])
	}
	return r, tables
}

// moduleTables returns one table for the visitor's own modules and one for those of vendors, but no empty table.
func moduleTables(caption string, own, vendor []lookup) (tables []*Table) {
	if len(own) > 0 {
		tables = append(tables, lookupTable("modules", caption, "Module", own))
	}
	if len(vendor) > 0 {
		t := &Table{ID: "vendors", Caption: "System and runtime modules (symbols come from their vendors)", Columns: []string{"Module", "State"}}
		if slices.ContainsFunc(vendor, lookup.IsWaived) {
			t.Caption = "System, runtime and third-party modules (symbols come from their vendors)"
		}
		for _, l := range vendor {
			state := l.state()
			state.Text, state.Data = l.VendorState(), ""
			if state.Mark != "good" {
				state.Mark = "quiet"
			}
			t.Rows = append(t.Rows, []Cell{l.module(), state})
		}
		tables = append(tables, t)
	}
	return tables
}

// keysResult explains the report about a log, program or symbol file.
func keysResult(rep api.FileReport) (*findResult, []*Table) {
	var served, lacking []lookup
	for _, k := range rep.Keys {
		l := lookup{render.Lookup{Name: strings.TrimSpace(k.Query + " " + k.Module), Key: k.FindResponse}}
		if k.IsServed() {
			served = append(served, l)
		} else {
			lacking = append(lacking, l)
		}
	}
	r := &findResult{Mark: "good", Behind: rep.Behind(), key: firstKey(rep), What: fmt.Sprintf("Nothing is missing. This server has %d of %s.", len(served), render.Count(len(served), "symbol file")),
		Next: "If your debugger does not show the symbols, check its settings."}
	for _, l := range served {
		r.note(l.Key)
	}
	if len(lacking) > 0 {
		r.Mark = "bad"
		r.explain(lacking)
		r.What = fmt.Sprintf("%d of %s %s missing.", len(lacking), render.Count(len(rep.Keys), "symbol file"), plural(len(lacking), "is", "are"))
		if len(rep.Keys) == 1 {
			r.What = lackingHeadline(lacking[0].Key)
		}
	}
	r.describeFile(rep)
	t := lookupTable("keys", "Symbol files", "Key", slices.Concat(lacking, served))
	if len(lacking) > 0 {
		r.omitFrom(t)
	}
	return r, []*Table{t}
}

// lackingHeadline is the first sentence about a key that is not fully served.
func lackingHeadline(a *api.FindResponse) string {
	if a.Answer == api.AnswerPartial {
		return "The symbols for " + nameOf(a.Query) + " are incomplete."
	}
	if (render.Lookup{Key: a}).MayBeOutOfScope() {
		return "This token cannot find " + nameOf(a.Query) + "."
	}
	return "This server does not have " + nameOf(a.Query) + "."
}

// keyResult explains the answer for one key.
func keyResult(a api.FindResponse) (*findResult, []*Table) {
	l := lookup{render.Lookup{Name: nameOf(a.Query), Key: &a}}
	r := &findResult{Mark: l.state().Mark, What: lackingHeadline(&a), Why: l.reason(), Next: l.advice(), Behind: a.Behind, key: strings.Join(a.Keys, " ")}
	if a.IsServed() {
		r.What, r.Next = "Nothing is missing. This server has "+l.Name+".", "If your debugger does not show the symbols, check its settings."
		r.note(&a)
		r.noteEmbedded(l.Name, &a)
	}
	if a.Answer == api.AnswerUpstream {
		r.Why = sentence(a.Text)
	}
	r.In = newOccurrencesView(a.In)
	var tables []*Table
	if parts := strings.Split(a.Query, "/"); len(parts) > 2 && !slices.Contains(parts, "buildid") {
		r.Module = l.Name
	}
	if len(a.Found) > 0 {
		r.Module = symid.BaseName(a.Found[0].Path)
		t := &Table{ID: "files", Caption: "Files with this key", Columns: []string{"File", "State", "Package", "Verdict", "Nodes", "Finding"}}
		for i, f := range a.Found {
			if render.IsCopyOfServed(a, f) || isListed(a.Found[:i], f) {
				continue // another table lists all packages, and several keys of one id may lead to the same file
			}
			st := state(f.Candidate.State)
			if f.Served {
				st = Cell{Text: "served", Mark: "good"}
			}
			finding := Cell{}
			if len(f.Findings) > 0 {
				finding = findingCell(f.Findings[0])
			}
			t.Rows = append(t.Rows, []Cell{text(f.Path), st, packageLink(f.Candidate.Package, f.Product, f.Version), stamp(f.At), text(strings.Join(f.Holders, ", ")), finding})
		}
		tables = append(tables, t)
	}
	if len(a.Near) > 0 {
		t := &Table{ID: "near", Caption: "Similar symbols", Columns: []string{"Key", "Difference", "Package", "State"}}
		for _, n := range a.Near {
			t.Rows = append(t.Rows, []Cell{text(n.Key).withLink(keyPath(n.Key)), text(render.Difference(n.Relation)), packageLink(n.Package, n.Product, n.Version), state(n.State)})
		}
		tables = append(tables, t)
	}
	return r, tables
}

func findingCell(f catalog.Finding) Cell {
	parts := f.Parts("")
	c := proseCell(f.Label() + ": " + parts.Text)
	c.Note, c.Data = render.FindingAdvice(parts).Page(), f.Label()+": "+f.Message
	return c
}

func isListed(found []api.FoundFile, f api.FoundFile) bool {
	return slices.ContainsFunc(found, func(other api.FoundFile) bool {
		return other.Path == f.Path && other.Candidate.Package == f.Candidate.Package
	})
}

// note replaces the result for a served program if it was pushed without the debug symbols that it needs.
func (r *findResult) note(a *api.FindResponse) {
	if a.Note != "" && a.Exempt == catalog.NotExempt {
		r.Mark, r.What, r.Next = "warn", sentence(a.Note), "Push the debug symbols from that build."
	}
}

// noteEmbedded replaces a good result if debuggers without a token cannot download a served file.
func (r *findResult) noteEmbedded(name string, a *api.FindResponse) {
	if a.EmbedsSource && r.Mark == "good" {
		r.Embedded = "A file of " + name + " " + api.EmbedsSourceText + ". Start the debugger with `symkeep debug`, which sends your token."
		r.Mark, r.Next = "warn", r.Embedded
	}
}

// nameOf returns the file name in a query, or the id if there is none.
func nameOf(query string) string {
	parts := strings.FieldsFunc(query, func(r rune) bool { return r == '/' || r == '\\' })
	if i := slices.Index(parts, "buildid"); i >= 0 && i+1 < len(parts) {
		return "build ID " + parts[i+1]
	}
	if len(parts) < 2 {
		return strings.TrimSpace(query)
	}
	name := parts[len(parts)-1]
	if plain, err := url.PathUnescape(name); err == nil {
		return plain
	}
	return name
}

const reasonColumn, adviceColumn = "Why", "What to do"

func lookupTable(id, caption, what string, rows []lookup) *Table {
	t := &Table{ID: id, Caption: caption, Columns: []string{what, "State", reasonColumn, adviceColumn, "Package"}}
	for _, l := range rows {
		var in Cell
		if l.Key != nil && !l.Key.IsUnknownBuild() { // people would take the package of another build for the version that they debug
			in = l.packageCell()
		}
		t.Rows = append(t.Rows, []Cell{l.module(), l.state(), proseCell(l.reason()), proseCell(l.advice()), in})
	}
	return t
}

// module returns a cell with the name, which links to the details of the key.
func (l lookup) module() Cell {
	c := text(l.Name)
	if l.Key != nil {
		c.Link = keyPath(l.Key.Query)
	}
	return c
}

// state returns a cell with one word for the answer.
func (l lookup) state() Cell {
	c := Cell{Text: l.PlainState(), Data: l.State(), Mark: "bad"}
	switch a := l.Key; {
	case a != nil && a.IsServed():
		c.Mark = "good"
	case a == nil, a.Answer == api.AnswerPending, a.Answer == api.AnswerNeverSeen && len(a.Near) > 0:
		c.Mark = "warn"
	}
	return c
}

func (l lookup) reason() string {
	if !l.Parts.Remedy.IsZero() {
		return sentence(l.Parts.Text)
	}
	return sentence(l.Reason())
}

func (l lookup) advice() string { return sentence(cmp.Or(l.Parts.Remedy, l.Advice()).Page()) }

// packageCell returns a link to the package that the answer is about.
func (l lookup) packageCell() Cell {
	if id, product, version := l.Package(); id != "" || product != "" {
		return packageLink(id, product, version)
	}
	return Cell{}
}

func packageLink(id catalog.PackageID, product, version string) Cell {
	return Cell{Text: strings.TrimSpace(product + " " + version), Data: string(id), Link: packagePath(id)}
}

// common returns the text that all lookups share, or "" if they differ.
func common(of []lookup, text func(lookup) string) string {
	first := text(of[0])
	if slices.ContainsFunc(of, func(l lookup) bool { return text(l) != first }) {
		return ""
	}
	return first
}

// explain sets the reason and the advice, if they apply to all files. Otherwise the table has them.
func (r *findResult) explain(lacking []lookup) {
	r.Why, r.Next = common(lacking, lookup.reason), common(lacking, lookup.advice)
}

// omitFrom hides the columns of a table that would repeat the result.
func (r *findResult) omitFrom(t *Table) {
	if r.Why != "" {
		t.ExportOnly = append(t.ExportOnly, reasonColumn)
	}
	if r.Next != "" {
		t.ExportOnly = append(t.ExportOnly, adviceColumn)
	}
}

// firstKey returns the first key of a report.
func firstKey(rep api.FileReport) string {
	for _, m := range rep.Modules {
		for _, k := range m.Keys {
			return k.Query
		}
	}
	for _, k := range rep.Keys {
		return k.Query
	}
	return ""
}

func plural(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}
