package notify

import (
	"cmp"
	_ "embed"
	"html/template"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/sys/lazyre"
)

//go:embed mail.html
var pageText string

// page is the HTML part of a mail. Mail programs ignore style sheets, so each element has its style.
var page = template.Must(template.New("mail").Funcs(template.FuncMap{"spans": spans}).Parse(pageText))

const green, red, amber, grey = "#1a7f37", "#b42318", "#9a6700", "#57606a"

var (
	outcomeColors = map[catalog.Outcome]string{
		catalog.OutcomeGood: green, catalog.OutcomeFixed: green, catalog.OutcomeFailed: red, catalog.OutcomeStuck: amber,
	}
	severityColors = map[catalog.Severity]string{catalog.Error: red, catalog.Warning: amber}
)

// html returns the HTML part of the mail.
func (c content) html() (string, error) {
	var b strings.Builder
	err := page.Execute(&b, c)
	return b.String(), err
}

// A paragraph has the findings of one code, without characters that could start a line or reorder the text.
type paragraph struct{ render.Paragraph }

func newParagraph(p render.Paragraph) paragraph {
	p.Title, p.Summary = oneLine(render.CleanLine(p.Title)), oneLine(render.CleanLine(p.Summary))
	for i, line := range p.Lines {
		p.Lines[i] = oneLine(line)
	}
	return paragraph{p}
}

// Color returns the color of the title.
func (p paragraph) Color() string { return cmp.Or(severityColors[p.Severity], grey) }

// A span is a part of a sentence.
type span struct {
	Text string
	Code bool
}

// quotedCommand matches a command between backticks. It must follow a blank, so that a backtick within a file name starts none.
var quotedCommand = lazyre.New(" `([^`]+)`")

// spans splits a sentence into text and commands, which lose their backticks.
func spans(text string) (all []span) {
	end := 0
	for _, m := range quotedCommand().FindAllStringSubmatchIndex(text, -1) {
		all = append(all, span{Text: text[end : m[0]+1]}, span{Text: text[m[2]:m[3]], Code: true})
		end = m[1]
	}
	return append(all, span{Text: text[end:]})
}
