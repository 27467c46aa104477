package webui

import (
	"errors"
	"html/template"
	"log/slog"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/oidc"
)

// Root is the path of the first page. The paths of all other pages begin with it.
const Root = "/ui/"

// A UI answers the requests of browsers. It is safe for concurrent use.
type UI struct {
	api       *api.Client
	log       *slog.Logger
	signIn    *oidc.SignIn // nil if visitors can log in only with a token
	mux       *http.ServeMux
	templates map[string]*template.Template // by the name of the page
	nodesTime time.Duration                 // see the constant; tests change it

	lastCluster slowAnswer[api.ClusterStatus]
	lastMissing slowAnswer[api.MissingSymbols]
}

// New returns the web interface of a node. client must send requests with the login of the visitor in their
// context. signIn may be nil.
func New(client *api.Client, log *slog.Logger, signIn *oidc.SignIn) *UI {
	u := &UI{api: client, log: log, signIn: signIn, mux: http.NewServeMux(), templates: parseTemplates(), nodesTime: nodesTime}
	u.mux.HandleFunc("GET /ui/static/{name}", serveStatic)
	u.mux.HandleFunc("GET /ui/login", u.showLogin)
	u.mux.HandleFunc("POST /ui/login", u.logIn)
	u.mux.HandleFunc("POST /ui/logout", u.logOut)
	if signIn != nil {
		u.mux.HandleFunc("GET /ui/login/provider", u.sendToProvider)
		u.mux.HandleFunc("GET "+callbackPath, u.returnFromProvider)
	}
	u.mux.HandleFunc("GET /ui/connect/test", startTest)
	u.mux.HandleFunc("GET "+findPath, u.showFind)
	u.mux.HandleFunc("POST "+findPath, u.submitFind)
	for pattern, f := range map[string]pageFunc{
		"GET /ui/{$}":             u.overview,
		"GET /ui/packages":        u.packages,
		"GET /ui/packages/{id}":   u.packagePage,
		"GET /ui/packages/retry":  u.planRetry,
		"GET /ui/packages/delete": u.planDelete,
		"GET /ui/modules/{name}":  u.module,
		"GET /ui/connect":         u.connect,
		"GET /ui/cluster":         u.cluster,
		"GET /ui/retention":       u.retention,
		"GET /ui/usage":           u.usage,
		"GET /ui/upload":          u.upload,
		"GET /ui/{unknown...}":    u.unknown,
		"GET /ui/missing":         u.missing,
	} {
		u.mux.HandleFunc(pattern, u.page(f))
	}
	for pattern, f := range map[string]actionFunc{
		"POST /ui/cluster/alarms/clear":   u.clearAlarms,
		"POST /ui/packages/{id}/delete":   u.deletePackage,
		"POST /ui/packages/{id}/undelete": u.undeletePackage,
		"POST /ui/packages/{id}/retry":    u.retryPackage,
		"POST /ui/packages/{id}/pin":      u.pinPackage,
		"POST /ui/retention":              u.setRetention,
		"POST /ui/packages/retry":         u.retryPackages,
		"POST /ui/packages/delete":        u.deletePackages,
		"POST /ui/missing/ignore":         u.ignoreModules,
	} {
		u.mux.HandleFunc(pattern, u.action(f))
	}
	return u
}

// ServeHTTP implements http.Handler.
func (u *UI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
	if r.URL.Path == strings.TrimSuffix(Root, "/") {
		http.Redirect(w, r, Root, http.StatusMovedPermanently)
		return
	}
	if clean := path.Clean(r.URL.Path); clean != strings.TrimSuffix(r.URL.Path, "/") { // otherwise the mux would redirect to the clean path
		http.Error(w, "There is no such page.", http.StatusNotFound)
		return
	}
	if r.Method != http.MethodPost || r.URL.Path != findPath { // submitFind reads its form, which may have a large file
		if err := readForm(r); err != nil {
			u.fail(w, r, api.Identity{}, err)
			return
		}
	}
	u.mux.ServeHTTP(w, r)
}

// A request is the request of a visitor for a page.
type request struct {
	*http.Request
	who api.Identity // of the visitor
}

// param returns a parameter of the URL or the form, without the spaces around it.
func (r request) param(name string) string { return strings.TrimSpace(r.FormValue(name)) }

// mayChange reports whether the visitor may change the packages of a product.
func (r request) mayChange(product string) bool {
	return catalog.Grant{Role: r.who.Role, Products: r.who.Products}.MayChange(product)
}

// A pageFunc returns a page.
type pageFunc func(request) (*Page, error)

// An actionFunc changes something, and returns the path of the next page.
type actionFunc func(request) (next string, err error)

// page returns the handler of a page. If the visitor needs a token, the handler redirects to the login.
func (u *UI) page(f pageFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		who, err := u.api.Identity(r.Context())
		if err != nil {
			u.fail(w, r, who, err)
			return
		}
		p, err := f(request{r, who})
		if err != nil {
			u.fail(w, r, who, err)
			return
		}
		if format := r.FormValue("export"); format != "" {
			err = p.export(w, r.FormValue("table"), format)
		} else {
			err = u.render(w, r, who, p)
		}
		if err != nil {
			u.fail(w, r, who, err)
		}
	}
}

func (u *UI) action(f actionFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		who, err := u.api.Identity(r.Context())
		next := ""
		if err == nil {
			next, err = f(request{r, who})
		}
		if err != nil {
			u.fail(w, r, who, err)
			return
		}
		http.Redirect(w, r, next, http.StatusSeeOther)
	}
}

// fail shows an error page, or redirects to the login if the visitor needs a token.
func (u *UI) fail(w http.ResponseWriter, r *http.Request, who api.Identity, err error) {
	p := &Page{Title: "Error", Template: "error", Status: http.StatusInternalServerError, Content: message(err)}
	var e *api.Error
	if errors.As(err, &e) {
		p.Status = e.Status
	}
	if p.Status == http.StatusUnauthorized {
		http.Redirect(w, r, "/ui/login?"+url.Values{"next": {pathOf(r)}}.Encode(), http.StatusSeeOther)
		return
	}
	if p.Status == http.StatusInternalServerError {
		u.log.Error("page not shown", "route", r.URL.Path, "err", err)
	}
	if err := u.render(w, r, who, p); err != nil {
		u.log.Error("page not shown", "route", r.URL.Path, "err", err)
		http.Error(w, "internal error; the server's log has the details", http.StatusInternalServerError)
	}
}

// message returns the text of an error without the name of the node.
func message(err error) string {
	var e *api.Error
	if errors.As(err, &e) {
		return e.Message
	}
	return err.Error()
}

// pathOf returns the page to show after the login.
func pathOf(r *http.Request) string {
	if r.Method != http.MethodGet {
		return Root
	}
	return r.URL.RequestURI()
}

func (u *UI) unknown(r request) (*Page, error) {
	return nil, &api.Error{Status: http.StatusNotFound, Message: "There is no page " + r.URL.Path + "."}
}
