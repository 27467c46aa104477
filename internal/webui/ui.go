package webui

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"path"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
)

// Root is the path of the first page. The paths of all other pages begin with it.
const Root = "/ui/"

// A UI answers the requests of browsers. It is safe for concurrent use.
type UI struct {
	api       *api.Client
	log       *slog.Logger
	sessions  Sessions
	signIn    *oidc.SignIn // nil if visitors can log in only with a token
	mux       router
	nodesTime time.Duration // see the constant; tests change it

	lastCluster  slowAnswer[api.ClusterStatus]
	lastCopies   slowAnswer[api.RunningCopies]
	lastTags     slowAnswer[api.RetentionTags]
	lastMissing  slowAnswer[api.MissingSymbols]
	lastFailures slowAnswer[api.UnfixedFailures]
	lastHistory  slowAnswer[api.History]
	lastUsage    slowAnswer[api.Usage]
}

// New returns the web interface of a node. client must send requests with the login of the visitor in their
// context. signIn may be nil.
func New(client *api.Client, log *slog.Logger, sessions Sessions, signIn *oidc.SignIn) *UI {
	u := &UI{api: client, log: log, sessions: sessions, signIn: signIn, nodesTime: nodesTime}
	u.mux.HandleFunc("GET /ui/static/{name}", serveStatic)
	u.mux.HandleFunc("GET "+manualPath+"{name...}", u.showManual)
	u.mux.HandleFunc("GET /ui/login", u.showLogin)
	u.mux.HandleFunc("POST /ui/login", u.logIn)
	u.mux.HandleFunc("POST /ui/logout", u.logOut)
	if signIn != nil {
		u.mux.HandleFunc("GET /ui/login/provider", u.sendToProvider)
		u.mux.HandleFunc("GET "+callbackPath, u.returnFromProvider)
	}
	u.mux.HandleFunc("GET /ui/connect/test", u.startTest)
	u.mux.HandleFunc("GET "+authorityPath, u.sendAuthority)
	u.mux.HandleFunc("GET "+connectPath, u.showConnect)
	u.mux.HandleFunc("POST "+findPath, u.submitFind)
	u.mux.HandleFunc("POST "+crashesPath, u.submitCrashes)
	u.mux.HandleFunc("GET "+crashesPath, u.page(u.find))
	u.mux.HandleFunc("GET /ui/{unknown...}", u.showUnknown)
	for pattern, f := range map[string]pageFunc{
		"GET /ui/{$}":               u.overview,
		"GET " + releasesPath:       u.releases,
		"GET /ui/packages":          u.packages,
		"GET /ui/packages/{id}":     u.packagePage,
		"GET /ui/packages/retry":    u.planRetry,
		"GET /ui/packages/delete":   u.planDelete,
		"GET /ui/packages/undelete": u.planUndelete,
		"GET /ui/modules/{name}":    u.module,
		"GET " + findPath:           u.search,
		"GET /ui/tokens":            u.tokens,
		"GET /ui/notifications":     u.withRevisions(u.notifications),
		"GET /ui/audit":             u.auditLog,
		"GET /ui/cluster":           u.cluster,
		"GET " + backupsPath:        u.backups,
		"GET " + settingsPath:       u.withRevisions(u.settings),
		"GET /ui/retention":         u.retention,
		"GET /ui/usage":             u.usage,
		"GET /ui/upload":            u.upload,
		"GET /ui/missing":           u.missing,
	} {
		u.mux.HandleFunc(pattern, u.page(f))
	}
	for pattern, f := range map[string]actionFunc{
		"POST /ui/cluster/alarms/clear":      u.clearAlarms,
		"POST /ui/backups/start":             u.startBackup,
		"POST /ui/backups/verify":            u.verifyBackup,
		"POST /ui/packages/{id}/delete":      u.deletePackage,
		"POST /ui/packages/{id}/discard":     u.discardPackage,
		"POST /ui/packages/{id}/undelete":    u.undeletePackage,
		"POST /ui/packages/{id}/accept":      u.acceptAndRetry,
		"POST /ui/packages/{id}/retry":       u.retryPackage,
		"POST /ui/packages/{id}/pin":         u.pinPackage,
		"POST /ui/releases/pin":              u.pinRelease,
		"POST /ui/releases/unpin":            u.unpinRelease,
		"POST /ui/releases/accept":           u.acceptGaps,
		"POST /ui/releases/withdraw":         u.withdrawAcceptance,
		"POST /ui/retention":                 u.setRetention,
		"POST /ui/packages/retry":            u.retryPackages,
		"POST /ui/packages/delete":           u.deletePackages,
		"POST /ui/packages/undelete":         u.undeletePackages,
		"POST /ui/tokens":                    u.createToken,
		"POST /ui/connect/tokens":            u.createOwnToken,
		"POST /ui/connect/revoke":            u.revokeOwnToken,
		"POST /ui/tokens/revoke":             u.revokeToken,
		"POST /ui/notifications/retry":       u.retryNotifications,
		"POST /ui/notifications/mail":        basedOnRevision(u.submitMail),
		"POST /ui/notifications/add":         basedOnRevision(u.addEmailRule),
		"POST /ui/notifications/webhook":     basedOnRevision(u.addWebhook),
		"POST /ui/notifications/edit":        basedOnRevision(u.editNotifyRule),
		"POST /ui/notifications/remove":      basedOnRevision(u.removeNotifyRule),
		"POST /ui/notifications/restore":     u.restoreNotifyRule,
		"POST /ui/settings/upstream/remove":  basedOnRevision(u.removeUpstream),
		"POST /ui/settings/upstream/restore": u.restoreUpstream,
		"POST /ui/settings/address":          basedOnRevision(u.setAddress),
		"POST /ui/settings/upstream":         basedOnRevision(u.addUpstream),
		"POST /ui/missing/ignore":            u.ignoreModules,
	} {
		u.mux.HandleFunc(pattern, u.action(f))
	}
	return u
}

