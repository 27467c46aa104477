package notify

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// maxChatLines keeps a card well below the 28 KB that Teams accepts. The title says how many alarms there are.
const maxChatLines = 10

// An alarmEvent is the body of a webhook request about alarms. The fields that it shares with Event mean the same.
type alarmEvent struct {
	ID      string             `json:"id"`
	Text    string             `json:"text"`
	Outcome catalog.NoticeKind `json:"outcome"` // alarm or alarm-cleared
	Time    time.Time          `json:"time"`
	Cluster catalog.ClusterID  `json:"cluster"`
	Alarms  []eventAlarm       `json:"alarms"`
	URL     string             `json:"url,omitempty"`
	Test    bool               `json:"test,omitempty"`
}

// An eventAlarm is one alarm in a message. Each of its texts is a single line.
type eventAlarm struct {
	ID          string         `json:"id"` // the same when the alarm is raised and when it clears
	Code        string         `json:"code"`
	Node        string         `json:"node"`
	NodeID      catalog.NodeID `json:"node_id"`
	Message     string         `json:"message"`
	Active      bool           `json:"active"` // at the time of sending
	NodeRemoved bool           `json:"node_removed,omitempty"`
}

func (a eventAlarm) label() string { return a.Code + " on " + a.Node }

// webhookBody encodes the message as JSON in the given webhook format.
func (m alarmMessage) webhookBody(format catalog.WebhookFormat) ([]byte, error) {
	switch format {
	case catalog.FormatText:
		return json.Marshal(textMessage{m.chat()})
	case catalog.FormatTeams:
		return json.Marshal(m.teamsMessage())
	}
	return json.Marshal(alarmEvent{
		ID: m.id(), Text: m.chat(), Outcome: m.notice.Kind, Time: m.notice.At.UTC(),
		Cluster: m.cluster.ID, Alarms: m.alarms, URL: m.link(), Test: m.test,
	})
}

// chatDetails returns up to maxChatLines detail lines, followed by the number of omitted lines if there are more.
func (m alarmMessage) chatDetails() []string {
	lines := m.details()
	if len(lines) <= maxChatLines {
		return lines
	}
	return append(lines[:maxChatLines], fmt.Sprintf("And %d more.", len(lines)-maxChatLines))
}

// chat returns the text for Slack and similar services. If it is too long, the details are truncated, but never the command or link.
func (m alarmMessage) chat() string {
	next := "\n`" + m.statusCommand() + "`"
	if link := m.link(); link != "" {
		next += "\n" + link
	}
	text := chatEscaper.Replace(m.title() + "\n" + strings.Join(m.chatDetails(), "\n"))
	return render.Clip(text, max(maxChatText-len(next), maxSubjectText)) + next
}

// teamsMessage returns the message as a Microsoft Teams card.
func (m alarmMessage) teamsMessage() teamsMessage {
	title := cardText{Text: m.title(), Weight: "bolder", Color: "attention"}
	if m.isCleared() {
		title.Color = "good"
	}
	body := []cardText{literal(title)}
	for _, line := range m.chatDetails() {
		body = append(body, literal(cardText{Text: line}))
	}
	body = append(body, literal(cardText{Text: m.statusCommand(), FontType: "monospace"}))
	return newTeamsMessage(body, "View cluster", m.link())
}
