package oidc

import (
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// HasWildcard reports whether one of a rule's claim values contains a *.
func HasWildcard(claims map[string]string) bool {
	for _, value := range claims {
		if strings.Contains(value, "*") {
			return true
		}
	}
	return false
}

const maxPersonalLifetime = 100 * 365 * 24 * time.Hour

// CheckRule rejects a new rule that is malformed or unsafe. The error wraps catalog.ErrInvalid.
func CheckRule(r catalog.JobRule) error {
	if strings.Contains(r.Issuer, "?appid=") {
		return errmsg.New(catalog.ErrInvalid, remedy.Say("remove that, and pass --jwks-url 'https://login.microsoftonline.com/TENANT_ID/discovery/v2.0/keys?appid=CLIENT_ID'"),
			"the issuer %.200q contains ?appid=", r.Issuer)
	}
	if err := r.Validate(); err != nil {
		return err
	}
	if err := CheckIssuer(r.Issuer); err != nil {
		return err
	}
	if r.KeysURL != "" && !isSafeKeysURL(r.KeysURL) {
		return errmsg.Errorf(catalog.ErrInvalid, "the JWKS URL must be an https URL without a username or password")
	}
	if r.PersonalTokenMillis < 0 || r.PersonalTokenMillis > maxPersonalLifetime.Milliseconds() {
		return errmsg.Errorf(catalog.ErrInvalid, "the lifetime of personal tokens is %d ms, expected 0 to 100 years", r.PersonalTokenMillis)
	}
	for name, value := range r.Claims {
		if name != claimVerified && strings.ContainsFunc(value, isLetterOrDigit) { // as opposed to * or *@*
			return nil
		}
	}
	if r.Wildcards {
		return errmsg.New(catalog.ErrInvalid, remedy.Say("add a claim whose value is more than *"),
			"the rule would accept every identity from %s", r.Issuer)
	}
	return nil
}

func isLetterOrDigit(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }

func isSafeKeysURL(address string) bool {
	u, err := url.Parse(address)
	return err == nil && u.User == nil && CheckIssuer(address) == nil
}

// isListClaim reports whether providers send several values for a claim, as they do for realm_access.roles.
func isListClaim(name string) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc([]string{"groups", "roles", "memberof"}, func(word string) bool { return strings.Contains(name, word) })
}

// MayOverlap reports whether one login could match both rules, which is the case unless their conditions contradict each other.
func MayOverlap(a, b catalog.JobRule) bool {
	if a.Issuer != b.Issuer || a.Audience != b.Audience {
		return false
	}
	for name := range a.Claims {
		mayConflict := b.Claims[name] != "" && !isListClaim(name)
		if mayConflict && !haveCommonValue(a, b, name) {
			return false
		}
	}
	return true
}

// haveCommonValue reports whether some value of a claim satisfies both rules.
func haveCommonValue(a, b catalog.JobRule, claim string) bool {
	x, y := a.Claims[claim], b.Claims[claim]
	xIsPattern := a.Wildcards && strings.Contains(x, "*")
	yIsPattern := b.Wildcards && strings.Contains(y, "*")
	switch {
	case xIsPattern && yIsPattern:
		return patternsOverlap(x, y)
	case xIsPattern:
		return catalog.MatchPattern(x, y)
	case yIsPattern:
		return catalog.MatchPattern(y, x)
	}
	return x == y
}

// patternsOverlap compares only the ends of two patterns, because the wildcards of each can match the middle of the other.
func patternsOverlap(x, y string) bool {
	xs, ys := strings.Split(x, "*"), strings.Split(y, "*")
	xEnd, yEnd := xs[len(xs)-1], ys[len(ys)-1]
	startsAgree := strings.HasPrefix(xs[0], ys[0]) || strings.HasPrefix(ys[0], xs[0])
	endsAgree := strings.HasSuffix(xEnd, yEnd) || strings.HasSuffix(yEnd, xEnd)
	return startsAgree && endsAgree
}
