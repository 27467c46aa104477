package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// This file tells what proxies have to do with a failure: those before a node, and those that
// the environment names.

// Proxied reports whether a request has a header that proxies add. Any client can send these headers, so the result must grant nothing.
func Proxied(hasHeader func(name string) bool) bool {
	return slices.ContainsFunc([]string{"X-Forwarded-For", "X-Forwarded-Proto", "X-Forwarded-Host", "X-Real-Ip", "Forwarded", "Via"}, hasHeader)
}

// explainStatus says why a response that no node gave has its status, and what to do about it.
func (c *caller) explainStatus(status int) (why string, r remedy.Remedy) {
	switch status {
	case http.StatusUnauthorized:
		return "a reverse proxy requires authentication", remedy.Say("add the username and password to --server, as in https://user:password@symbols")
	case http.StatusForbidden:
		return "a reverse proxy denied access", r
	case http.StatusProxyAuthRequired:
		return "the proxy requires authentication", remedy.Say("add the username and password to HTTP_PROXY")
	case http.StatusRequestEntityTooLarge:
		return "a reverse proxy limits the upload size", remedy.Say("remove the limit (client_max_body_size 0 in nginx)")
	}
	if c.reachedNode.Load() {
		return "this response came from a proxy, not from the node", r
	}
	return "this is not a symkeep server, or the response came from a proxy", remedy.Say(adviceServer)
}

// through names the proxy of the environment that a request takes, if there is one, and says how to bypass it: nobody
// looks for it in a build job that cannot reach a server of the same network.
func (c *caller) through(req *http.Request) (text string, bypass remedy.Remedy) {
	if !c.typed {
		return "", bypass
	}
	proxy, err := http.ProxyFromEnvironment(req)
	if proxy == nil || err != nil {
		return "", bypass
	}
	return fmt.Sprintf(" (through the proxy %s)", proxy.Host), remedy.Say("set NO_PROXY=%s to connect directly", req.URL.Hostname())
}

// either offers to bypass a proxy in addition to another remedy. Both may be zero.
func either(r, bypass remedy.Remedy) remedy.Remedy {
	if r.IsZero() || bypass.IsZero() {
		return cmp.Or(r, bypass)
	}
	return remedy.Say("%s, or %s", r, bypass)
}

// checkTunnel is the OnProxyConnectResponse of clients. A proxy that refuses to connect to a server
// will go on to; all else may pass.
func checkTunnel(_ context.Context, _ *url.URL, _ *http.Request, resp *http.Response) error {
	if codeOf(resp.StatusCode) == CodeRefused {
		return errmsg.Errorf(ErrRefused, "the proxy rejected the connection with %s", resp.Status)
	}
	return nil
}
