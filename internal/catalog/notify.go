package catalog

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// An Outcome is what a NotifyRule can ask for.
type Outcome string

// Outcomes of a package.
const (
	OutcomeGood   Outcome = "good"  // also if it is OutcomeFixed
	OutcomeFixed  Outcome = "fixed" // good, and the package before it failed
	OutcomeFailed Outcome = "failed"
	OutcomeStuck  Outcome = "stuck" // no verdict
)

// OutcomeAlarm asks for a message when an alarm is raised, and another when it clears. Since feature level 15.
const OutcomeAlarm Outcome = "alarm"

var outcomes = []Outcome{OutcomeGood, OutcomeFixed, OutcomeFailed, OutcomeStuck, OutcomeAlarm}

// Targets of a NotifyRule that are neither a mail address nor TargetWebhook with a URL.
const (
	TargetAuthor = "author" // mail to the author of the commit, or else to the pusher
	TargetPusher = "pusher" // mail to the pusher
	TargetGitHub = "github" // status of the commit
	TargetGitLab = "gitlab" // status of the commit
)

// TargetWebhook is in front of the URL of a webhook.
const TargetWebhook = "webhook "

// A WebhookFormat is the form of the body that a webhook gets.
type WebhookFormat string

// Formats of a webhook. A stored rule has an empty format in place of FormatFull.
const (
	FormatFull  WebhookFormat = "full"  // all facts, and a text that Slack and Mattermost show
	FormatText  WebhookFormat = "text"  // only the text, for chats that refuse other fields
	FormatTeams WebhookFormat = "teams" // a card for Microsoft Teams
)

// A NotifyRule says who is told of packages and alarms. Rules exist since feature level 7.
type NotifyRule struct {
	Name    string    `json:"name"`              // unique among the rules
	Product string    `json:"product,omitempty"` // with * as a wildcard; empty: all
	Branch  string    `json:"branch,omitempty"`  // of the label branch, likewise
	On      []Outcome `json:"on"`
	To      []string  `json:"to"` // email addresses, author and pusher; or only "webhook URL", github or gitlab

	// Domains of mail addresses that TargetAuthor and TargetPusher stand for, with * as a wildcard. Empty: those of the
	// addresses in the settings. The addresses come from labels of a push.
	Domains []string `json:"domains,omitempty"`

	Secret string   `json:"secret,omitempty"` // name of the secret for the webhook, GitHub or GitLab. Each node reads secrets from a file
	API    string   `json:"api,omitempty"`    // base URL of the API of GitHub or GitLab
	Repos  []string `json:"repos,omitempty"`  // repositories that get a status, with * as a wildcard

	Format WebhookFormat `json:"format,omitempty"` // of the webhook; since feature level 8

	// A rule with several patterns has these instead of Product or Branch; since feature level 20.
	Products []string `json:"products,omitempty"`
	Branches []string `json:"branches,omitempty"` // patterns of branches, instead of Branch
}

// Bounds of the rules and patterns in Settings. The settings are a part of every transaction of the catalog.
const (
	MaxNotifyRules    = 100
	MaxNotifyTargets  = 50          // in one rule, and repositories
	MaxIgnoredModules = 1000        // patterns
	maxListText       = 16 << 10    // bytes of all rules, and of all patterns
	maxPattern        = MaxText / 4 // bytes
)

// Applies reports whether the rule is about packages of a product and branch.
func (r NotifyRule) Applies(product, branch string) bool {
	return fitsAny(r.ProductPatterns(), product) && fitsAny(r.BranchPatterns(), branch)
}

// ProductPatterns returns Product or Products. None means all.
func (r NotifyRule) ProductPatterns() []string { return oneOrList(r.Product, r.Products) }

// BranchPatterns returns Branch or Branches. None means all.
func (r NotifyRule) BranchPatterns() []string { return oneOrList(r.Branch, r.Branches) }

func oneOrList(one string, list []string) []string {
	if one != "" {
		return []string{one}
	}
	return list
}

// HasLists reports whether the rule needs feature level 20.
func (r NotifyRule) HasLists() bool { return len(r.Products)+len(r.Branches) > 0 }

// Select sets the products and branches from texts for ParseNames.
func (r *NotifyRule) Select(products, branches []string) (err error) {
	if r.Product, r.Products, err = parseOneOrList(products); err != nil {
		return fmt.Errorf("product %w", err)
	}
	if r.Branch, r.Branches, err = parseOneOrList(branches); err != nil {
		return fmt.Errorf("branch %w", err)
	}
	return nil
}

func parseOneOrList(texts []string) (one string, list []string, err error) {
	if list, err = ParseNames(texts...); len(list) == 1 {
		return list[0], nil, nil
	}
	return "", list, err
}

