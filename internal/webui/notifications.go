package webui

import (
	"cmp"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

const notificationsPath = "/ui/notifications"

// A notificationsView has the recipients of mail to which no rule applies.
type notificationsView struct{ Alarms, Packages string }

// notifications shows who is notified, and the notifications that did not arrive.
func (u *UI) notifications(r request) (*Page, error) {
	rules, err := u.api.NotifyRules(r.Context())
	if err != nil {
		return nil, err
	}
	queue, err := u.api.NotifyQueue(r.Context())
	if err != nil {
		return nil, err
	}
	mail, err := u.api.Mail(r.Context())
	if err != nil {
		return nil, err
	}
	v := notificationsView{Alarms: strings.Join(mail.To, ", "), Packages: strings.Join(rules.Default, ", ")}
	tables := []*Table{notifyRuleTable(rules.Rules), queueTable(queue.Notices)}
	return &Page{Title: "Notifications", Template: "notifications", Tables: tables, Content: v}, nil
}

func notifyRuleTable(rules []catalog.NotifyRule) *Table {
	t := &Table{ID: "rules", Caption: "Rules", Columns: []string{"Name", "Product", "Branch", "When", "To"}, Empty: "There are no rules."}
	for _, rule := range rules {
		var on []string
		for _, o := range rule.On {
			on = append(on, string(o))
		}
		t.Rows = append(t.Rows, []Cell{text(rule.Name), text(cmp.Or(rule.Product, "all")), text(cmp.Or(rule.Branch, "all")), text(strings.Join(on, ", ")),
			{Text: rule.Targets(), Note: strings.Join(rule.Repos, ", ")}})
	}
	return t
}

func queueTable(notices []api.QueuedNotice) *Table {
	t := &Table{ID: "queue", Caption: "Queue", Columns: []string{"About", "State", "Since", "Attempts", "Last error"}, Empty: "No notification is waiting."}
	for _, n := range notices {
		about, status, problem := text(n.About), Cell{Text: "waiting", Data: string(n.State), Mark: "warn"}, text(n.Error)
		if n.Package != "" {
			about.Link = packagePath(n.Package)
		}
		if n.State != catalog.NoticePending {
			status.Text, status.Mark = "given up", "bad"
		}
		if len(n.GivenUp) > 0 {
			problem.Note = "not sent to " + strings.Join(n.GivenUp, ", ")
		}
		t.Rows = append(t.Rows, []Cell{about, status, stamp(n.At), number(n.Attempts), problem})
	}
	return t
}

func (u *UI) retryNotifications(r request) (outcome, error) {
	got, err := u.api.RetryNotices(r.Context(), api.NotifyRetryRequest{})
	return outcome{Next: notificationsPath, notice: notice{Text: "The cluster retries " + render.Count(got.Retried, "notification") + " now."}}, err
}
