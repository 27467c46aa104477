package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/validate"
)

// Indent is the number of blanks before the lines below a title.
const Indent = 9

// An Order defines the position of errors.
type Order int

// Orders. People see the end of a text on a terminal and in a log, and the beginning of a mail.
const (
	ErrorsFirst Order = iota
	ErrorsLast
)

// A Paragraph describes the findings with one code.
type Paragraph struct {
	Severity catalog.Severity // empty for the list of codes that do not fit
	Title    string           // the code, and how many files have it
	Summary  string           // continues the title, and begins with punctuation
	Lines    []string         // about the files, and what to do
}

// Plain returns the lines of a paragraph as plain text.
func (p Paragraph) Plain() []string {
	lines := []string{CleanLine(fmt.Sprintf("%-*s %s%s", Indent-1, cmp.Or(p.Severity, "also"), p.Title, p.Summary))}
	for _, line := range p.Lines {
		lines = append(lines, strings.Repeat(" ", Indent)+line)
	}
	return lines
}

// Lines returns the result of Paragraphs as plain text.
func (a *Findings) Lines(room int, order Order) (text []string, complete bool) {
	all, complete := a.Paragraphs(room, order)
	for _, p := range all {
		text = append(text, p.Plain()...)
	}
	return text, complete
}

// Paragraphs fits the findings into about room lines. Each code of infos gets one line. If the others need more room, it shortens warnings
// first, and among these the codes with few files. complete reports whether it has left out no part of a warning or error.
func (a *Findings) Paragraphs(room int, order Order) (all []Paragraph, complete bool) {
	var blocks []*block
	for _, g := range a.byImportance() {
		blocks = append(blocks, newBlock(g))
	}
	blocks, rest := fit(blocks, room)
	complete = len(rest) == 0 && !slices.ContainsFunc(blocks, (*block).shortened)
	if order == ErrorsLast {
		slices.SortStableFunc(blocks, func(x, y *block) int { return weight(x.severity) - weight(y.severity) })
		all = others(rest)
	}
	for _, b := range blocks {
		all = append(all, b.forms[b.form])
	}
	if order == ErrorsFirst {
		all = append(all, others(rest)...)
	}
	return all, complete
}

// A form defines how detailed the findings of one code are.
type form int

const (
	full  form = iota // the text about each named file, and the advice
	short             // the text about the first file, the names of the others, and the advice
	brief             // one line with one name
)

// A block has the lines of a group in each form.
type block struct {
	*group
	forms [3]Paragraph
	form  form // the selected form
}

func newBlock(g *group) *block {
	b := &block{group: g}
	if g.severity == catalog.Info {
		line := g.infoLine()
		b.forms = [3]Paragraph{line, line, line}
		return b
	}
	title, runs, more := g.title(), g.runs(), g.files-len(g.named)
	b.forms[full], b.forms[short] = title, title
	if len(runs) == 1 {
		b.add(runs[0].text(more), full, short)
	} else {
		for _, r := range runs {
			b.add(r.text(0), full)
		}
		if more > 0 {
			b.add("and "+Number(more)+" more", full)
		}
		b.add(runs[0].text(0), short)
		b.add("also "+list(g.otherNames(runs[0]), more), short)
	}
	b.add(g.fullAdvice().Text, full, short)
	b.add(g.consequences.text(), full, short)
	if name := g.named[0].path; name != "" && g.files > 1 {
		title.Summary += ", such as " + name
	} else if name != "" {
		title.Summary += ": " + name
	}
	if advice := g.fullAdvice(); !advice.IsZero() {
		title.Summary += ". " + advice.Text
	}
	b.forms[brief] = title
	if len(b.forms[short].Lines) >= len(b.forms[full].Lines) {
		b.forms[short] = b.forms[full]
	}
	return b
}

// add adds a line to some forms.
func (b *block) add(text string, forms ...form) {
	if text == "" {
		return
	}
	for _, f := range forms {
		b.forms[f].Lines = append(b.forms[f].Lines, CleanLine(text))
	}
}