func fitsAny(patterns []string, text string) bool {
	return len(patterns) == 0 || slices.ContainsFunc(patterns, func(pattern string) bool { return MatchPattern(pattern, text) })
}

// fits reports whether a text matches the pattern of a rule. An empty pattern fits all.
func fits(pattern, text string) bool { return pattern == "" || MatchPattern(pattern, text) }

// Wants reports whether the rule asks for an outcome.
func (r NotifyRule) Wants(o Outcome) bool {
	return slices.Contains(r.On, o) || o == OutcomeFixed && slices.Contains(r.On, OutcomeGood)
}

// WantsAlarms reports whether the rule sends alarms. Its product and branch do not limit them.
func (r NotifyRule) WantsAlarms() bool { return r.Wants(OutcomeAlarm) }

// OnlyAlarms reports whether the rule sends nothing about packages.
func (r NotifyRule) OnlyAlarms() bool { return r.WantsAlarms() && len(r.On) == 1 }

// Addresses returns the targets of an email rule without TargetAuthor and TargetPusher.
func (r NotifyRule) Addresses() []string {
	return slices.DeleteFunc(slices.Clone(r.To), func(to string) bool { return to == TargetAuthor || to == TargetPusher })
}

// Mails reports whether all targets of the rule are people to mail.
func (r NotifyRule) Mails() bool {
	return !slices.ContainsFunc(r.To, func(to string) bool { return !isPerson(to) })
}

// isPerson reports whether a target stands for an email address. Other kinds of targets are words, or contain a URI.
func isPerson(target string) bool {
	kind, _, hasColon := strings.Cut(target, ":")
	isGroup := strings.HasSuffix(target, ";") && !strings.Contains(target, "://") // RFC 5322, 3.4
	hasURI := hasColon && !isGroup && !strings.ContainsAny(kind, `"<(@`)
	isAddress := strings.Contains(target, "@") && !hasURI && !strings.HasPrefix(target, TargetWebhook)
	return isAddress || target == TargetAuthor || target == TargetPusher
}

// Webhook returns the URL of the rule's webhook, and an empty text if it has none.
func (r NotifyRule) Webhook() string {
	for _, to := range r.To {
		if url, ok := strings.CutPrefix(to, TargetWebhook); ok {
			return url
		}
	}
	return ""
}

// Targets returns the targets as a text for people.
func (r NotifyRule) Targets() string {
	to := strings.Join(r.To, ", ")
	if r.Format != "" {
		to += " as " + string(r.Format)
	}
	return to
}

// SetsStatus reports whether the target of the rule is the status of a commit.
func (r NotifyRule) SetsStatus() bool {
	return slices.Contains(r.To, TargetGitHub) || slices.Contains(r.To, TargetGitLab)
}

// IgnoresSymbol reports whether one of the patterns in Settings.IgnoredModules matches a missing symbol. module is empty if its
// name is unknown. A pattern matches the name, the whole ID, or the start of the ID if it has at least 8 characters. Case is ignored.
func IgnoresSymbol(patterns []string, module, id string) bool {
	const minIDPrefix = 8 // a shorter pattern, such as d*, is meant for names
	name, id := strings.ToLower(cmp.Or(module, id)), strings.ToLower(id)
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		pattern = strings.ToLower(pattern)
		prefix := strings.TrimSuffix(pattern, "*")
		matchesID := pattern == id || len(prefix) >= minIDPrefix && strings.HasPrefix(id, prefix)
		return matchesID || MatchPattern(pattern, name)
	})
}

// checkNotifyRules refuses rules that cannot be stored or that contradict themselves. Whether addresses and URLs are
// well-formed is checked when a rule is set: it depends on the version of the program.
func checkNotifyRules(rules []NotifyRule, from string) error {
	if len(rules) > MaxNotifyRules {
		return errmsg.Errorf(ErrInvalid, "too many notification rules (%d); the limit is %d", len(rules), MaxNotifyRules)
	}
	size, names := 0, map[string]bool{}
	for _, r := range rules {
		if r.Name == "" || names[r.Name] {
			return errmsg.Errorf(ErrInvalid, "notification rule %.64q: each rule needs a unique name", r.Name)
		}
		names[r.Name] = true
		if err := r.validate(from); err != nil {
			return fmt.Errorf("notification rule %.64q: %w", r.Name, err)
		}
		for _, text := range r.texts() {
			size += len(text)
		}
	}
	if size > maxListText {
		return errmsg.Errorf(ErrInvalid, "the notification rules take up %d bytes; the limit is %d", size, maxListText)
	}
	return nil
}

