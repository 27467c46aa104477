package api

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"symkeep/internal/errmsg"
)

// This file tells what proxies have to do with a failure: those before a node, and those that
// the environment names.

// Proxied reports whether a request has a header that proxies add. Any client can send these headers, so the result must grant nothing.
func Proxied(hasHeader func(name string) bool) bool {
	return slices.ContainsFunc([]string{"X-Forwarded-For", "X-Forwarded-Proto", "X-Forwarded-Host", "X-Real-Ip", "Forwarded", "Via"}, hasHeader)
}

// advice says what to do about the status of an answer that no node gave.
func (c *caller) advice(status int) string {
	switch status {
	case http.StatusUnauthorized:
		return ": a reverse proxy requires authentication; add the username and password to --server, as in https://user:password@symbols"
	case http.StatusForbidden:
		return ": a reverse proxy denied access"
	case http.StatusProxyAuthRequired:
		return ": add the username and password to HTTP_PROXY"
	case http.StatusRequestEntityTooLarge:
		return ": a reverse proxy limits the upload size; remove the limit (client_max_body_size 0 in nginx)"
	}
	if c.reachedNode.Load() {
		return ": this response came from a proxy, not from the node"
	}
	return ": this is not a symkeep server, or the response came from a proxy; check the --server address"
}

// through names the proxy of the environment that a request takes, if there is one: nobody
// looks for it in a build job that cannot reach a server of the same network.
func (c *caller) through(req *http.Request) string {
	if !c.typed {
		return ""
	}
	proxy, err := http.ProxyFromEnvironment(req)
	if proxy == nil || err != nil {
		return ""
	}
	return fmt.Sprintf(" (through the proxy %s; set NO_PROXY=%s to connect directly)", proxy.Host, req.URL.Hostname())
}

// checkTunnel is the OnProxyConnectResponse of clients. A proxy that refuses to connect to a server
// will go on to; all else may pass.
func checkTunnel(_ context.Context, _ *url.URL, _ *http.Request, resp *http.Response) error {
	if codeOf(resp.StatusCode) == CodeRefused {
		return errmsg.Errorf(ErrRefused, "the proxy rejected the connection with %s", resp.Status)
	}
	return nil
}
