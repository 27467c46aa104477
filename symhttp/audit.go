package symhttp

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/symhttp/gate"
)

// An Audit says which requests of a route have a line in the audit log. A request that was refused with 401 or 403 always has one,
// unless a page or `symkeep login` sent it before the login. A request with another status from 400 to 499 has changed nothing
// and has none, unless its handler has called AuditPackage.
type Audit string

// Audit settings.
const (
	AuditRefusal Audit = "refusal" // only refused requests: the route changes nothing, or is a later step of a push
	AuditOpened  Audit = "opened"  // also requests whose handler calls AuditPackage: the route serves several steps of a push
	AuditChange  Audit = "change"  // also requests that fail, or whose handler calls audit.Describe: the route often changes nothing
	AuditRequest Audit = "request" // all requests, without the body, which may contain a secret
	AuditBody    Audit = "body"    // all requests with their JSON body, which must contain no secret
)

// Limits for texts in the audit log, in bytes.
const (
	maxDetails   = 4 << 10
	maxRequestID = 128
)

// audit writes a line about an answered request, if its route needs one or the request was refused.
func (s *Server) audit(rc *fasthttp.RequestCtx, r *Route, args []string) {
	status := rc.Response.StatusCode()
	e := audit.Entry{Time: time.Now().UTC(), Action: r.Method + " " + r.Path, Status: status, Outcome: audit.Done}
	made, _ := rc.UserValue(packageKey{}).(*auditedPackage)
	change := ""
	if described, ok := rc.UserValue(changeKey{}).(*string); ok {
		change = *described
	}
	switch {
	case status == http.StatusUnauthorized && gate.BeforeLogin(rc): // the person is only asked for a token
		return
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		e.Outcome = audit.Refused
	case rc.UserValue(loggedInKey{}) != nil: // logged whatever the route's setting is
	case r.Audit == AuditRefusal, r.Audit == AuditOpened && made == nil:
		return
	case status >= http.StatusInternalServerError:
		e.Outcome = audit.Failed
	case r.Audit == AuditChange && change == "":
		return
	case status >= http.StatusBadRequest && made == nil: // nothing was changed
		return
	}
	e.Origin = access.CallerOf(gate.WithCaller(s.base, rc)).Origin
	e.Request = requestID(rc)
	e.Details = details(rc, r)
	if !hasSecret(change) {
		e.Change = change
	}
	if login, ok := rc.UserValue(loginKey{}).(*audit.Login); ok && login.Issuer != "" {
		e.Login = login
	}
	if revocations, ok := rc.UserValue(revocationsKey{}).(*audit.Revocations); ok {
		e.Revocations = *revocations
	}
	if len(args) > 0 {
		if id, err := catalog.ParsePackageID(args[0]); err == nil {
			e.Object = string(id)
		}
	}
	if made != nil {
		e.Object, e.Details = string(made.id), made.details()
	}
	if failure, ok := rc.UserValue(failureKey{}).(*api.Error); ok {
		e.Error = access.Redact(failure.Text)
	}
	if reason, ok := rc.UserValue(failedTestKey{}).(*string); ok && *reason != "" {
		e.Outcome, e.Error = audit.Failed, access.Redact(*reason)
	}
	describeAnswer(rc, &e)
	s.cfg.Audit.Write(e)
}

// AuditDebugger writes a line about a debugger's request if its token was not accepted. Other downloads are not logged. The line has
// the status of the login, even if the request was then served without a token.
func (s *Server) AuditDebugger(rc *fasthttp.RequestCtx) {
	if origin, report := s.Gate().ReportDebugger(rc); report {
		s.cfg.Audit.Write(audit.Entry{
			Time: time.Now().UTC(), Action: audit.ActionDownload, Outcome: audit.Refused, Status: http.StatusUnauthorized,
			Error: gate.DebuggerTokenError(rc).Error(), Request: requestID(rc), Origin: origin,
		})
	}
}

