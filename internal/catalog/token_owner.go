package catalog

import (
	"slices"
	"strings"
	"time"
)

// A TokenOwner is the person behind a single sign-on session or a personal token. It exists since feature level 17.
type TokenOwner struct {
	ID    string   `json:"id"`    // a hash of the issuer and the subject; unlike the name, it never changes
	Name  string   `json:"name"`  // such as a verified email address
	Rules []string `json:"rules"` // IDs of the trust rules that the token's permissions come from

	// OtherNames are the person's other addresses and names, including former ones. The provider may not have verified them, so they
	// serve only to recognize and revoke tokens. They exist since feature level 20.
	OtherNames []string `json:"other_names,omitempty"`
}

// UnverifiedMark follows an owner's name if that is an address which the provider has not verified.
const UnverifiedMark = " (unverified)"

// maxOtherNames bounds TokenOwner.OtherNames.
const maxOtherNames = 12

// HasName reports whether name is one of the owner's names, in any letter case.
func (o TokenOwner) HasName(name string) bool {
	name = strings.TrimSuffix(name, UnverifiedMark)
	matches := func(known string) bool { return strings.EqualFold(strings.TrimSuffix(known, UnverifiedMark), name) }
	return matches(o.Name) || slices.ContainsFunc(o.OtherNames, matches)
}

// WithNames returns the owner with those of the names that it lacks, as long as there is room for them.
func (o TokenOwner) WithNames(names ...string) TokenOwner {
	for _, name := range names {
		if name != "" && !o.HasName(name) && len(o.OtherNames) < maxOtherNames {
			o.OtherNames = append(slices.Clip(o.OtherNames), name)
		}
	}
	return o
}

// A RevokedError says that a secret belongs to a token that was revoked. It wraps ErrNotFound.
type RevokedError struct{ Label string }

// Error omits the label, which the holder of a leaked secret must not learn.
func (*RevokedError) Error() string { return "the token was revoked" }

// Unwrap returns ErrNotFound.
func (*RevokedError) Unwrap() error { return ErrNotFound }

// IsSession reports whether the token was issued to a browser after single sign-on.
func (t Token) IsSession() bool { return t.Owner != nil && !t.Personal }

// RevokedBy reports whether the token ends when some rules change. changed has the new rules by ID, and the zero value for a removed one.
func (t Token) RevokedBy(changed map[string]JobRule) bool {
	return t.Personal && slices.ContainsFunc(t.Owner.Rules, func(id string) bool {
		next, isChanged := changed[id]
		return isChanged && !next.AllowsPersonal(t)
	})
}

// PersonalTokenLimit returns the longest lifetime of personal tokens under this rule, or 0 if it allows none.
func (r JobRule) PersonalTokenLimit() time.Duration {
	return time.Duration(r.PersonalTokenMillis) * time.Millisecond
}

// AllowsPersonal reports whether the rule allows a personal token with t's lifetime.
func (r JobRule) AllowsPersonal(t Token) bool {
	lifetime := t.Expires.Sub(t.Created)
	return lifetime > 0 && lifetime <= r.PersonalTokenLimit()
}

// ReadOnly returns a reader grant that can read no more than g.
func (g Grant) ReadOnly() Grant {
	scope := g.ClosedScope()
	return Grant{Role: RoleReader, Products: scope.Products, NoSources: scope.NoSources}
}

// Rules returns the IDs of the trust rules that a token comes from.
func (t Token) Rules() []string {
	if t.Owner != nil {
		return t.Owner.Rules
	}
	return t.LoginRules
}

// WithRules returns a stored token with the permissions that depend on its trust rules. A login can also read what each of its reader
// rules allows. A personal token reads no other products than its rules do, even if it was created while they allowed more.
func (t Token) WithRules(rules map[string]JobRule) Token {
	var grants []Grant
	for _, id := range t.Rules() {
		if rule, exists := rules[id]; exists {
			grants = append(grants, rule.Grant)
		}
	}
	switch {
	case !t.Personal:
		t.AlsoReads = slices.DeleteFunc(grants, func(g Grant) bool { return g.Role != RoleReader })
	case len(t.Products) == 0 && len(grants) > 0:
		t.Products = Token{Grant: grants[0], AlsoReads: grants[1:]}.Scope().Products
	}
	return t
}

// ReadsAllOf reports whether a reader with the grant g can read everything that a reader with the other grant can.
func (g Grant) ReadsAllOf(other Grant) bool {
	return Limit(g.Products).Covers(other.Products) && (other.NoSources || !g.NoSources)
}