func (r NotifyRule) texts() []string {
	return slices.Concat([]string{r.Name, r.Product, r.Branch, r.Secret, r.API}, r.To, r.Domains, r.Repos, r.Products, r.Branches)
}

func (r NotifyRule) validate(from string) error {
	for _, text := range r.texts() {
		if err := CheckText("text", text, MaxText); err != nil {
			return err
		}
	}
	for i, o := range r.On {
		if !slices.Contains(outcomes, o) || slices.Contains(r.On[:i], o) {
			return errmsg.New(ErrInvalid, remedy.Say("set --on to one or more of good, fixed, failed, stuck and alarm"),
				"unknown or repeated event %.32q", o)
		}
	}
	switch {
	case len(r.On) == 0:
		return errmsg.New(ErrInvalid, remedy.SelectEvents.With(), "no events are selected")
	case len(r.To) == 0 || len(r.To) > MaxNotifyTargets || slices.Contains(r.To, ""):
		return errmsg.Errorf(ErrInvalid, "found %d targets, expected 1 to %d non-empty targets", len(r.To), MaxNotifyTargets)
	case !r.Mails() && len(r.To) > 1:
		return errmsg.Errorf(ErrInvalid, "found %d targets, but a webhook, github or gitlab target needs a rule of its own", len(r.To))
	case r.Mails() && from == "":
		return errmsg.New(ErrInvalid, remedy.SetSender.With(), "sending email requires a sender address")
	case len(r.Domains) > 0 && !r.Mails() || len(r.Domains) > MaxNotifyTargets || slices.Contains(r.Domains, ""):
		return errmsg.Errorf(ErrInvalid, "found %d domains; only email rules can have domains, and at most %d non-empty ones", len(r.Domains), MaxNotifyTargets)
	case r.Mails() && r.Secret != "":
		return errmsg.Errorf(ErrInvalid, "a secret only applies to webhook, github and gitlab targets, not to email")
	case r.SetsStatus() && (r.Secret == "" || r.API == "" || len(r.Repos) == 0 || len(r.Repos) > MaxNotifyTargets || slices.Contains(r.Repos, "")):
		return errmsg.Errorf(ErrInvalid, "a commit status requires a secret name, an API URL, and 1 to %d repositories", MaxNotifyTargets)
	case !r.SetsStatus() && (r.API != "" || len(r.Repos) > 0):
		return errmsg.Errorf(ErrInvalid, "an API URL and repositories only apply to github and gitlab targets")
	case r.Format != "" && r.Webhook() == "":
		return errmsg.Errorf(ErrInvalid, "format %.32q: a format only applies to webhooks", r.Format)
	case r.Format != "" && r.Format != FormatText && r.Format != FormatTeams:
		return errmsg.Errorf(ErrInvalid, "format %.32q: expected full, text or teams", r.Format)
	case r.WantsAlarms() && r.SetsStatus():
		return errmsg.New(ErrInvalid, remedy.Say("use --webhook or --to"), "alarms cannot be sent as a commit status")
	case r.WantsAlarms() && len(r.Addresses()) == 0:
		return errmsg.New(ErrInvalid, remedy.Say("add an email address"), "an alarm has no author or pusher")
	case r.Product != "" && len(r.Products) > 0, r.Branch != "" && len(r.Branches) > 0:
		return errmsg.Errorf(ErrInvalid, "set either product or products, and either branch or branches")
	case slices.Contains(r.Products, ""), slices.Contains(r.Branches, ""):
		return errmsg.Errorf(ErrInvalid, "a list of products or branches contains an empty name")
	case r.OnlyAlarms() && (r.Product+r.Branch != "" || r.HasLists()):
		return errmsg.New(ErrInvalid, remedy.ClearProducts.With(), "alarms apply to the whole cluster")
	}
	return nil
}

func checkIgnoredModules(patterns []string) error {
	if len(patterns) > MaxIgnoredModules {
		return errmsg.Errorf(ErrInvalid, "too many ignore patterns (%d); the limit is %d", len(patterns), MaxIgnoredModules)
	}
	size := 0
	for i, p := range patterns {
		if p == "" || slices.Contains(patterns[:i], p) {
			return errmsg.Errorf(ErrInvalid, "ignore pattern %.64q: expected a name such as driver*.dll, without duplicates", p)
		}
		if err := CheckText("ignore pattern", p, maxPattern); err != nil {
			return err
		}
		size += len(p)
	}
	if size > maxListText {
		return errmsg.Errorf(ErrInvalid, "the ignore patterns take up %d bytes; the limit is %d", size, maxListText)
	}
	return nil
}
