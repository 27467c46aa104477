package webui

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

const notificationsPath = "/ui/notifications"

// A notificationsView has the settings for mail, and the rules.
type notificationsView struct {
	From, To  string
	Rules     []catalog.NotifyRule
	AlarmRule bool // one of the rules sends alarms

	Editing        *catalog.NotifyRule // the rule that the visitor has chosen to edit
	SetupProblems  []string
	HasUndelivered bool // the last attempt to send a queued notification has failed
}

// notifications shows who is notified, and the notifications that did not arrive.
func (u *UI) notifications(r request) (*Page, error) {
	rules, err := u.api.NotifyRules(r.Context())
	if err != nil {
		return nil, err
	}
	queue, err := u.api.NotifyQueue(r.Context(), r.rowsNeeded("queue", pageRows, api.MaxQueued))
	if err != nil {
		return nil, err
	}
	mail, err := u.api.Mail(r.Context())
	if err != nil {
		return nil, err
	}
	v := notificationsView{From: mail.From, To: strings.Join(mail.To, ", "), Rules: rules.Rules, AlarmRule: mail.HasAlarmRule}
	v.SetupProblems = setupProblems(mail)
	v.HasUndelivered = slices.ContainsFunc(queue.Notices, func(n api.QueuedNotice) bool { return n.Error != "" })
	queued, err := queueTable(r, queue)
	if err != nil {
		return nil, err
	}
	tables := []*Table{notifyRuleTable(r, rules.Rules), queued}
	p := &Page{Title: "Notifications", Template: "notifications", Tables: tables, Scripts: []string{"unsaved.js"}}
	if name := r.FormValue("edit"); name != "" {
		if v.Editing = findRule(rules.Rules, name); v.Editing == nil {
			err = noSuchRule(name)
		}
	}
	p.Content = v
	return p, err
}

// setupProblems says which nodes cannot send notifications, and why. Nodes with the same problem share a message.
func setupProblems(mail api.ClusterMail) (messages []string) {
	nodes := map[string][]string{} // by problem
	for _, name := range slices.Sorted(maps.Keys(mail.SetupProblems)) {
		problem := mail.SetupProblems[name]
		nodes[problem] = append(nodes[problem], name)
	}
	for _, problem := range slices.Sorted(maps.Keys(nodes)) {
		messages = append(messages, "The setup of "+strings.Join(nodes[problem], ", ")+" is incomplete.\n"+sentence(problem))
	}
	return messages
}

func notifyRuleTable(r request, rules []catalog.NotifyRule) *Table {
	t := &Table{ID: "rules", Caption: "Rules", Columns: []string{"Name", "Product", "Branch", "When", "To", "Action"},
		Empty: "There are no rules. Add one to notify a team or a chat about its own products."}
	if r.exporting() {
		t.Columns = t.Columns[:len(t.Columns)-1]
	}
	for _, rule := range rules {
		var on []string
		for _, o := range rule.On {
			on = append(on, string(o))
		}
		row := []Cell{text(rule.Name), text(catalog.FormatNames(rule.ProductPatterns())), text(catalog.FormatNames(rule.BranchPatterns())),
			text(strings.Join(on, ", ")), {Text: rule.Targets(), Note: strings.Join(rule.Repos, ", ")},
			text("Edit or remove").withLink(editRulePath(rule.Name))}
		t.Rows = append(t.Rows, row[:len(t.Columns)])
	}
	return t
}

func queueTable(r request, queue api.NotifyQueue) (*Table, error) {
	t := &Table{ID: "queue", Caption: "Queue", Columns: []string{"About", "State", "Since", "Attempts", "Last error"}, Empty: "No notifications are queued."}
	t.ExportOnly = []string{"Attempts"} // it omits attempts that did not reach the server, so it can be 0 next to an error
	notices, err := pageOf(r, t, queue.Notices, pageRows, max(queue.Total, len(queue.Notices)))
	for _, n := range notices {
		about, status, problem := text(n.About), Cell{Text: "waiting", Data: string(n.State), Mark: "warn"}, proseCell(n.Error)
		if n.Package != "" {
			about.Link = packagePath(n.Package)
		}
		if n.State != catalog.NoticePending {
			status.Text, status.Mark = "failed", "bad"
		}
		if len(n.GivenUp) > 0 {
			problem.Note = "not sent to " + strings.Join(n.GivenUp, ", ")
		}
		t.Rows = append(t.Rows, []Cell{about, status, stamp(n.At), number(n.Attempts), problem})
	}
	return t, err
}

