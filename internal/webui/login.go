package webui

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/oidc"
)

// Sessions creates the cookies with which browsers stay logged in.
type Sessions interface {
	// SessionCookie returns the name of the cookie.
	SessionCookie() string
	// BeginSession returns the value and the expiry of a new cookie for a valid token. tokenExpires is zero if it never expires.
	BeginSession(secret string, tokenExpires time.Time) (cookie string, expires time.Time)
}

// A login is the content of the page that asks for a token.
type login struct {
	Next     string // page to show afterwards
	Provider bool   // the visitor can log in at an OpenID Connect provider
	Error    string
	HTTPS    string // address of this page with HTTPS; set if others could read a token on its way
	Connect  bool   // the page Connect needs no login

	Claims []oidc.Claim // what the provider sent for a login that was refused
}

// loginPath returns the address of the login, which leads back to the requested page, or to the page with the posted form.
func loginPath(r *http.Request) string {
	next := Root
	if r.Method == http.MethodGet {
		next = r.URL.RequestURI()
	} else if form, err := url.Parse(r.Referer()); err == nil {
		next = localPath(form.RequestURI())
	}
	return "/ui/login?" + url.Values{"next": {next}}.Encode()
}

func (u *UI) showLogin(w http.ResponseWriter, r *http.Request) {
	l := login{Next: localPath(r.FormValue("next"))}
	if u.hasSessionCookie(r) {
		if _, err := u.api.Identity(r.Context()); statusOf(err) != http.StatusUnauthorized && statusOf(err) != http.StatusForbidden {
			http.Redirect(w, r, l.Next, http.StatusSeeOther) // the token was not refused
			return
		}
		l.Error = "Your login is no longer valid.\nLog in again."
		deleteCookie(w, r, u.sessions.SessionCookie())
	}
	u.askForToken(w, r, l)
}

func (u *UI) askForToken(w http.ResponseWriter, r *http.Request, l login) {
	l.Provider = u.signIn != nil
	if api.IsUnencryptedVisit(r.Context()) {
		l.HTTPS = "https://" + r.Host + "/ui/login?" + url.Values{"next": {l.Next}}.Encode()
	}
	if s, err := u.server(r); err == nil {
		l.Connect = s.open
	}
	if err := u.render(w, r, api.Identity{}, &Page{Title: "Log in", Template: "login", Content: l}); err != nil {
		u.log.Error("cannot render page", "route", r.URL.Path, "err", err)
	}
}

func (u *UI) logIn(w http.ResponseWriter, r *http.Request) {
	secret, l := strings.TrimSpace(r.FormValue("token")), login{Next: localPath(r.FormValue("next"))}
	if secret == "" {
		l.Error = "Enter a token."
		u.askForToken(w, r, l)
		return
	}
	who, err := u.api.LogInWith(r.Context(), secret)
	if err != nil {
		l.Error = message(err)
		u.askForToken(w, r, l)
		return
	}
	u.beginSession(w, r, secret, who.Expires)
	http.Redirect(w, r, l.Next, http.StatusSeeOther)
}

// beginSession logs the browser in with a valid token.
func (u *UI) beginSession(w http.ResponseWriter, r *http.Request, secret string, tokenExpires time.Time) {
	value, expires := u.sessions.BeginSession(secret, tokenExpires)
	http.SetCookie(w, loginCookie(r, u.sessions.SessionCookie(), value, expires))
}

func (u *UI) hasSessionCookie(r *http.Request) bool {
	return len(r.CookiesNamed(u.sessions.SessionCookie())) > 0
}

func (u *UI) logOut(w http.ResponseWriter, r *http.Request) {
	deleteCookie(w, r, u.sessions.SessionCookie())
	if err := u.endSession(r); err != nil {
		text := "this browser is logged out, but a copy of its cookie would keep working until it expires, because the session could not be ended: "
		u.askForToken(w, r, login{Next: Root, Error: text + message(err)})
		return
	}
	http.Redirect(w, r, Root, http.StatusSeeOther)
}

// endSession ends the visitor's session on all nodes, if there is one. A token that the visitor has entered stays valid.
func (u *UI) endSession(r *http.Request) error {
	if !u.hasSessionCookie(r) {
		return nil
	}
	_, err := u.api.EndSession(r.Context())
	if status := statusOf(err); status == http.StatusUnauthorized || status == http.StatusForbidden {
		return nil // the login has already ended
	}
	return err
}

// loginCookie returns a cookie that browsers do not send with requests from other sites, except for links to pages.
func loginCookie(r *http.Request, name, value string, expires time.Time) *http.Cookie {
	return &http.Cookie{Name: name, Value: value, Path: "/", Expires: expires, HttpOnly: true, Secure: r.TLS != nil, SameSite: http.SameSiteLaxMode}
}

func deleteCookie(w http.ResponseWriter, r *http.Request, name string) {
	http.SetCookie(w, loginCookie(r, name, "", time.Unix(1, 0)))
}

// deleteTokenCookie deletes the cookie of earlier versions. It contains the token itself, which the browser would keep sending to
// every port of the host.
func deleteTokenCookie(w http.ResponseWriter, r *http.Request) {
	const name = "symkeep_token"
	if len(r.CookiesNamed(name)) > 0 {
		deleteCookie(w, r, name)
	}
}

// localPath returns next if it is a page of this interface, and otherwise the first page. So a link to the
// login cannot redirect to another site.
func localPath(next string) string {
	u, err := url.Parse(next)
	if err != nil || u.Scheme != "" || u.Host != "" || !strings.HasPrefix(u.Path, Root) {
		return Root
	}
	return u.RequestURI()
}