// shortened reports whether the selected form omits something.
func (b *block) shortened() bool {
	if b.severity == catalog.Info {
		return false
	}
	return b.form == brief || b.form == short && len(b.forms[short].Lines) != len(b.forms[full].Lines) || b.findings > len(b.named)
}

// fit shortens blocks, which are sorted by importance, until they have about room lines. It returns the
// blocks that still do not fit as rest. It shortens an error to one line only after all warnings.
func fit(blocks []*block, room int) (kept, rest []*block) {
	shorten(blocks, room, catalog.Warning, short)
	shorten(blocks, room, catalog.Error, short)
	shorten(blocks, room, catalog.Warning, brief)
	errors := slices.DeleteFunc(slices.Clone(blocks), func(b *block) bool { return b.severity != catalog.Error })
	shorten(errors, room, catalog.Error, brief)
	n := len(blocks)
	for n > 1 && lines(blocks[:n]) > room {
		n--
	}
	return blocks[:n], blocks[n:]
}

// shorten selects another form for the blocks of one severity, beginning with the last one, until all blocks
// fit into room lines.
func shorten(blocks []*block, room int, severity catalog.Severity, to form) {
	for _, b := range slices.Backward(blocks) {
		if b.severity == severity && lines(blocks) > room {
			b.form = to
		}
	}
}

func lines(blocks []*block) int {
	n := 0
	for _, b := range blocks {
		n += 1 + len(b.forms[b.form].Lines)
	}
	return n
}

// others returns one line with the codes that do not fit.
func others(blocks []*block) []Paragraph {
	if len(blocks) == 0 {
		return nil
	}
	var codes []string
	for _, b := range blocks {
		codes = append(codes, b.label)
	}
	more := max(0, len(codes)-maxNames)
	return []Paragraph{{Title: list(codes[:len(codes)-more], more)}}
}

// title returns the first line of a group.
func (g *group) title() Paragraph {
	p := Paragraph{Severity: g.severity, Title: g.label}
	if g.findings > 1 && g.last != "" {
		p.Title += " in " + Count(g.files, "file")
	}
	if g.findings > g.files {
		p.Title += ", " + Count(g.findings, "finding")
	}
	if summary := validate.Title(g.check.Code); summary != "" {
		p.Summary = ": " + summary
	}
	return p
}

// infoLine describes a group of infos by its first file.
func (g *group) infoLine() Paragraph {
	line, first := g.label, g.named[0]
	switch {
	case first.path == "":
	case g.files > 1:
		line += " in " + Count(g.files, "file") + ", such as " + first.path
	default:
		line += " in " + first.path
	}
	return Paragraph{Severity: g.severity, Title: line, Summary: ": " + first.found}
}

// A run has the names of files with the same text.
type run struct {
	found string
	names []string
}

func (g *group) runs() []run {
	var runs []run
	for _, n := range g.named {
		i := slices.IndexFunc(runs, func(r run) bool { return r.found == n.found })
		if i < 0 {
			i = len(runs)
			runs = append(runs, run{found: n.found})
		}
		if n.path != "" {
			runs[i].names = append(runs[i].names, n.path)
		}
	}
	return runs
}

// text returns the text of a run with its files. more is the number of files without a name.
func (r run) text(more int) string {
	switch {
	case len(r.names) == 0:
		return r.found
	case len(r.names) == 1 && more == 0:
		return r.names[0] + ": " + r.found
	}
	return r.found + ": " + list(r.names, more)
}

// otherNames returns the names of the files that are not in a run.
func (g *group) otherNames(r run) []string {
	var names []string
	for _, n := range g.named {
		if n.found != r.found && n.path != "" {
			names = append(names, n.path)
		}
	}
	return names
}

// list joins names. more is the number of names that are missing: "a, b and 1,666 more".
func list(names []string, more int) string {
	text := strings.Join(names, ", ")
	if more > 0 {
		text += " and " + Number(more) + " more"
	}
	return text
}
