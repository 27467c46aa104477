package symhttp

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/access"
	"symkeep/internal/api"
	"symkeep/internal/audit"
	"symkeep/internal/catalog"
)

const openPackageAction = "POST /api/v1/packages"

// unaudited lists routes that change something, but have no line in the audit log. They are later steps of a
// push, whose first request has a line.
var unaudited = []string{
	"POST /api/v1/packages/*/files", "PUT /api/v1/packages/*/blobs/*", "PUT " + archiveRoute,
	"POST /api/v1/packages/*/commit", "POST /api/v1/packages/*/lease", "POST /api/v1/blobs",
}

// loggedBodies lists the routes whose request body is part of the line in the audit log. These bodies contain
// no secrets. The lines of other routes omit the body.
var loggedBodies = []string{
	"POST /api/v1/packages/*/delete", "POST /api/v1/packages/*/purge", "POST /api/v1/packages/*/pin", "POST /api/v1/cluster/retention", "POST /api/v1/tokens", "POST /api/v1/tokens/revoke",
	"POST /api/v1/cluster/join", "POST /api/v1/cluster/remove", "POST /api/v1/cluster/drain", "POST /api/v1/cluster/maintenance",
	"POST /api/v1/cluster/transfer-leader", "POST /api/v1/cluster/alarms/clear", "POST /api/v1/cluster/layout/apply",
	"POST /api/v1/cluster/repl", "POST /api/v1/cluster/policy", "POST /api/v1/cluster/mail", "POST /api/v1/cluster/access",
	"POST /api/v1/cluster/notify/remove", "POST /api/v1/cluster/notify/retry", "POST /api/v1/cluster/notify/test",
	"POST /api/v1/cluster/feature", "POST /api/v1/cluster/trust", "POST /api/v1/cluster/trust/remove",
	"POST /api/v1/missing/ignore",
}

// Limits for texts in the audit log, in bytes.
const (
	maxDetails   = 4 << 10
	maxRequestID = 128
)

// audit writes a line about an answered request, if its route needs one or the request was refused.
func (s *Server) audit(rc *fasthttp.RequestCtx, r *tableRoute, args []string) {
	status := rc.Response.StatusCode()
	e := audit.Entry{Time: time.Now().UTC(), Action: r.method + " " + r.path, Status: status, Outcome: audit.Done}
	switch {
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		e.Outcome = audit.Refused
	case !r.audited():
		return
	case status >= http.StatusInternalServerError:
		e.Outcome = audit.Failed
	case status >= http.StatusBadRequest: // nothing was changed
		return
	}
	e.Origin = access.CallerOf(withCaller(s.base, rc)).Origin
	e.Request = requestID(rc)
	e.Details = details(rc, e.Action)
	if len(args) > 0 {
		if id, err := catalog.ParsePackageID(args[0]); err == nil {
			e.Object = string(id)
		}
	}
	describeAnswer(rc, &e)
	s.cfg.Audit.Write(e)
}

// audited reports whether a successful request of the route has a line in the audit log.
func (r *tableRoute) audited() bool {
	if r.method == "GET" {
		return r.path == backupRoute
	}
	return r.role != reader && r.role != member && !slices.Contains(unaudited, r.method+" "+r.path)
}

// describeAnswer adds the error in the answer, or the id of a new object. It reads no other field, because an
// answer may contain a new secret.
func describeAnswer(rc *fasthttp.RequestCtx, e *audit.Entry) {
	if rc.Response.IsBodyStream() {
		return
	}
	var answer struct {
		api.ErrorBody
		Package string `json:"package"`
		ID      string `json:"id"`
	}
	if json.Unmarshal(rc.Response.Body(), &answer) != nil {
		return
	}
	if answer.Error != nil {
		e.Error = answer.Error.Message
	}
	if e.Object == "" {
		e.Object = answer.Package + answer.ID
	}
}

type bodyKey struct{}

// details returns the request body for the audit log, or nil if the log must not contain it.
func details(rc *fasthttp.RequestCtx, action string) json.RawMessage {
	body, _ := rc.UserValue(bodyKey{}).([]byte)
	if action == openPackageAction && body != nil {
		var r struct {
			Product string `json:"product"`
			Version string `json:"version"`
		}
		if json.Unmarshal(body, &r) != nil {
			return nil
		}
		body, _ = json.Marshal(r)
	} else if !slices.Contains(loggedBodies, action) {
		return nil
	}
	secret := func(k access.Kind) bool { return bytes.Contains(body, []byte(k)) } // a person may have typed it into the wrong field
	if len(body) > maxDetails || secret(access.API) || secret(access.Debugger) {
		return nil
	}
	return body
}

// requestID returns the id that the client or a proxy assigned to the request.
func requestID(rc *fasthttp.RequestCtx) string {
	id := rc.Request.Header.Peek("X-Request-Id")
	return string(bytes.ToValidUTF8(id[:min(len(id), maxRequestID)], nil))
}
