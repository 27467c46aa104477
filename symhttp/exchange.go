package symhttp

import (
	"net/http"
	"time"

	"github.com/valyala/fasthttp"
)

// exchangeToken handles the login of a CI job. If too many logins from an address were refused, it delays the
// answer.
func (a *agents) exchangeToken() handler {
	h := change(a.Server, a.node.ExchangeToken)
	exchange := h.handle
	h.handle = func(rc *fasthttp.RequestCtx, args []string) {
		from, private := a.cfg.Proxies.client(rc)
		if !private { // private is also false on the socket of NewLocal, which has no gate
			a.fail(rc, forbidden("the token of the CI job was sent over plain HTTP, where others can read it: use https://; if a proxy ends TLS, name the proxy with --trust-proxy on the nodes"))
			return
		}
		exchange(rc, args)
		if rc.Response.StatusCode() == http.StatusForbidden && a.gate.failures.add(from, time.Now()) {
			time.Sleep(failurePause)
		}
	}
	return h
}
