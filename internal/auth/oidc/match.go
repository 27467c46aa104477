package oidc

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// A Mismatch says why no rule lets a job in. Its text has no value of a rule and may be shown to the sender.
type Mismatch struct {
	Issuer string
	Rule   string   // id of the rule with the fewest differences
	Claims []string // names of claims that differ there
	sent   Claims
}

// Error names the claims, and the values that the token has.
func (m *Mismatch) Error() string {
	var found []string
	received := ""
	for _, name := range m.Claims {
		if v := m.sent.lookup(name); v != nil {
			found = append(found, fmt.Sprintf("%s is %.200s", name, v))
		} else {
			found = append(found, name+" is missing")
			received = fmt.Sprintf(" (received: %.1000s)", m.receivedNames())
		}
	}
	return fmt.Sprintf("no trust rule matches this login from %s: rule %s is the closest, but %s%s", m.Issuer, m.Rule, strings.Join(found, " and "), received)
}

// Advice implements errmsg.Advised.
func (m *Mismatch) Advice() remedy.Remedy {
	return remedy.Say("%s", cmp.Or(m.advice(), "compare with `symkeep cluster trust list`"))
}

// receivedNames lists the names of the claims in the token.
func (m *Mismatch) receivedNames() string {
	var names []string
	for _, claim := range m.sent.List() {
		names = append(names, claim.Name)
	}
	return strings.Join(names, ", ")
}

// advice returns the next step if the cause of the mismatch is known, and otherwise "".
func (m *Mismatch) advice() string {
	differs := func(name string) bool { return slices.Contains(m.Claims, name) }
	switch {
	case differs("aud") && m.sent.Has("aud", AzureAudience):
		return "Azure Pipelines cannot request another audience, so an operator must add the rule with `--audience " + AzureAudience + "`"
	case differs("aud") && len(m.Claims) == 1 && m.sent.IsPerson():
		return "a rule for user logins needs the client ID as its `--audience`"
	case differs("aud") && !m.sent.IsPerson():
		return "request the token for the audience that `symkeep cluster trust list` shows"
	case differs("groups") && m.sent.tooManyGroups():
		return "you are in too many groups, so the provider sent none (Entra ID sends at most 200): " +
			"an operator can limit the claim to the groups that are assigned to the application, or use app roles and `--claim roles=NAME`"
	case differs(claimEmail) || !differs(claimVerified) || m.sent.verified():
		return ""
	case m.sent.unverified():
		return "your email address is not verified: verify it with your identity provider"
	}
	return "the provider did not confirm that your email address is verified: " +
		"ask an operator to add the optional claim `xms_edov` (Entra ID), or to use another claim in the rule, such as `sub`"
}

// distance orders mismatches by the number of differences. Among equals, a rule for another audience is the least likely to be
// meant, and a rule with a known cause the most.
func (m *Mismatch) distance() int {
	switch d := 3 * len(m.Claims); {
	case slices.Contains(m.Claims, "aud"):
		return d + 2
	case m.advice() == "":
		return d + 1
	default:
		return d
	}
}

// Match returns everything that the rules which fit the claims allow together. Rules of other issuers never fit.
// The error is a *Mismatch if there is a rule for the issuer.
func Match(rules map[string]catalog.JobRule, issuer string, c Claims) (catalog.Grant, error) {
	var grants []catalog.Grant
	var closest *Mismatch
	for _, id := range slices.Sorted(maps.Keys(rules)) {
		r := rules[id]
		if r.Issuer != issuer {
			continue
		}
		differs := differences(r, c)
		if len(differs) == 0 {
			grants = append(grants, r.Grant)
		} else if m := (&Mismatch{issuer, id, differs, c}); closest == nil || m.distance() < closest.distance() {
			closest = m
		}
	}
	switch {
	case len(grants) > 0:
		return join(grants), nil
	case closest != nil:
		return catalog.Grant{}, closest
	}
	return catalog.Grant{}, Untrusted(issuer)
}