// describeAnswer adds the id of a new object. It reads no other field, because an
// answer may contain a new secret.
func describeAnswer(rc *fasthttp.RequestCtx, e *audit.Entry) {
	if rc.Response.IsBodyStream() {
		return
	}
	var answer struct {
		Package string `json:"package"`
		ID      string `json:"id"`
	}
	if json.Unmarshal(rc.Response.Body(), &answer) != nil {
		return
	}
	if e.Object == "" {
		e.Object = answer.Package + answer.ID
	}
}

type (
	bodyKey    struct{}
	changeKey  struct{}
	loginKey   struct{}
	packageKey struct{}
	failureKey struct{}

	revocationsKey struct{}
	loggedInKey    struct{}
	failedTestKey  struct{}
)

// An auditedPackage is a package that a request has made.
type auditedPackage struct {
	id      catalog.PackageID
	Product string `json:"product"`
	Version string `json:"version,omitempty"`
}

// AuditPackage records that a request has made a package, for a protocol whose answers are not those of /api/v1. The request then
// has a line in the audit log even if its status reports a failed verdict.
func (rq *Request) AuditPackage(id catalog.PackageID, product, version string) {
	rq.SetUserValue(packageKey{}, &auditedPackage{id, product, version})
}

// AuditLogin gives a request a line in the audit log, because someone has logged in with its token.
func (rq *Request) AuditLogin() {
	rq.SetUserValue(loggedInKey{}, true)
	rq.SetUserValue(changeKey{}, new("logged in")) // the route does not show it
}

func (p *auditedPackage) details() json.RawMessage {
	b, _ := json.Marshal(p) // it cannot fail for two strings
	if hasSecret(string(b)) {
		return nil
	}
	return b
}

// withChange returns a context in which the node can describe the effect of a request for the audit log.
func withChange(ctx context.Context, rq *Request) context.Context {
	change, login := new(string), new(audit.Login)
	rq.SetUserValue(changeKey{}, change)
	rq.SetUserValue(loginKey{}, login)
	revocations := new(audit.Revocations)
	rq.SetUserValue(revocationsKey{}, revocations)
	ctx = audit.WithRevocations(ctx, revocations)
	failedTest := new(string)
	rq.SetUserValue(failedTestKey{}, failedTest)
	ctx = audit.WithFailedTest(ctx, failedTest)
	return audit.WithLogin(audit.WithChange(ctx, change), login)
}

// hasSecret reports whether a text may contain the secret of a token. A person may have typed it into the wrong field.
func hasSecret(text string) bool {
	text = strings.ToLower(text) // tokens of debuggers work in any case
	return strings.Contains(text, string(access.API)) || strings.Contains(text, string(access.Debugger))
}

// details returns the request body for the audit log, or nil if the log must not contain it.
func details(rc *fasthttp.RequestCtx, r *Route) json.RawMessage {
	body, _ := rc.UserValue(bodyKey{}).([]byte)
	if r.Audit != AuditBody || body == nil {
		return nil
	}
	if r.AuditPart != nil {
		body = r.AuditPart(body)
	}
	if len(body) > maxDetails || hasSecret(string(body)) {
		return nil
	}
	return body
}

// requestID returns the id that the client or a proxy assigned to the request.
func requestID(rc *fasthttp.RequestCtx) string {
	id := rc.Request.Header.Peek("X-Request-Id")
	return string(bytes.ToValidUTF8(id[:min(len(id), maxRequestID)], nil))
}

// AuditQuery reads the parameters of a request for a page of the audit log.
func (rq *Request) AuditQuery() (q api.AuditQuery, err error) {
	if text := rq.Query("before"); text != "" {
		if q.Before, err = time.Parse(time.RFC3339Nano, text); err != nil {
			return q, Refuse(http.StatusBadRequest, "before %q: expected a time such as 2026-05-17T08:30:00Z", Clip(text))
		}
	}
	q.Limit, err = rq.Number("limit", 100, 1, api.MaxAudit)
	return q, err
}