func (u *UI) retryNotifications(r request) (outcome, error) {
	o := outcome{Next: notificationsPath}
	got, err := u.api.RetryNotices(r.Context(), api.NotifyRetryRequest{})
	if err == nil && got.Retried == 0 {
		err = badInput("No notifications are waiting for a retry any more.")
	}
	o.Text = "Retrying " + render.Count(got.Retried, "notification") + " now."
	return o, err
}

// submitMail saves the form even if the visitor asks for a test, so that the test uses the recipients that the visitor sees.
func (u *UI) submitMail(r request) (outcome, error) {
	o := outcome{Next: notificationsPath, notice: notice{Text: "Saved the email settings."}}
	if err := cmp.Or(r.requireField("from"), r.requireField("to")); err != nil {
		return o, err
	}
	if r.param("from") == "" && len(r.list("to")) > 0 {
		return o, badInputWith("Enter an address that your SMTP relay accepts.", "Nothing was saved, because the sender is empty.")
	}
	mail, err := u.api.SetMail(r.Context(), api.MailRequest{From: new(r.param("from")), To: new(r.list("to"))})
	switch {
	case err != nil:
		return o, err
	case r.Form.Has("test"):
		if err := u.sendTest(r, &o.notice); err != nil {
			o.Errors = append(o.Errors, "No test was sent. "+sentence(message(err)))
		}
	case len(mail.To) > 0 && len(mail.SetupProblems) > 0: // the page says why
		o.notice = notice{Warnings: []string{"The email settings are saved, but messages may not be sent until the setup is complete."}}
	case len(mail.To) > 0:
		o.Text += " Send a test to check that email is delivered."
	}
	return o, nil
}

// sendTest sends test messages for all rules and the recipients of alarms, and adds the results to a notice.
func (u *UI) sendTest(r request, n *notice) error {
	rules, err := u.api.NotifyRules(r.Context())
	if err != nil {
		return err
	}
	got, err := u.api.TestNotify(r.Context(), api.NotifyTestRequest{})
	if err != nil {
		return err
	}
	if len(got.Results) == 0 {
		return badInput("there are no recipients and no rules")
	}
	var sent []string
	for _, result := range got.Results {
		setsStatus := slices.ContainsFunc(rules.Rules, func(rule catalog.NotifyRule) bool { return rule.SetsStatus() && result.Target == "rule "+rule.Name })
		switch {
		case setsStatus:
			n.Warnings = append(n.Warnings, "The "+result.Target+" was not tested, because a commit status needs a package.")
		case result.Error != "":
			n.Errors = append(n.Errors, "Node "+got.Node+" could not send a test to "+result.Target+". "+sentence(cmp.Or(twoLines(result.Parts), result.Error)))
		default:
			sent = append(sent, result.Target)
		}
	}
	if sent != nil {
		n.Text += " Node " + got.Node + " sent a test to " + strings.Join(sent, "; ") + "."
	}
	n.Warnings = append(n.Warnings, got.Warnings...)
	return nil
}

func (u *UI) removeNotifyRule(r request) (outcome, error) {
	name := r.FormValue("name")
	o := outcome{Next: notificationsPath, Back: editRulePath(name), notice: notice{Text: "Removed the rule " + name + "."}}
	stored, err := u.api.NotifyRules(r.Context())
	if err != nil {
		return o, err
	}
	if _, err := u.api.RemoveNotifyRule(r.Context(), api.RemoveNotifyRuleRequest{Name: name}); err != nil {
		return o, err
	}
	if rule := findRule(stored.Rules, name); rule != nil {
		o.Undo = undoWithJSON(notificationsPath+"/restore", "rule", rule)
	}
	return o, nil
}
