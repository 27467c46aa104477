package oidc

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
)

const (
	maxOwnerName = 80  // leaves room for a token's name in its label
	maxOtherName = 254 // the longest email address
)

// OwnerOf identifies the person behind a login, and lists the rules that match it. It returns nil if the claims have no subject.
func OwnerOf(rules map[string]catalog.JobRule, issuer string, c Claims) *catalog.TokenOwner {
	if c.Subject() == "" {
		return nil
	}
	owner := &catalog.TokenOwner{ID: fmt.Sprintf("%.16x", sha256.Sum256([]byte(issuer+"\x00"+c.Subject())))}
	owner.Name = cmp.Or(storedName(c.recognizableName(), maxOwnerName), owner.ID)
	owner.Rules = MatchingRules(rules, issuer, c)
	return owner
}

// recognizableName is Person, unless that is only the subject. The result is for operators, and gets no mail.
func (c Claims) recognizableName() string {
	address := cmp.Or(text(c[claimEmail]), c.userName())
	switch {
	case c.Person() != c.Subject() || c.Person() == address:
		return c.Person()
	case address != "":
		return storedName(address, maxOwnerName-len(catalog.UnverifiedMark)) + catalog.UnverifiedMark
	}
	if name := text(c["name"]); name != "" && !strings.Contains(name, "@") {
		return name
	}
	return c.Subject()
}

// Names returns every name by which an operator may know a person, whether or not the provider has verified it.
func (c Claims) Names() (names []string) {
	for _, claim := range []string{claimEmail, "preferred_username", "upn", "unique_name", "name"} {
		if name := storedName(text(c[claim]), maxOtherName); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// storedName shortens a name to at most limit bytes. It returns "" for a name that the catalog does not accept.
func storedName(name string, limit int) string {
	name = strings.TrimSpace(strings.ToValidUTF8(name[:min(len(name), limit)], ""))
	if catalog.CheckText("name", name, limit) != nil {
		return ""
	}
	return name
}

// MatchingRules returns the sorted IDs of the rules that accept the claims.
func MatchingRules(rules map[string]catalog.JobRule, issuer string, c Claims) (ids []string) {
	for _, id := range slices.Sorted(maps.Keys(rules)) {
		if rules[id].Issuer == issuer && len(differences(rules[id], c)) == 0 {
			ids = append(ids, id)
		}
	}
	return ids
}

// An Allowance describes the personal tokens that a session may create. The zero value allows none.
type Allowance struct {
	Grant    catalog.Grant
	Rules    []string // that Grant comes from
	Lifetime time.Duration
}

// AllowanceOf combines those rules of a session that still exist and allow personal tokens. The shortest lifetime applies.
func AllowanceOf(session catalog.Token, rules map[string]catalog.JobRule) (a Allowance) {
	var grants []catalog.Grant
	var lifetimes []time.Duration
	for _, id := range session.Owner.Rules {
		if rule := rules[id]; rule.PersonalTokenLimit() > 0 {
			a.Rules = append(a.Rules, id)
			grants = append(grants, rule.ReadOnly())
			lifetimes = append(lifetimes, rule.PersonalTokenLimit())
		}
	}
	if len(grants) == 0 {
		return a
	}
	a.Grant, a.Lifetime = join(grants), slices.Min(lifetimes)
	if session.Grant.ClosedScope().HidesAllSources() { // because of another rule
		a.Grant.NoSources = true
	}
	return a
}

// LostRules returns the sorted IDs of the rules that a person certainly does not match. It omits the rules of other clients, and those
// that might match if the provider had sent all claims. incomplete says that any claim may have been left out.
func LostRules(rules map[string]catalog.JobRule, issuer string, c Claims, incomplete bool) (ids []string) {
	isCertain := func(name string) bool {
		mayBeLeftOut := incomplete || name == "groups" && c.tooManyGroups()
		return c.lookup(name) != nil || !mayBeLeftOut
	}
	for _, id := range slices.Sorted(maps.Keys(rules)) {
		r := rules[id]
		if r.Issuer == issuer && c.Has("aud", r.Audience) && slices.ContainsFunc(differences(r, c), isCertain) {
			ids = append(ids, id)
		}
	}
	return ids
}

// RulesAllowing returns those of the rules with these IDs that allow a personal token with t's lifetime. It returns nil if, together,
// they allow less than t can read.
func RulesAllowing(t catalog.Token, ids []string, rules map[string]catalog.JobRule) (allowing []string) {
	var grants []catalog.Grant
	for _, id := range ids {
		if rule := rules[id]; rule.AllowsPersonal(t) {
			allowing = append(allowing, id)
			grants = append(grants, rule.ReadOnly())
		}
	}
	if len(grants) == 0 || !join(grants).ReadsAllOf(t.Grant) {
		return nil
	}
	return allowing
}
