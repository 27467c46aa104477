package webui

import (
	"context"
	"fmt"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/render"
)

// ownTokens is the part of the Connect page on which single sign-on users manage their personal tokens.
type ownTokens struct {
	Tokens  []api.Token
	Limit   string // the longest lifetime; empty if the visitor may not create tokens
	MaxDays int
	Error   string // why the tokens cannot be listed
}

// ownTokens returns nil if the visitor has no personal tokens and may not create any.
func (u *UI) ownTokens(r request) *ownTokens {
	if !r.who.SingleSignOn {
		return nil
	}
	list, err := u.api.PersonalTokens(r.Context())
	if err != nil { // the rest of the page also works without a leader
		return &ownTokens{Error: sentence(message(err))}
	}
	if list.MaxLifetime == 0 && len(list.Tokens) == 0 {
		return nil
	}
	v := &ownTokens{Tokens: list.Tokens}
	if limit := time.Duration(list.MaxLifetime) * time.Millisecond; limit > 0 {
		v.Limit, v.MaxDays = render.Duration(limit), int(limit/day)
		if limit%day == 0 {
			v.Limit = render.Count(v.MaxDays, "day")
		}
	}
	return v
}

// tokenPlaceholder stands for the token in the settings for debuggers.
const tokenPlaceholder = "skd_TOKEN"

// fillInNewToken puts a debugger token that the visitor has just created into the settings. Nodes store only hashes of tokens, so this
// is the only page that can contain it.
func (v *connectView) fillInNewToken(r request) {
	secret := newDebuggerToken(r.Context())
	if secret == "" || !v.Prepare.WithToken {
		return
	}
	v.Prepare.NewToken = true
	guides := []guide{*v.Direct}
	for _, group := range v.Groups {
		guides = append(guides, group.Guides...)
	}
	for _, g := range guides {
		for i, setting := range g.Settings {
			g.Settings[i] = strings.ReplaceAll(setting, tokenPlaceholder, secret)
		}
	}
}

// newDebuggerToken returns the secret of a debugger token that the visitor has just created, or "".
func newDebuggerToken(ctx context.Context) string {
	if n, ok := ctx.Value(noticeKey{}).(*notice); ok && strings.HasPrefix(n.Secret, string(access.Debugger)) {
		return n.Secret
	}
	return ""
}

// Stamp returns the cell for a time.
func (ownTokens) Stamp(t time.Time) Cell { return stamp(t) }

func (u *UI) createOwnToken(r request) (outcome, error) {
	o := outcome{Next: connectPath}
	lifetime, err := r.tokenLifetime()
	if err != nil {
		return o, err
	}
	req := api.PersonalTokenRequest{Name: r.param("name"), Debugger: r.param("kind") != "reader", Lifetime: lifetime}
	t, err := u.api.CreatePersonalToken(r.Context(), req)
	o.notice = createdNotice(t)
	return o, err
}

func (u *UI) revokeOwnToken(r request) (outcome, error) {
	o := outcome{Next: connectPath}
	t, err := u.api.RevokePersonalToken(r.Context(), api.RevokePersonalTokenRequest{ID: r.param("token")})
	o.Text = fmt.Sprintf("Revoked the token %s.", t.Label)
	return o, err
}
