package oidc

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
)

// maxOwnerName leaves room for a token's name in its label.
const maxOwnerName = 80

// OwnerOf identifies the person behind a login, and lists the rules that match it. It returns nil if the claims have no subject.
func OwnerOf(rules map[string]catalog.JobRule, issuer string, c Claims) *catalog.TokenOwner {
	if c.Subject() == "" {
		return nil
	}
	owner := &catalog.TokenOwner{ID: fmt.Sprintf("%.16x", sha256.Sum256([]byte(issuer+"\x00"+c.Subject())))}
	name := c.Person()
	owner.Name = strings.TrimSpace(strings.ToValidUTF8(name[:min(len(name), maxOwnerName)], ""))
	if owner.Name == "" || catalog.CheckText("name", owner.Name, maxOwnerName) != nil {
		owner.Name = owner.ID
	}
	owner.Rules = MatchingRules(rules, issuer, c)
	return owner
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
	if session.ReadOnly().NoSources { // because of another rule
		a.Grant.NoSources = true
	}
	return a
}
