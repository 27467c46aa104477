package webui

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"symkeep/internal/api"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// attemptCookie is the cookie with the state of a login, while the visitor is at the provider.
const attemptCookie = "symkeep_login"

// maxNext bounds attempt.Next, in bytes. Browsers ignore cookies of more than 4096 bytes, so the login would
// fail.
const maxNext = 2000

const callbackPath = "/ui/login/callback"

// An attempt is the value of attemptCookie.
type attempt struct {
	oidc.Attempt
	Next string `json:"next"` // page to show afterwards
}

// sendToProvider starts a login, and redirects to the OpenID Connect provider.
func (u *UI) sendToProvider(w http.ResponseWriter, r *http.Request) {
	u.beginLogin(w, r, attempt{Next: r.FormValue("next")})
}

// beginLogin redirects to the provider. previous has the page to show afterwards, and the attempt that failed, if there was one.
func (u *UI) beginLogin(w http.ResponseWriter, r *http.Request, previous attempt) {
	page := localPath(previous.Next)
	next, a, err := u.signIn.Begin(r.Context(), callback(r), previous.Attempt)
	if err != nil {
		u.askForToken(w, r, login{Next: page, Error: message(err)})
		return
	}
	if len(page) > maxNext {
		page = Root
	}
	value, err := json.Marshal(attempt{a, page})
	if err != nil {
		u.fail(w, r, api.Identity{}, err)
		return
	}
	http.SetCookie(w, &http.Cookie{
		Name: attemptCookie, Value: base64.RawURLEncoding.EncodeToString(value), Path: callbackPath, MaxAge: int(oidc.AttemptTime.Seconds()),
		HttpOnly: true, Secure: r.TLS != nil, SameSite: http.SameSiteLaxMode,
	})
	http.Redirect(w, r, next, http.StatusSeeOther)
}

// returnFromProvider handles the redirect from the provider, which ends the login.
func (u *UI) returnFromProvider(w http.ResponseWriter, r *http.Request) {
	a := readAttempt(r)
	if a.GuessedWrong(r.FormValue("state"), r.FormValue("error")) {
		u.beginLogin(w, r, a)
		return
	}
	l := login{Next: localPath(a.Next)}
	token, claims, err := u.finishLogin(r, a)
	if errors.Is(err, oidc.ErrTooManyGroups) {
		a.TooManyGroups = true
		u.beginLogin(w, r, a)
		return
	}
	if err != nil {
		l.Error, l.Claims = message(err), claims.List()
		u.askForToken(w, r, l)
		return
	}
	u.beginSession(w, r, token.Secret, token.Expires)
	http.Redirect(w, r, l.Next, http.StatusSeeOther)
}

// finishLogin returns the token of a new session. If the cluster refuses the login, it returns the claims that the provider sent.
func (u *UI) finishLogin(r *http.Request, a attempt) (issued api.ExchangeResponse, claims oidc.Claims, err error) {
	switch refused := r.FormValue("error"); refused {
	case "":
	case "invalid_scope":
		return issued, nil, errmsg.New(nil, remedy.Say("ask an operator to allow it at the provider or to change `--login-scopes`"),
			"the login provider rejected a scope: %s", r.FormValue("error_description"))
	default:
		return issued, nil, fmt.Errorf("the login provider rejected the login: %s %s", refused, r.FormValue("error_description"))
	}
	err = u.signIn.Finish(r.Context(), callback(r), r.FormValue("state"), r.FormValue("code"), a.Attempt, func(token string) error {
		t, err := u.api.ExchangeToken(r.Context(), api.ExchangeRequest{IDToken: token})
		issued = t
		if login := u.signIn.Pending(token); login != nil && statusOf(err) == http.StatusForbidden {
			claims, _ = login.Complete(oidc.UnverifiedClaims(token)) // err already says why claims may be missing
		}
		return err
	})
	return issued, claims, err
}

// readAttempt returns the attempt in the cookie, or the zero value if there is none.
func readAttempt(r *http.Request) (a attempt) {
	if !readCookie(r, attemptCookie, &a) {
		return attempt{}
	}
	return a
}

// callback returns the address to which the provider redirects the browser after the login.
func callback(r *http.Request) string { return scheme(r) + "://" + r.Host + callbackPath }
