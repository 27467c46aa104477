package notify

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// An alarmMessage is the content of a message about one raised alarm, or about cleared alarms, for all channels.
type alarmMessage struct {
	cluster Cluster
	notice  catalog.Notice
	alarms  []eventAlarm // at least one
	test    bool
}

func isAboutAlarms(n catalog.Notice) bool {
	return n.Kind == catalog.NoticeAlarm || n.Kind == catalog.NoticeCleared
}

// alarmsOf returns the raised alarm or the cleared alarms of a notice.
func alarmsOf(n catalog.Notice) []catalog.ClearedAlarm {
	if n.Alarm != nil {
		return []catalog.ClearedAlarm{{Alarm: *n.Alarm}}
	}
	return n.Cleared
}

// alarmMessage builds the message for a job about raised or cleared alarms, or for a test alarm.
func (w *Worker) alarmMessage(ctx context.Context, j job) alarmMessage {
	nameOf := func(id catalog.NodeID) string {
		switch {
		case j.test != nil:
			return j.test.node
		case w.Node != nil:
			return w.Node(id)
		}
		return string(id)
	}
	m := newAlarmMessage(w.cluster(ctx), j.notice, w.Outbox.Alarms(), nameOf)
	m.test = j.test != nil
	return m
}

// newAlarmMessage builds the message for a notice. It marks the alarms that are still in active, and limits each text to one line.
func newAlarmMessage(c Cluster, n catalog.Notice, active []catalog.Alarm, nameOf func(catalog.NodeID) string) alarmMessage {
	if n.At.IsZero() { // the removal of a node records no time
		n.At = time.Now()
	}
	m := alarmMessage{cluster: c, notice: n}
	for _, a := range alarmsOf(n) {
		name := a.RemovedNode
		if name == "" {
			name = nameOf(a.Node)
		}
		m.alarms = append(m.alarms, eventAlarm{
			ID:          fmt.Sprintf("%d.alarm@%s", a.Index, c.ID),
			Code:        render.Clip(oneLine(string(a.Code)), maxSubjectText),
			Node:        render.Clip(oneLine(name), maxSubjectText),
			NodeID:      a.Node,
			Message:     render.Clip(oneLine(a.Text), maxAlarmText),
			Active:      slices.ContainsFunc(active, func(other catalog.Alarm) bool { return other.Index == a.Index }),
			NodeRemoved: a.RemovedNode != "",
		})
	}
	return m
}

func (m alarmMessage) isCleared() bool { return m.notice.Kind == catalog.NoticeCleared }

// id returns the message ID. It is stable across retries, so recipients can detect duplicates.
func (m alarmMessage) id() string {
	return fmt.Sprintf("%d.%s@%s", m.notice.Seq, m.notice.Kind, m.cluster.ID)
}

// link returns the URL of the web UI's Cluster page.
func (m alarmMessage) link() string { return m.cluster.page("cluster") }

func (m alarmMessage) statusCommand() string { return m.cluster.command("symkeep cluster status") }

// title returns the email subject without its prefix, which is also the first line of a chat message.
func (m alarmMessage) title() string {
	first := m.alarms[0]
	switch {
	case m.test:
		return "[test] ALARM " + first.label()
	case !m.isCleared() && !first.Active:
		return "ALARM " + first.label() + " (already cleared)"
	case !m.isCleared():
		return "ALARM " + first.label()
	case len(m.alarms) == 1:
		return "CLEARED " + first.label()
	}
	return fmt.Sprintf("CLEARED %s, and %s", first.label(), render.Count(len(m.alarms)-1, "more alarm"))
}

// details returns the lines that follow the title.
func (m alarmMessage) details() (lines []string) {
	if !m.isCleared() {
		alarm := m.alarms[0]
		if !alarm.Active && !m.test {
			lines = append(lines, "This alarm has already cleared.")
		}
		if alarm.Message != "" {
			lines = append(lines, alarm.Message)
		}
		return lines
	}
	for _, a := range m.alarms {
		if a.NodeRemoved {
			lines = append(lines, fmt.Sprintf("The alarm %s has cleared because the node was removed or replaced.", a.label()))
		} else {
			lines = append(lines, fmt.Sprintf("The alarm %s has cleared.", a.label()))
		}
	}
	return lines
}

// mail returns the email. From and To are left to the caller.
func (m alarmMessage) mail() Message {
	b := &body{}
	first, at := m.alarms[0], m.notice.At.UTC().Format(time.RFC3339)
	if m.isCleared() {
		b.line("cleared:  %s", at)
	} else {
		b.line("alarm:    %s", first.Code)
		b.line("node:     %s (%s)", first.Node, render.OrDash(oneLine(string(first.NodeID))))
		b.line("raised:   %s", at)
	}
	b.line("cluster:  %s", oneLine(string(m.cluster.ID)))
	b.line("\n%s\n", strings.Join(m.details(), "\n"))
	if m.isCleared() || m.test {
		b.line("To list the active alarms:")
		b.line("  %s", m.statusCommand())
	} else {
		m.writeAdvice(b, first)
	}
	if link := m.link(); link != "" {
		b.line("\n%s", link)
	}
	return Message{ID: m.id(), Date: m.notice.At, Subject: "[symkeep] " + m.title(), Text: b.String()}
}

// writeAdvice appends the advice for the alarm's code, followed by the commands that list and clear alarms.
func (m alarmMessage) writeAdvice(b *body, a eventAlarm) {
	if lines := advice[catalog.AlarmCode(a.Code)]; len(lines) > 0 {
		placeholders := strings.NewReplacer("NODE", a.Node, " --server URL", m.cluster.command(""))
		b.line("%s\n", placeholders.Replace(strings.Join(lines, "\n")))
	}
	b.line("To list all alarms, and to clear this alarm after you have fixed the cause:")
	b.line("  %s", m.statusCommand())
	b.line("  %s", m.cluster.command(fmt.Sprintf("symkeep cluster alarms clear %s --code %s", a.Node, a.Code)))
}
