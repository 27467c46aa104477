package notify

import (
	_ "embed"
	"fmt"
	"html/template"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/report"
)

// Mail writes the message for a package. From and To are left to the caller.
func (s *Notification) Mail() (Message, error) {
	m := Message{ID: s.id(), Date: s.Notice.At, Subject: "[symkeep] " + s.title()}
	lines, _ := s.found.Lines(maxLines, report.ErrorsFirst)
	for i := range lines {
		lines[i] = oneLine(lines[i])
	}
	b := &body{}
	b.line("%s", s.title())
	b.line("%s", s.meaning())
	b.line("")
	if len(lines) > 0 {
		b.line("%s", strings.Join(lines, "\n"))
		b.line("")
	}
	if link := s.link(); link != "" {
		b.line("%s", link)
	} else {
		b.line("%s", s.command())
	}
	m.Text = b.String()
	var html strings.Builder
	err := page.Execute(&html, mailPage{
		Title: s.title(), Meaning: s.meaning(), Color: colors[s.Outcome], Findings: paragraphs(lines),
		Link: s.link(), Command: s.command(), Facts: s.facts(),
	})
	m.HTML = html.String()
	return m, err
}

//go:embed mail.html
var pageText string

// page is the HTML part of a mail. Mail programs ignore style sheets, so each element has its style.
var page = template.Must(template.New("mail").Parse(pageText))

type mailPage struct {
	Title, Meaning, Color string
	Findings              []paragraph
	Link, Command         string
	Facts                 []fact
}

var colors = map[catalog.Outcome]string{
	catalog.OutcomeGood: "#1a7f37", catalog.OutcomeFixed: "#1a7f37", catalog.OutcomeFailed: "#b42318", catalog.OutcomeStuck: "#9a6700",
}

// A paragraph is the findings of one code.
type paragraph struct {
	Title string
	Lines []string
}

// paragraphs puts the indented lines of a report below their titles.
func paragraphs(lines []string) (all []paragraph) {
	for _, l := range lines {
		if text := strings.TrimSpace(l); strings.HasPrefix(l, " ") && len(all) > 0 {
			last := &all[len(all)-1]
			last.Lines = append(last.Lines, text)
		} else {
			all = append(all, paragraph{Title: strings.Join(strings.Fields(text), " ")})
		}
	}
	return all
}

// A fact is a row of the table at the end of a mail.
type fact struct{ Name, Text string }

func (s *Notification) facts() (facts []fact) {
	p := s.Package
	add := func(name, text string) {
		if text != "" {
			facts = append(facts, fact{name, clip(oneLine(text), 1024)})
		}
	}
	add("Package", string(p.ID))
	add("Files", fmt.Sprintf("%s, %s", report.Number(p.Files), report.Size(p.Bytes)))
	add("Findings", fmt.Sprintf("%s, %s, %s", report.Count(p.Errors, "error"), report.Count(p.Warnings, "warning"), report.Count(p.Infos, "info")))
	if judged := catalog.PolicyOf(p.Judged); !judged.IsZero() {
		add("Policy", judged.String())
	}
	add("Branch", p.Labels[catalog.LabelBranch])
	add("Commit", p.Labels[catalog.LabelCommit])
	if p.Origin != nil {
		add("Pushed by", p.Origin.Pusher())
		add("CI job", p.Origin.Job)
	}
	add("Comment", p.Comment)
	add("Cluster", string(s.Cluster.ID))
	return facts
}

// body is the text of a message.
type body struct{ strings.Builder }

func (b *body) line(format string, args ...any) {
	fmt.Fprintf(&b.Builder, format, args...)
	b.WriteByte('\n')
}