// Routes returns the patterns of all pages and forms, such as "GET /ui/packages/{id}".
func (u *UI) Routes() []string { return u.mux.patterns }

// A router is a ServeMux that remembers its patterns.
type router struct {
	http.ServeMux
	patterns []string
}

func (r *router) HandleFunc(pattern string, f http.HandlerFunc) {
	r.patterns = append(r.patterns, pattern)
	r.ServeMux.HandleFunc(pattern, f)
}

// ServeHTTP implements http.Handler.
func (u *UI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
	deleteTokenCookie(w, r)
	if r.URL.Path == strings.TrimSuffix(Root, "/") {
		http.Redirect(w, r, Root, http.StatusMovedPermanently)
		return
	}
	if clean := path.Clean(r.URL.Path); clean != strings.TrimSuffix(r.URL.Path, "/") { // otherwise the mux would redirect to the clean path
		http.Error(w, "There is no such page.", http.StatusNotFound)
		return
	}
	if r.Method != http.MethodPost || r.URL.Path != findPath && r.URL.Path != crashesPath { // these forms may have large files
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

// listItem matches an item of a list with commas. A comma between quotes, as in the name of a mail address, does not end it.
var listItem = lazyre.New(`(?:"[^"]*"|[^,])+`)

// list returns the items of a parameter that has commas between them. The result is never nil.
func (r request) list(name string) []string {
	items := []string{}
	for _, item := range listItem().FindAllString(r.FormValue(name), -1) {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// requireField returns an error if a form lacks a field whose empty value would delete a setting.
func (r request) requireField(name string) error {
	if !r.Form.Has(name) {
		return badForm(http.StatusBadRequest, "", "The form is missing the %q field.", name)
	}
	return nil
}

// requireScheme returns an error if the URL in a field has no scheme. It does not quote the URL, which may contain a secret.
func (r request) requireScheme(name string) error {
	if address := r.param(name); address != "" && !strings.Contains(address, "://") {
		return badInputWith("Add https:// or http:// in front of it.", "Nothing was saved, because the URL has no scheme.")
	}
	return nil
}

// mayChange reports whether the visitor may change the packages of a product.
func (r request) mayChange(product string) bool {
	return r.who.Grant().MayChange(product)
}

// A pageFunc returns a page. If it also returns an error, the page shows the error above its form.
type pageFunc func(request) (*Page, error)

// page returns the handler of a page. If the visitor needs a token, the handler redirects to the login.
func (u *UI) page(f pageFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		who, err := u.api.Identity(r.Context())
		if err != nil {
			u.fail(w, r, who, err)
			return
		}
		switch {
		case mayOpen(who, r.URL.Path):
			u.show(w, request{r, who}, f)
		case r.URL.Path == Root:
			http.Redirect(w, r, releasesPath, http.StatusSeeOther)
		default:
			u.fail(w, r, who, &api.Error{Status: http.StatusForbidden, Message: "This page requires a token that can read all products and their source files."})
		}
	}
}

// show answers with a page or with one of its exports.
func (u *UI) show(w http.ResponseWriter, r request, f pageFunc) {
	p, err := f(r)
	switch {
	case err == nil && r.exporting():
		err = p.export(w, r.FormValue("table"), r.FormValue("export"))
	case err == nil:
		err = u.render(w, r.Request, r.who, p)
	case p != nil && !r.exporting() && isForVisitor(err):
		p.Notice = withPageError(r.Request, err)
		err = u.render(w, r.Request, r.who, p)
	}
	if err != nil {
		u.fail(w, r.Request, r.who, err)
	}
}

// fail shows an error page, or redirects to the login if the visitor needs a token.
func (u *UI) fail(w http.ResponseWriter, r *http.Request, who api.Identity, err error) {
	p := &Page{Title: "Error", Template: "error", Status: statusOf(err), Content: sentence(message(err))}
	if p.Status == http.StatusUnauthorized && !fromScript(r) {
		http.Redirect(w, r, loginPath(r), http.StatusSeeOther)
		return
	}
	switch p.Status {
	case http.StatusForbidden:
		p.Title = "Access denied"
		lacksPermission := who.Role != "" && r.Method == http.MethodGet
		if lacksPermission && errmsg.RemedyOf(err).IsZero() {
			p.Content = sentence(message(err)) + "\nAsk an operator for a token that can open this page."
		}
	case http.StatusNotFound:
		p.Title = "Not found"
	case http.StatusInternalServerError:
		u.log.Error("cannot render page", "route", r.URL.Path, "err", err)
	}
	if err := u.render(w, r, who, p); err != nil {
		u.log.Error("cannot render page", "route", r.URL.Path, "err", err)
		http.Error(w, "internal error; see the server log for details", http.StatusInternalServerError)
	}
}

// fromScript reports whether a page's script has sent the request, rather than the browser itself.
func fromScript(r *http.Request) bool { return r.Header.Get(api.HeaderScript) != "" }

// statusOf returns the HTTP status of an error.
func statusOf(err error) int {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Status
	}
	return http.StatusInternalServerError
}

// isForVisitor reports whether an error belongs above the form that caused it. Other errors need a login or a line in the log.
func isForVisitor(err error) bool {
	status := statusOf(err)
	return status != http.StatusUnauthorized && status != http.StatusInternalServerError
}

// message returns an error as twoLines.
func message(err error) string { return twoLines(partsOf(err)) }

// partsOf returns the text of an error, without the name of the node, and its remedy.
func partsOf(err error) api.Advisory {
	text := err.Error()
	if e, ok := errors.AsType[*api.Error](err); ok {
		text = cmp.Or(e.Text, e.Message)
	}
	return api.Advisory{Text: text, Remedy: errmsg.RemedyOf(err)}
}

// badInput returns the error about a wrong value in a form.
func badInput(format string, args ...any) error { return badInputWith("", format, args...) }

// badInputWith is badInput with a sentence that says what to do.
func badInputWith(do, format string, args ...any) error {
	e := &api.Error{Status: http.StatusBadRequest}
	e.Reword(fmt.Sprintf(format, args...), remedy.Say("%s", do))
	return e
}

// showUnknown responds with 404 even before the login. A debugger would follow a redirect, and cache the login page as its file.
func (u *UI) showUnknown(w http.ResponseWriter, r *http.Request) {
	who, _ := u.api.Identity(r.Context()) // only for the navigation
	u.show(w, request{r, who}, u.unknown)
}

func (u *UI) unknown(r request) (*Page, error) {
	return nil, &api.Error{Status: http.StatusNotFound, Message: "There is no page at " + r.URL.Path + "."}
}
