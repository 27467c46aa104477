package settings

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/bytesize"
	"symkeep/internal/validate"
	"symkeep/node/internal/notifications"
	"symkeep/node/internal/serve/missing"
)

// This file plans the sections that have only a few values.

func (p *planner) readAccess(ctx context.Context, section accessSection) {
	if section.API == "" { // its default depends on the cluster key
		p.ok("access", errmsg.New(nil, remedy.Say("set it to token or open"), "access: the key api is missing"))
		return
	}
	from := p.old.Access
	r := api.AccessRequest{API: section.API, Debuggers: cmp.Or(section.Debuggers, api.AccessOpen), Sources: section.Sources}
	if cmp.Or(r.Sources, sourcesAuto) == sourcesAuto {
		from.Sources, from.SourcesOpen, r.Sources = false, false, ""
	}
	next, err := p.Tokens.ChangedAccess(from, r)
	if !p.ok("access", err) {
		return
	}
	caller := access.CallerOf(ctx)
	if next.API && caller.Token.Hash.IsZero() && !caller.OwnsDataDir {
		p.ok("access.api", errmsg.New(nil, remedy.Say("apply the file with an operator token, or run `symkeep cluster access --api token`"),
			"access: you sent no token, so this would remove your own access"))
	}
	p.next.Access = next
}

func accessEffects(old, next catalog.Access) (effects []string) {
	if old.API && !next.API {
		effects = append(effects, "commands will need no token, so anyone who can reach a node can push, delete packages and change settings")
	}
	if old.Debuggers && !next.Debuggers {
		effects = append(effects, "anyone who knows a build ID can download its symbols without a token")
	}
	opensToDebuggers := old.ClosesDebuggerSources() && !next.ClosesDebuggerSources()
	if opensToDebuggers || old.ClosesAPISources() && !next.ClosesAPISources() {
		effects = append(effects, "anyone can read source files without a token")
	}
	return effects
}

func (p *planner) readURL(text string) {
	url, err := catalog.ParseClusterURL(text)
	if p.ok("url", err) {
		p.next.URL = url
	}
}

func (p *planner) readPolicy(section policySection) {
	policy, err := validate.ParsePolicy(section.Allow, section.Deny)
	if err == nil {
		p.next.Policy = policy.Ref()
		return
	}
	before := len(p.problems)
	for i, code := range section.Allow {
		_, err := validate.ParsePolicy([]string{code}, nil)
		p.ok(entryPath("policy.allow", i), err)
	}
	for i, code := range section.Deny {
		_, err := validate.ParsePolicy(nil, []string{code})
		p.ok(entryPath("policy.deny", i), err)
	}
	if len(p.problems) == before { // no single code is to blame
		p.ok("policy", err)
	}
}

func (p *planner) readReplicas(replicas int) {
	if p.ok("replicas", catalog.Settings{Replicas: replicas}.Validate()) {
		p.next.Replicas = replicas
	}
}

func replicaEffects(old, next int) []string {
	if next >= old {
		return nil
	}
	return []string{fmt.Sprintf("each file will have at most %s instead of %d, and the nodes delete the others", render.Count(next, "replica"), old)}
}

func (p *planner) readRepair(section repairSection) {
	delay, err := time.ParseDuration(cmp.Or(section.Delay, "0"))
	if err != nil {
		p.ok("repair.delay", fmt.Errorf("invalid delay %.40q: expected a duration such as 15m or 36h", section.Delay))
	}
	p.next.RepairDelay = delay.Milliseconds()
	p.validate("repair.delay", catalog.Settings{RepairDelay: p.next.RepairDelay})
	p.next.RepairRate, err = bytesize.Parse(cmp.Or(section.Rate, "0"))
	p.ok("repair.rate", err)
	p.next.ScrubRate, err = bytesize.Parse(cmp.Or(section.ScrubRate, "0"))
	p.ok("repair.scrub-rate", err)
}

func (p *planner) readMail(section mailSection) {
	p.ok("mail.from", notifications.CheckAddresses([]string{section.From}))
	for i, to := range section.To {
		p.ok(entryPath("mail.to", i), notifications.CheckAddresses([]string{to}))
	}
	p.validate("mail", catalog.Settings{MailFrom: section.From, MailTo: section.To})
	p.next.MailFrom, p.next.MailTo = section.From, section.To
}

func (p *planner) readIgnoredMisses(patterns []string) {
	if !p.hasRoom("ignored-misses", len(patterns), catalog.MaxIgnoredModules) {
		return
	}
	var next []string
	for i, pattern := range patterns {
		path := entryPath("ignored-misses", i)
		added, err := missing.ChangedPatterns(next, api.IgnoreRequest{Add: []string{pattern}})
		if p.ok(path, err) && p.validate(path, catalog.Settings{IgnoredModules: added[len(next):]}) {
			next = added
		}
	}
	slices.Sort(next)
	p.validate("ignored-misses", catalog.Settings{IgnoredModules: next})
	p.next.IgnoredModules = next
}

// commaSeparated splits the entries of a list at commas, as the flags do.
func commaSeparated(entries []string) (texts []string) {
	for _, entry := range entries {
		for text := range strings.SplitSeq(entry, ",") {
			texts = append(texts, strings.TrimSpace(text))
		}
	}
	return texts
}
