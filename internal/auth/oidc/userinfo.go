package oidc

import (
	"cmp"
	"context"
	"fmt"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// A Login has the answer of the provider's endpoint userinfo about a person who logs in: OpenID Connect Core 1.0, section 5.3.
// GitLab and Okta send groups only there.
type Login struct {
	userInfo Claims // nil if the provider has no such endpoint, or after an error
	err      error

	withoutGroups bool // see Attempt.TooManyGroups
}

// readUserInfo asks the provider. The endpoint may be on another host than the issuer, as it is at Entra ID.
func readUserInfo(ctx context.Context, provider *oidc.Provider, t *oauth2.Token) *Login {
	at := provider.UserInfoEndpoint()
	if at == "" {
		return &Login{}
	}
	if CheckIssuer(at) != nil {
		return &Login{err: fmt.Errorf("the provider's userinfo endpoint is %.200q, expected an https URL", at)}
	}
	var l Login
	info, err := provider.UserInfo(ctx, oauth2.StaticTokenSource(t))
	if err == nil {
		err = info.Claims(&l.userInfo)
	}
	if err != nil {
		return &Login{err: fmt.Errorf("a node cannot read userinfo at %s: %.200v", at, err)}
	}
	return &l
}

// Complete adds userinfo to the verified claims of the ID token. The error says why claims may be missing. Complete also returns the
// other claims then, because they may be sufficient.
func (l *Login) Complete(token Claims) (Claims, error) {
	incomplete := l.err
	if l.withoutGroups {
		incomplete = cmp.Or(incomplete, errGroupsLeftOut)
	}
	switch {
	case l.userInfo == nil:
		return token, incomplete
	case l.userInfo.Subject() != token.Subject() || token.Subject() == "":
		return token, fmt.Errorf("the userinfo subject %.80q does not match the ID token's subject %.80q", l.userInfo.Subject(), token.Subject())
	}
	return token.with(l.userInfo), incomplete
}

var errGroupsLeftOut = errmsg.New(nil, remedy.Say("an operator can limit the groups claim at the provider"),
	"the provider sends no usable ID token with all your groups")
