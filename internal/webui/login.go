package webui

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/render"
)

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
	if _, err := r.Cookie(api.TokenCookie); err == nil {
		if _, err := u.api.Identity(r.Context()); statusOf(err) != http.StatusUnauthorized && statusOf(err) != http.StatusForbidden {
			http.Redirect(w, r, l.Next, http.StatusSeeOther) // the token was not refused
			return
		}
		l.Error = "Your login is no longer valid. Log in again."
		deleteLoginCookie(w, r)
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
	u.setLogin(w, r, strings.TrimSpace(r.FormValue("token")), login{Next: localPath(r.FormValue("next"))})
}

// setLogin stores a valid token in a cookie, and redirects to the next page. Browsers do not send the cookie
// with requests from other sites, except for links to pages.
func (u *UI) setLogin(w http.ResponseWriter, r *http.Request, secret string, l login) {
	if secret == "" {
		l.Error = "Enter a token."
		u.askForToken(w, r, l)
		return
	}
	who, err := u.api.IdentityOf(r.Context(), secret)
	if err != nil {
		l.Error = render.Refusal(message(err))
		u.askForToken(w, r, l)
		return
	}
	http.SetCookie(w, &http.Cookie{
		Name: api.TokenCookie, Value: secret, Path: "/", Expires: who.Expires, HttpOnly: true, Secure: r.TLS != nil, SameSite: http.SameSiteLaxMode,
	})
	http.Redirect(w, r, l.Next, http.StatusSeeOther)
}

func (u *UI) logOut(w http.ResponseWriter, r *http.Request) {
	deleteLoginCookie(w, r)
	if err := u.endSession(r); err != nil {
		text := "this browser is logged out, but a copy of its cookie would keep working for up to an hour, because the session could not be ended: "
		u.askForToken(w, r, login{Next: Root, Error: text + message(err)})
		return
	}
	http.Redirect(w, r, Root, http.StatusSeeOther)
}

// endSession revokes the visitor's single sign-on session, if there is one. A token that the visitor has entered stays valid.
func (u *UI) endSession(r *http.Request) error {
	who, err := u.api.Identity(r.Context())
	if err == nil && who.SingleSignOn {
		_, err = u.api.EndSession(r.Context())
	}
	if status := statusOf(err); status == http.StatusUnauthorized || status == http.StatusForbidden {
		return nil // the login has already ended
	}
	return err
}

func deleteLoginCookie(w http.ResponseWriter, r *http.Request) {
	http.SetCookie(w, &http.Cookie{Name: api.TokenCookie, Path: "/", Expires: time.Unix(1, 0), HttpOnly: true, Secure: r.TLS != nil, SameSite: http.SameSiteLaxMode})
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
