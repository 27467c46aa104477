package notify

import (
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

const maxChatText = 2000 - len(render.Ellipsis) // bytes; Discord refuses more than 2000 characters

// A textMessage is the body in catalog.FormatText.
type textMessage struct {
	Text string `json:"text"`
}

// chat returns a short text for chat programs, with the codes of the errors.
func (s *Notification) chat() string {
	lines := s.chatLines()
	if link := s.link(); link != "" {
		lines = append(lines, link)
	}
	return strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(strings.Join(lines, "\n"))
}

// chatLines returns the title, and the reason if the package is not good.
func (s *Notification) chatLines() []string {
	switch s.Outcome {
	case catalog.OutcomeFailed:
		return []string{s.title(), s.codes(catalog.Error)}
	case catalog.OutcomeStuck:
		return []string{s.title(), s.meaning()}
	default:
		return []string{s.title()}
	}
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

type cardText struct {
	Type   string `json:"type"`
	Text   string `json:"text"`
	Weight string `json:"weight,omitempty"`
	Wrap   bool   `json:"wrap"`
}

type cardAction struct {
	Type  string `json:"type"`
	Title string `json:"title"`
	URL   string `json:"url"`
}

func (s *Notification) teamsMessage() teamsMessage {
	c := card{Schema: "http://adaptivecards.io/schemas/adaptive-card.json", Type: "AdaptiveCard", Version: "1.2"}
	for _, line := range s.chatLines() {
		c.Body = append(c.Body, cardText{Type: "TextBlock", Text: line, Wrap: true})
	}
	c.Body[0].Weight = "bolder"
	if link := s.link(); link != "" {
		c.Actions = []cardAction{{"Action.OpenUrl", "Show the package", link}}
	}
	return teamsMessage{"message", []teamsAttachment{{"application/vnd.microsoft.card.adaptive", c}}}
}
