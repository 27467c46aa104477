package notify

import (
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

const maxChatText = 2000 - len(render.Ellipsis) // bytes; Discord refuses more than 2000 characters

// chatEscaper escapes the characters that begin links and mentions. Source: api.slack.com/reference/surfaces/formatting, "Escaping text".
var chatEscaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// A textMessage is the body in catalog.FormatText.
type textMessage struct {
	Text string `json:"text"`
}

// maxChatErrors is the number of errors that a chat message lists with their files.
const maxChatErrors = 5

// chat returns a short text for chat programs.
func (s *Notification) chat() string {
	lines := append([]string{s.title()}, s.chatDetails(inlineCode)...)
	if link := s.link(); link != "" {
		lines = append(lines, link)
	}
	return chatEscaper.Replace(strings.Join(lines, "\n"))
}

// inlineCode keeps chat programs from reading a path as Markdown or as a mention.
func inlineCode(path string) string { return "`" + strings.ReplaceAll(path, "`", "'") + "`" }

// chatDetails returns the lines below the title: why the package is not good, and what has changed since. quote formats a path.
func (s *Notification) chatDetails(quote func(string) string) []string {
	if s.Outcome == catalog.OutcomeStuck {
		return []string{s.meaning()}
	}
	var errs []string
	for _, c := range s.listed {
		switch {
		case c.Worst() != catalog.Error:
		case c.Path == "":
			errs = append(errs, c.Code)
		default:
			errs = append(errs, c.Code+" in "+quote(render.Clip(oneLine(c.Path), maxSubjectText)))
		}
	}
	if len(errs) > maxChatErrors {
		errs = append(errs[:maxChatErrors], "and more")
	}
	if len(errs) == 0 {
		return s.caveats()
	}
	return append([]string{strings.Join(errs, ", ")}, s.caveats()...)
}

// A teamsMessage is the body in catalog.FormatTeams. It follows learn.microsoft.com/connectors/teams, "When a Teams
// webhook request is received", and the schema of Adaptive Cards 1.2.
type teamsMessage struct {
	Type        string            `json:"type"`
	Attachments []teamsAttachment `json:"attachments"`
}

type teamsAttachment struct {
	ContentType string `json:"contentType"`
	Content     card   `json:"content"`
}

type card struct {
	Schema  string       `json:"$schema"`
	Type    string       `json:"type"`
	Version string       `json:"version"`
	Body    []cardText   `json:"body"`
	Actions []cardAction `json:"actions,omitempty"`
}

// A cardText is a TextBlock, a RichTextBlock, or one of the TextRuns of a RichTextBlock.
type cardText struct {
	Type     string     `json:"type"`
	Text     string     `json:"text,omitempty"`
	Weight   string     `json:"weight,omitempty"`
	Color    string     `json:"color,omitempty"`
	FontType string     `json:"fontType,omitempty"`
	Wrap     bool       `json:"wrap,omitempty"`
	Inlines  []cardText `json:"inlines,omitempty"`
}

// literal returns a paragraph that Teams shows as it is. A TextBlock would read the backslashes and underscores of a path as Markdown.
// Source: learn.microsoft.com/adaptive-cards/schema-explorer/text-run.
func literal(run cardText) cardText {
	run.Type = "TextRun"
	return cardText{Type: "RichTextBlock", Inlines: []cardText{run}}
}

type cardAction struct {
	Type  string `json:"type"`
	Title string `json:"title"`
	URL   string `json:"url"`
}

func (s *Notification) teamsMessage() teamsMessage {
	body := []cardText{{Type: "TextBlock", Text: s.title(), Weight: "bolder", Wrap: true}}
	for _, line := range s.chatDetails(func(path string) string { return path }) {
		body = append(body, literal(cardText{Text: line}))
	}
	return newTeamsMessage(body, "View package", s.link())
}

// newTeamsMessage returns a message with one card. The card has a button unless link is empty.
func newTeamsMessage(body []cardText, button, link string) teamsMessage {
	c := card{Schema: "http://adaptivecards.io/schemas/adaptive-card.json", Type: "AdaptiveCard", Version: "1.2", Body: body}
	if link != "" {
		c.Actions = []cardAction{{"Action.OpenUrl", button, link}}
	}
	return teamsMessage{"message", []teamsAttachment{{"application/vnd.microsoft.card.adaptive", c}}}
}
