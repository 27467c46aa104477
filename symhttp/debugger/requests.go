package debugger

import (
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/symhttp"
	"symkeep/symhttp/gate"
)

// maxRecordedPath bounds the path of a recorded request, in bytes.
const maxRecordedPath = 4096

// record stores an answered request while somebody watches the requests of debuggers.
func (d *Handler) record(rc *fasthttp.RequestCtx) {
	if !d.cfg.Requests.Watching() {
		return
	}
	path := symhttp.RawPath(rc)
	if symhttp.IsPage(path) || symhttp.FromBrowser(rc) {
		return
	}
	q := api.DebuggerRequest{
		Time: time.Now().UTC(), Node: d.server.Config().Node, Client: symhttp.Clip(string(rc.UserAgent())),
		Method: symhttp.MethodLabel(rc), Path: path[:min(len(path), maxRecordedPath)], Withheld: string(rc.Response.Header.Peek(api.HeaderWithheld)),
	}
	if rc.UserValue(outOfScopeKey{}) != nil {
		q.Withheld = api.WithheldScope
	}
	if err := gate.DebuggerTokenError(rc); err != nil {
		q.TokenError = err.Error()
	}
	if !rc.Hijacked() { // otherwise the connection was reset, and there is no status
		q.Status = rc.Response.StatusCode()
	}
	from, _ := d.proxies.Client(rc)
	d.cfg.Requests.Add(from, q)
}
