package notify

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

const maxFact = 1024 // bytes

// content is what both parts of a mail say, in this order.
type content struct {
	Title, Color   string
	Meaning        string
	Link, LinkText string
	Command        string // replaces the link if the cluster has no address
	Build          []fact
	Findings       []paragraph
	Details        []fact // only in HTML
}

// Mail writes the message for a package. From and To are left to the caller.
func (s *Notification) Mail() (Message, error) {
	c := s.content()
	html, err := c.html()
	m := Message{ID: s.id(), Date: s.Notice.At, Subject: "[symkeep] " + c.Title, Text: c.text(), HTML: html}
	if s.fixed != nil {
		m.InReplyTo = s.fixed.ID
	}
	return m, err
}

func (s *Notification) content() content {
	c := content{Title: s.title(), Color: outcomeColors[s.Outcome]}
	if s.Outcome == catalog.OutcomeFailed && !s.NeedsAction {
		c.Color = amber
	}
	if len(s.caveats()) > 0 {
		c.Color = grey
	}
	if s.invented {
		c.Meaning = "This is a test email. It does not refer to a real package."
		c.Details = facts(fact{"Cluster", string(s.Cluster.ID)})
		if s.Cluster.URL != "" {
			c.Link, c.LinkText = s.Cluster.URL+"/ui/", "Open the web interface"
		}
		return c
	}
	c.Meaning, c.Link, c.LinkText, c.Command = s.meaning(), s.link(), "View package", s.command()
	paragraphs, _ := s.found.Paragraphs(maxLines, render.ErrorsFirst)
	for _, p := range paragraphs {
		c.Findings = append(c.Findings, newParagraph(p))
	}
	p := s.Package
	var job, pusher, policy, counts string
	if p.Origin != nil {
		job, pusher = p.Origin.Job, p.Origin.Pusher()
	}
	if judged := catalog.PolicyOf(p.Judged); !judged.IsZero() {
		policy = judged.String()
	}
	if s.Outcome != catalog.OutcomeFailed || p.Errors > 0 { // otherwise a retry has removed them
		counts = fmt.Sprintf("%s, %s, %s", render.Count(p.Errors, "error"), render.Count(p.Warnings, "warning"), render.Count(p.Infos, "informational finding"))
	}
	c.Build = facts(fact{"Platform", s.platforms()}, fact{"Branch", p.Labels[catalog.LabelBranch]}, fact{"Commit", p.Labels[catalog.LabelCommit]}, fact{jobFact, job})
	c.Details = facts(
		fact{"Package", string(p.ID)},
		fact{"Files", fmt.Sprintf("%s, %s", render.Number(p.Files), render.Size(p.Bytes))},
		fact{"Findings", counts},
		fact{"Policy", policy},
		fact{"Pushed by", pusher},
		fact{"Comment", p.Comment},
		fact{"Cluster", string(s.Cluster.ID)},
	)
	return c
}

// text returns the plain part of the mail.
func (c content) text() string {
	b := &body{}
	b.line("%s\n%s", c.Title, c.Meaning)
	if next := cmp.Or(c.Link, c.Command); next != "" {
		b.line("\n%s", next)
	}
	for _, f := range c.Build {
		b.line("%-*s %s", render.Indent-1, f.Name+":", f.Text)
	}
	if len(c.Findings) > 0 {
		b.line("")
	}
	for _, p := range c.Findings {
		b.line("%s", strings.Join(p.Plain(), "\n"))
	}
	return b.String()
}

// A fact is a row of a table in a mail.
type fact struct{ Name, Text string }

const jobFact = "CI job"

// facts returns the rows that have a text, each on one line of limited length.
func facts(rows ...fact) (filled []fact) {
	for _, f := range rows {
		if f.Text != "" {
			filled = append(filled, fact{f.Name, render.Clip(oneLine(f.Text), maxFact)})
		}
	}
	return filled
}

// IsLink reports whether the fact is the complete web address of a CI job. The pusher chooses this address, so the mail
// shows it in full, and does not link it if a user name could disguise the host.
func (f fact) IsLink() bool {
	if f.Name != jobFact || strings.HasSuffix(f.Text, render.Ellipsis) {
		return false
	}
	u, err := url.Parse(f.Text)
	return err == nil && (u.Scheme == "https" || u.Scheme == "http") && u.Host != "" && u.User == nil
}

// body is the text of a message.
type body struct{ strings.Builder }

func (b *body) line(format string, args ...any) {
	fmt.Fprintf(&b.Builder, format, args...)
	b.WriteByte('\n')
}
