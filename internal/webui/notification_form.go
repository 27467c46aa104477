package webui

import (
	"encoding/json"
	"slices"

	"symkeep/internal/catalog"
)

// A notifyRuleForm adds either an email rule or a webhook.
type notifyRuleForm struct {
	Page    view
	Action  string // last element of the form's URL
	Webhook bool
}

// Forms returns the forms that add rules.
func (notificationsView) Forms(page view) []notifyRuleForm {
	return []notifyRuleForm{{Page: page, Action: "add"}, {Page: page, Action: "webhook", Webhook: true}}
}

// Formats returns the choices for the body of a webhook.
func (notifyRuleForm) Formats() []tag {
	return []tag{
		{string(catalog.FormatFull), "Full JSON (Slack, Mattermost, your own service)"},
		{string(catalog.FormatText), "Text only (Google Chat, Discord)"},
		{string(catalog.FormatTeams), "Microsoft Teams"},
	}
}

type eventChoice struct {
	Outcome catalog.Outcome
	Label   string
	Checked bool
}

// Events returns the checkboxes. They show the defaults, or the visitor's selection if the form was rejected.
func (f notifyRuleForm) Events() []eventChoice {
	events := []eventChoice{
		{catalog.OutcomeFailed, "a package fails validation", true},
		{catalog.OutcomeFixed, "a later push fixes a failure", true},
		{catalog.OutcomeStuck, "validation gets stuck", true},
		{catalog.OutcomeGood, "any package passes validation", false},
		{catalog.OutcomeAlarm, "an alarm is raised or cleared", false},
	}
	for i, e := range events {
		events[i].Checked = f.Page.Selected(f.Action, "on", string(e.Outcome), e.Checked)
	}
	return events
}

func (u *UI) addEmailRule(r request) (outcome, error) {
	return u.addNotifyRule(r, catalog.NotifyRule{To: r.list("to")})
}

func (u *UI) addWebhook(r request) (outcome, error) {
	if r.param("url") == "" {
		return outcome{Next: notificationsPath}, badInput("Enter the webhook URL.")
	}
	return u.addNotifyRule(r, catalog.NotifyRule{
		To:     []string{catalog.TargetWebhook + r.param("url")},
		Format: catalog.WebhookFormat(r.param("format")),
		Secret: r.param("secret"),
	})
}

// addNotifyRule completes a rule with the fields that both forms share, and saves it.
func (u *UI) addNotifyRule(r request, rule catalog.NotifyRule) (outcome, error) {
	rule.Name = r.param("name")
	for _, event := range r.Form["on"] {
		rule.On = append(rule.On, catalog.Outcome(event))
	}
	o := outcome{Next: notificationsPath}
	if err := rule.Select([]string{r.param("product")}, []string{r.param("branch")}); err != nil {
		return o, badInput("%s", ruleError(err))
	}
	if len(rule.On) == 0 {
		return o, badInput("Select at least one event to be notified about.")
	}
	return u.saveNewRule(r, rule)
}

// restoreNotifyRule undoes removeNotifyRule.
func (u *UI) restoreNotifyRule(r request) (outcome, error) {
	var rule catalog.NotifyRule
	if err := json.Unmarshal([]byte(r.FormValue("rule")), &rule); err != nil {
		return outcome{Next: notificationsPath}, badInput("The form does not contain a rule.")
	}
	return u.saveNewRule(r, rule)
}

// saveNewRule never replaces an existing rule, which might use settings that the forms do not show.
func (u *UI) saveNewRule(r request, rule catalog.NotifyRule) (outcome, error) {
	o := outcome{Next: notificationsPath, notice: notice{Text: "Added the rule " + rule.Name + "."}}
	stored, err := u.api.NotifyRules(r.Context())
	if err != nil {
		return o, err
	}
	if slices.ContainsFunc(stored.Rules, func(other catalog.NotifyRule) bool { return other.Name == rule.Name }) {
		return o, badInputWith("Choose another name. To correct that rule and keep its queued messages, use `symkeep notify set`.", "A rule named %.80q already exists.", rule.Name)
	}
	saved, err := u.api.SetNotifyRule(r.Context(), rule)
	o.Warnings = saved.Warnings
	return o, err
}
