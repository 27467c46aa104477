package webui

import (
	"cmp"
	"encoding/json"
	"net/url"
	"slices"
	"strings"

	"symkeep/internal/catalog"
)

// A notifyRuleForm adds an email rule or a webhook, or edits a rule of any kind.
type notifyRuleForm struct {
	Page    view
	Action  string // last element of the form's URL
	Webhook bool
	Rule    catalog.NotifyRule // as it is saved; a new rule has no name
}

// Forms returns the forms that add rules.
func (notificationsView) Forms(page view) []notifyRuleForm {
	defaults := catalog.NotifyRule{On: []catalog.Outcome{catalog.OutcomeFailed, catalog.OutcomeFixed, catalog.OutcomeStuck}}
	return []notifyRuleForm{{Page: page, Action: "add", Rule: defaults}, {Page: page, Action: "webhook", Webhook: true, Rule: defaults}}
}

// Edit returns the form for the rule that the visitor has chosen, or nil.
func (v notificationsView) Edit(page view) *notifyRuleForm {
	if v.Editing == nil {
		return nil
	}
	return &notifyRuleForm{Page: page, Action: "edit", Webhook: v.Editing.Webhook() != "", Rule: *v.Editing}
}

// Recipients returns the saved value of that field.
func (f notifyRuleForm) Recipients() string { return strings.Join(f.Rule.To, ", ") }

// Products returns the saved value of that field.
func (f notifyRuleForm) Products() string { return namesField(f.Rule.ProductPatterns()) }

// Branches returns the saved value of that field.
func (f notifyRuleForm) Branches() string { return namesField(f.Rule.BranchPatterns()) }

// namesField returns the text of a field with a list of names. It is empty for all names.
func namesField(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return catalog.FormatNames(names)
}

// Format returns the selected format of a webhook.
func (f notifyRuleForm) Format() string {
	return f.Page.InputOr(f.Action, "format", string(f.Rule.Format))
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

// Events returns the checkboxes. They show the events of the rule, or the visitor's selection if the form was rejected.
func (f notifyRuleForm) Events() []eventChoice {
	events := []eventChoice{
		{Outcome: catalog.OutcomeFailed, Label: "a package fails validation"},
		{Outcome: catalog.OutcomeFixed, Label: "a later push fixes a failure"},
		{Outcome: catalog.OutcomeStuck, Label: "validation gets stuck"},
		{Outcome: catalog.OutcomeGood, Label: "any package passes validation"},
	}
	if !f.Rule.SetsStatus() {
		events = append(events, eventChoice{Outcome: catalog.OutcomeAlarm, Label: "an alarm is raised or cleared"})
	}
	for i, e := range events {
		events[i].Checked = f.Page.Selected(f.Action, "on", string(e.Outcome), slices.Contains(f.Rule.On, e.Outcome))
	}
	return events
}

func (u *UI) addEmailRule(r request) (outcome, error) {
	return u.addNotifyRule(r, catalog.NotifyRule{To: r.list("to")})
}

func (u *UI) addWebhook(r request) (outcome, error) {
	var rule catalog.NotifyRule
	if err := r.readWebhook(&rule); err != nil {
		return outcome{Next: notificationsPath}, err
	}
	return u.addNotifyRule(r, rule)
}

// addNotifyRule completes a rule with the fields that both forms share, and saves it.
func (u *UI) addNotifyRule(r request, rule catalog.NotifyRule) (outcome, error) {
	rule.Name = r.param("name")
	if err := r.readRuleFilters(&rule); err != nil {
		return outcome{Next: notificationsPath}, err
	}
	return u.saveNewRule(r, rule)
}

// editNotifyRule changes the fields that the form shows, and keeps the rule's other settings and its queued messages.
func (u *UI) editNotifyRule(r request) (outcome, error) {
	name := r.FormValue("name")
	o := outcome{Next: notificationsPath, Back: editRulePath(name), notice: notice{Text: "Saved the rule " + name + "."}}
	stored, err := u.api.NotifyRules(r.Context())
	if err != nil {
		return o, err
	}
	rule := findRule(stored.Rules, name)
	switch {
	case rule == nil:
		return o, noSuchRule(name)
	case rule.Webhook() != "":
		err = r.readWebhook(rule)
	case !rule.SetsStatus():
		rule.To = r.list("to")
	}
	if err := cmp.Or(err, r.requireField("product"), r.requireField("branch"), r.readRuleFilters(rule)); err != nil {
		return o, err
	}
	saved, err := u.api.SetNotifyRule(r.Context(), *rule)
	o.Warnings = saved.Warnings
	return o, err
}

func editRulePath(name string) string {
	return notificationsPath + "?" + url.Values{"edit": {name}}.Encode()
}

// findRule returns the rule with a name, or nil.
func findRule(rules []catalog.NotifyRule, name string) *catalog.NotifyRule {
	if i := slices.IndexFunc(rules, func(rule catalog.NotifyRule) bool { return rule.Name == name }); i >= 0 {
		return &rules[i]
	}
	return nil
}

func noSuchRule(name string) error {
	return badInput("There is no rule named %.80q. Someone may have removed it.", name)
}

// readWebhook copies the webhook fields of a form to a rule.
func (r request) readWebhook(rule *catalog.NotifyRule) error {
	if r.param("url") == "" {
		return badInput("Enter the webhook URL.")
	}
	if err := r.requireScheme("url"); err != nil {
		return err
	}
	rule.To = []string{catalog.TargetWebhook + r.param("url")}
	rule.Format = catalog.WebhookFormat(r.param("format"))
	rule.Secret = r.param("secret")
	return nil
}

// readRuleFilters copies the products, branches and events of a form to a rule.
func (r request) readRuleFilters(rule *catalog.NotifyRule) error {
	rule.On = nil
	for _, event := range r.Form["on"] {
		rule.On = append(rule.On, catalog.Outcome(event))
	}
	if err := rule.Select([]string{r.param("product")}, []string{r.param("branch")}); err != nil {
		return badInput("%s", ruleError(err))
	}
	if len(rule.On) == 0 {
		return badInput("Select at least one event to be notified about.")
	}
	return nil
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
	if findRule(stored.Rules, rule.Name) != nil {
		return o, badInputWith("Choose another name.", "A rule named %.80q already exists.", rule.Name)
	}
	saved, err := u.api.SetNotifyRule(r.Context(), rule)
	o.Warnings = saved.Warnings
	return o, err
}
