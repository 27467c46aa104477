package settings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/yamlfile"
	"symkeep/raftfsm"
)

// A plan has the changes that a file asks for.
type plan struct {
	api.SettingsChanges
	command raftfsm.ReplaceSettings
	revoked []catalog.Token // the personal tokens that end with their trust rules
	lines   yamlfile.Lines
}

// A planner derives the next state from a file. It collects the mistakes of all sections, so that the author can fix them at once.
//
// A section or a list entry that is written as fileOf would write it is taken from the old state, without any check. So the output of
// `settings show` always applies to its own cluster, even if it contains a rule that only an older version has accepted.
type planner struct {
	*Service
	plan
	old, next  state
	setBucket  raftfsm.SetBucket
	lacksRules bool // some notification rules have mistakes, so next doesn't have them
	problems   []yamlfile.Problem
	err        error // a failure that is not the file's fault
}

// plan compares a file with the local catalog. The error wraps catalog.ErrInvalid if the file has mistakes.
func (s *Service) plan(ctx context.Context, text string) (*plan, error) {
	f, lines, err := parse(text)
	if err != nil {
		return nil, err
	}
	old, err := s.read()
	if err != nil {
		return nil, err
	}
	p := &planner{Service: s, plan: plan{lines: lines}, old: old, next: old}
	current := linesOf(fileOf(old))
	p.readSections(ctx, f, current)
	if err := p.result(); err != nil {
		return nil, err
	}
	p.Changes = differences(current, linesOf(fileOf(p.next)))
	for i := range p.Changes {
		p.Changes[i].Effects = p.addToCommand(ctx, p.Changes[i].Section)
	}
	p.checkTogether(ctx)
	return &p.plan, p.result()
}

func parse(text string) (f file, lines yamlfile.Lines, err error) {
	doc, err := yamlfile.Parse([]byte(text))
	if err != nil {
		return f, nil, errmsg.Errorf(catalog.ErrInvalid, "%w", err)
	}
	lines, problems := yamlfile.Decode(doc, &f)
	if len(problems) > 0 {
		return f, nil, problemsError(problems)
	}
	if f == (file{}) {
		return f, nil, errmsg.New(catalog.ErrInvalid, remedy.Say("`symkeep settings show` prints a template"), "the file contains no settings")
	}
	return f, lines, nil
}

func problemsError(problems []yamlfile.Problem) error {
	const maxListed = 20
	slices.SortStableFunc(problems, func(a, b yamlfile.Problem) int { return cmp.Compare(a.Line, b.Line) })
	var b strings.Builder
	for _, problem := range problems[:min(len(problems), maxListed)] {
		fmt.Fprintf(&b, "line %d: %s\n", problem.Line, problem.Text)
	}
	return errmsg.Errorf(catalog.ErrInvalid, "%snothing was changed, because the file has %s", b.String(), render.Count(len(problems), "problem"))
}

func (p *planner) result() error {
	if p.err == nil && len(p.problems) > 0 {
		return problemsError(p.problems)
	}
	return p.err
}

// ok reports whether err is nil. Otherwise it records a problem with the value at a path of yamlfile.Lines.
func (p *planner) ok(path string, err error) bool {
	switch {
	case err == nil:
		return true
	case errors.Is(err, catalog.ErrUnavailable), errors.Is(err, context.Canceled):
		p.err = err
	default:
		for text := range strings.SplitSeq(errmsg.Line(err), "\n") {
			p.problems = append(p.problems, yamlfile.Problem{Line: p.lines.Of(path), Text: text})
		}
	}
	return false
}

// validate checks a part of the settings in the same way as the catalog does.
func (p *planner) validate(path string, part catalog.Settings) bool {
	part.Replicas = cmp.Or(part.Replicas, p.old.Replicas)
	return p.ok(path, part.Validate())
}

func (p *planner) warn(path, text string) {
	if text != "" {
		p.Warnings = append(p.Warnings, fmt.Sprintf("line %d: %s", p.lines.Of(path), text))
	}
}

