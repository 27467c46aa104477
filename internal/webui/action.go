package webui

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/url"
)

// An actionFunc changes something. If it returns an error, the outcome only has to name the page with the form.
type actionFunc func(request) (outcome, error)

// An outcome says what the visitor sees after an action.
type outcome struct {
	Next string // address of the next page
	Back string // address of the page with the form, which shows an error; empty means Next
	notice
}

// A notice is a message at the top of a page.
type notice struct {
	Text     string   `json:"text"`               // what was done, or why nothing was
	Warnings []string `json:"warnings,omitempty"` // each is shown in a box of its own
	Errors   []string `json:"errors,omitempty"`   // of steps after the change, such as a test

	// These may contain secrets, so they are never stored in a cookie.
	Undo   *undoForm `json:"-"`
	Secret string    `json:"-"` // of a new token

	status int           // of an error; 0 if the action succeeded
	posted *http.Request // the request of the action that failed
}

// An undoForm is a button that reverses an action. It also submits the address of its page in the field "next".
type undoForm struct {
	Action string
	Fields map[string]string
}

// undoWithJSON returns a form that submits a removed setting in one field.
func undoWithJSON[T any](action, field string, removed T) *undoForm {
	encoded, _ := json.Marshal(removed) // it was decoded from JSON
	return &undoForm{action, map[string]string{field: string(encoded)}}
}

func (n *notice) isEmpty() bool { return n.Text == "" && len(n.Warnings)+len(n.Errors) == 0 }

// Failed reports whether the notice is about an error.
func (n *notice) Failed() bool { return n.status != 0 }

func errorNotice(err error) *notice {
	return &notice{Text: sentence(message(err)), status: statusOf(err)}
}

// action returns the handler of a form. After a change it redirects to the next page, which shows a notice. After an error it
// shows the form again, with the input of the visitor.
func (u *UI) action(f actionFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		who, err := u.api.Identity(r.Context())
		if err != nil {
			u.fail(w, r, who, err)
			return
		}
		o, err := f(request{r, who})
		switch {
		case err != nil && isForVisitor(err):
			n := errorNotice(err)
			n.Undo, n.posted = o.Undo, r
			u.showInPlace(w, r, cmp.Or(o.Back, o.Next), n)
		case err != nil:
			u.fail(w, r, who, err)
		case o.isEmpty() || setNoticeCookie(w, r, o):
			http.Redirect(w, r, o.Next, http.StatusSeeOther)
		default:
			u.showInPlace(w, r, o.Next, &o.notice)
		}
	}
}

type noticeKey struct{}

// withPageError returns the notice for a page that has an error. If the page answers an action, it keeps the result and the input of that.
func withPageError(r *http.Request, err error) *notice {
	failure := errorNotice(err)
	n, ok := r.Context().Value(noticeKey{}).(*notice)
	if !ok {
		return failure
	}
	if n.Text != failure.Text {
		n.Errors = append(n.Errors, failure.Text)
	}
	return n
}

// showInPlace answers an action with the page at an address, without a redirect.
func (u *UI) showInPlace(w http.ResponseWriter, r *http.Request, address string, n *notice) {
	get := r.Clone(context.WithValue(r.Context(), noticeKey{}, n))
	get.URL, _ = url.Parse(localPath(address)) // localPath returns a valid URL
	get.Method, get.Form, get.PostForm = http.MethodGet, get.URL.Query(), url.Values{}
	u.mux.ServeHTTP(w, get)
}

// noticeCookie carries a notice to the next page, which another node may send. If the address of the page carried it, anybody
// could make a link that shows a text of their choice.
const noticeCookie = "symkeep_notice"

// maxCookie bounds the value of noticeCookie, in bytes. Browsers and proxies accept about 4096 for the whole header.
const maxCookie = 2000

// setNoticeCookie stores a notice for the next page, and reports whether it did.
func setNoticeCookie(w http.ResponseWriter, r *http.Request, o outcome) bool {
	b, err := json.Marshal(o.notice)
	value := base64.RawURLEncoding.EncodeToString(b)
	if err != nil || o.Secret != "" || o.Undo != nil || len(value) > maxCookie {
		return false
	}
	http.SetCookie(w, newNoticeCookie(r, value, 60))
	return true
}

func newNoticeCookie(r *http.Request, value string, seconds int) *http.Cookie {
	return &http.Cookie{Name: noticeCookie, Value: value, Path: Root, MaxAge: seconds, HttpOnly: true, Secure: r.TLS != nil, SameSite: http.SameSiteStrictMode}
}

// takeNotice returns the notice of the action that led to a page, or nil. It deletes the cookie, so the notice is shown once.
func takeNotice(w http.ResponseWriter, r *http.Request) *notice {
	if n, ok := r.Context().Value(noticeKey{}).(*notice); ok {
		return n
	}
	var n notice
	if !readCookie(r, noticeCookie, &n) {
		return nil
	}
	http.SetCookie(w, newNoticeCookie(r, "", -1))
	return &n
}

// readCookie decodes the JSON in a cookie, and reports whether the request has a valid cookie with this name.
func readCookie[T any](r *http.Request, name string, into *T) bool {
	c, err := r.Cookie(name)
	if err != nil {
		return false
	}
	b, err := base64.RawURLEncoding.DecodeString(c.Value)
	return err == nil && json.Unmarshal(b, into) == nil
}