// Untrusted is the error for an issuer without a rule.
func Untrusted(issuer string) error {
	return errmsg.New(nil, remedy.Say("an operator can add one with `symkeep cluster trust add`"),
		"there is no trust rule for logins from %.200q", issuer)
}

// differences returns the names of claims that are not as the rule wants.
func differences(r catalog.JobRule, c Claims) []string {
	var names []string
	if !c.Has("aud", r.Audience) {
		names = append(names, "aud")
	}
	for _, name := range slices.Sorted(maps.Keys(r.Claims)) {
		has := c.Has(name, r.Claims[name])
		if r.Wildcards {
			has = c.matches(name, r.Claims[name])
		}
		if name == claimVerified && r.Claims[name] == "true" {
			has = c.verified()
		}
		if !has {
			names = append(names, name)
		}
	}
	if r.Claims[claimEmail] != "" && c.unverified() && !slices.Contains(names, claimVerified) {
		names = append(names, claimVerified)
	}
	return names
}

// join returns a grant that allows the changes that any of the grants allows. Token.WithRules adds what it leaves out of the readers' grants.
func join(grants []catalog.Grant) catalog.Grant {
	byRole := map[catalog.Role][]catalog.Grant{}
	for _, g := range grants {
		byRole[g.Role] = append(byRole[g.Role], g)
	}
	pushers, pushOnly, readers := byRole[catalog.RolePusher], byRole[catalog.RolePushOnly], byRole[catalog.RoleReader]
	switch {
	case len(byRole[catalog.RoleOperator]) > 0:
		return catalog.Grant{Role: catalog.RoleOperator}
	case len(pushers) > 0:
		unrestricted, all := joinProducts(pushers), joinProducts(slices.Concat(pushers, pushOnly))
		if slices.Equal(unrestricted, all) {
			return catalog.Grant{Role: catalog.RolePusher, Products: all}
		}
		return catalog.Grant{Role: catalog.RolePushOnly, Products: all, PusherOf: unrestricted}
	case len(pushOnly) > 0:
		return catalog.Grant{Role: catalog.RolePushOnly, Products: joinProducts(pushOnly)}
	case len(readers) > 0:
		return catalog.Grant{Role: catalog.RoleReader, Products: joinProducts(readers), NoSources: lacksSources(readers)}
	}
	return catalog.Grant{}
}

// joinProducts returns the sorted products of the grants, or nil if one of them covers all products.
func joinProducts(grants []catalog.Grant) (products []string) {
	for _, g := range grants {
		if len(g.Products) == 0 {
			return nil
		}
		products = append(products, g.Products...)
	}
	slices.Sort(products)
	return slices.Compact(products)
}

// lacksSources reports whether the grants of readers allow a product only without its sources. Their joint grant then has no sources
// at all, because it has one setting for all its products.
func lacksSources(grants []catalog.Grant) bool {
	var open []string
	for _, g := range grants {
		if g.NoSources {
			continue
		}
		if len(g.Products) == 0 {
			return false
		}
		open = append(open, g.Products...)
	}
	return slices.ContainsFunc(grants, func(g catalog.Grant) bool {
		return len(g.Products) == 0 || slices.ContainsFunc(g.Products, func(p string) bool { return !slices.Contains(open, p) })
	})
}

// Job names the repository and run of a job for people, such as "acme/app run 4711". Claims that CI systems use
// for that are known; the subject stands for the others.
func (c Claims) Job() string {
	first := func(names ...string) string {
		for _, name := range names {
			if s := text(c[name]); s != "" {
				return s
			}
		}
		return ""
	}
	repository := first("repository", "project_path", "sub")
	if pipeline := text(c["pipeline_slug"]); pipeline != "" {
		repository = text(c["organization_slug"]) + "/" + pipeline
	}
	if run := first("run_id", "build_number", "pipeline_id"); run != "" {
		return repository + " run " + run
	}
	return repository
}