// readSections sets the next state from the sections that differ from the current ones.
func (p *planner) readSections(ctx context.Context, f file, current listing) {
	written := linesOf(f)
	for _, section := range []struct {
		name string
		read func()
	}{
		{"access", func() { p.readAccess(ctx, *f.Access) }},
		{"url", func() { p.readURL(*f.URL) }},
		{"policy", func() { p.readPolicy(*f.Policy) }},
		{"replicas", func() { p.readReplicas(*f.Replicas) }},
		{"repair", func() { p.readRepair(*f.Repair) }},
		{"mail", func() { p.readMail(*f.Mail) }},
		{"notifications", func() { p.readNotifications(*f.Notifications) }}, // needs the sender
		{"retention", func() { p.readRetention(*f.Retention) }},
		{"pin-tags", func() { p.readPinTags(ctx, *f.PinTags) }},
		{"trust", func() { p.readTrust(ctx, *f.Trust) }},
		{"upstreams", func() { p.readUpstreams(*f.Upstreams) }},
		{"public-names", func() { p.readPublicNames(*f.PublicNames) }},
		{"ignored-misses", func() { p.readIgnoredMisses(*f.IgnoredMisses) }},
		{"bucket", func() { p.readBucket(ctx, *f.Bucket) }},
	} {
		if lines, isPresent := written[section.name]; isPresent && !slices.Equal(lines, current[section.name]) {
			section.read()
		}
	}
	if len(p.problems) == 0 { // the file may remove the sender that the cluster's own rules need
		p.validate("mail", p.next.Settings)
	}
	if !p.lacksRules {
		p.checkAlarmReceivers()
	}
}

// addToCommand makes the command save a section that has changed, and returns the effects that need a confirmation.
func (p *planner) addToCommand(ctx context.Context, section string) (effects []string) {
	c, next := &p.command.Settings, &p.next
	switch section {
	case "access":
		c.Access = &next.Access
		return accessEffects(p.old.Access, next.Access)
	case "url":
		c.URL = &next.URL
	case "policy":
		c.Policy = new(catalog.PolicyOf(next.Policy))
	case "replicas":
		c.Replicas = &next.Replicas
		return replicaEffects(p.old.Replicas, next.Replicas)
	case "repair":
		c.RepairDelay, c.RepairRate, c.ScrubRate = &next.RepairDelay, &next.RepairRate, &next.ScrubRate
	case "mail":
		c.MailFrom, c.MailTo = &next.MailFrom, replacement(next.MailTo)
	case "notifications":
		c.NotifyRules = replacement(next.NotifyRules)
	case "retention":
		c.Retention = replacement(next.Retention)
		return p.retentionEffects(ctx)
	case "pin-tags":
		c.SetPinTags(p.old.Settings, next.Settings)
		return pinTagEffects(p.old.Settings, next.Settings)
	case "trust":
		return p.changeTrust(ctx)
	case "upstreams":
		return p.changeUpstreams()
	case "public-names":
		return p.changePublicNames()
	case "ignored-misses":
		c.IgnoredModules = replacement(next.IgnoredModules)
	case "bucket":
		p.command.Bucket = &p.setBucket
		return bucketEffects(p.old.bucket.BucketSettings, p.setBucket)
	}
	return nil
}

// replacement returns a list for a command, in which null would mean no change.
func replacement[T any](list []T) *[]T { return new(append([]T{}, list...)) }

// checkTogether makes the checks that depend on several sections.
func (p *planner) checkTogether(ctx context.Context) {
	if p.command.Settings.Access != nil || len(p.command.PutRules) > 0 {
		warning, err := p.Tokens.BypassWarning(p.next.Access, p.next.trust)
		if p.err = cmp.Or(p.err, err); warning != "" {
			p.Warnings = append(p.Warnings, warning)
		}
	}
	if invalid := p.next.InvalidPinTags(); len(invalid) > 0 || len(p.next.Retention) > 0 && p.Catalog.RetentionRounds().IsPaused() {
		p.Warnings = append(p.Warnings, render.RetentionPause(invalid))
	}
	if p.command.Bucket == nil && p.old.bucket.URL != "" && !p.old.bucket.Writable() {
		p.Warnings = append(p.Warnings, "this cluster does not back up to its backup location until you run `symkeep bucket take-over`")
	}
	if _, err := raftfsm.Encode(p.command); err != nil {
		p.ok("", errmsg.New(nil, remedy.Say("apply them in parts"),
			"the changes exceed the limit of %s for one step", render.Size(raftfsm.MaxCommandBytes)))
	}
	p.err = cmp.Or(p.err, ctx.Err())
}

// storedEntries returns the stored entries of a list by the text that stands for them in a file.
func storedEntries[Stored, Entry any](list []Stored, entryOf func(Stored) Entry) map[string]Stored {
	stored := map[string]Stored{}
	for _, element := range list {
		stored[textOf(entryOf(element))] = element
	}
	return stored
}

// hasRoom reports whether a list is within its limit. A longer one is not worth the checks of its entries.
func (p *planner) hasRoom(section string, entries, limit int) bool {
	return entries <= limit || p.ok(section, fmt.Errorf("%s: found %d entries; the limit is %d", section, entries, limit))
}

func entryPath(section string, index int) string { return fmt.Sprintf("%s.%d", section, index) }
