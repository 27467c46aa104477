package debugger

import (
	"errors"
	"net/http"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/render/remedy"
	"symkeep/symhttp"
	"symkeep/symhttp/gate"
	"symkeep/symhttp/profiler"
)

// TakesBody implements symhttp.Debuggers.
func (d *Handler) TakesBody(path string) bool {
	return isSourceQuery(path) || d.cfg.Profiler != nil && profiler.HasPath(path)
}

// answerProfiler answers a request for symbolication, or a source query. It needs the same token as a debugger. Unlike debuggers, the clients get errors
// with a status and a text, because they do not remember them.
func (d *Handler) answerProfiler(rc *fasthttp.RequestCtx, path, secret string) {
	if rc.IsOptions() {
		d.cfg.Origins.preflight(rc, http.MethodPost)
		return
	}
	err := d.gate.AuthorizeDebugger(rc, secret)
	d.server.AuditDebugger(rc)
	switch {
	case errors.Is(err, api.ErrRefused):
		err = gate.ErrDebuggerToken
	case err != nil:
	case !rc.IsPost():
		rc.Response.Header.Set("Allow", http.MethodPost)
		err = symhttp.RefuseWith(http.StatusMethodNotAllowed, remedy.Say("use POST"),
			"method %s is not allowed for %s", symhttp.MethodLabel(rc), symhttp.Clip(path))
	case isSourceQuery(path):
		err = d.answerSourceQuery(&symhttp.Request{RequestCtx: rc, Server: d.server})
	default:
		err = d.cfg.Profiler.Answer(&symhttp.Request{RequestCtx: rc, Server: d.server}, path)
	}
	if err != nil {
		symhttp.Drain(rc)
		d.server.Fail(rc, err)
	}
	d.cfg.Origins.allow(rc)
}
