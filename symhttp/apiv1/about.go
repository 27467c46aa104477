package apiv1

import (
	"context"
	"encoding/json"
	"strings"
	"sync"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/validate"
	"symkeep/symhttp"
	"symkeep/symhttp/gate"
	"symkeep/symhttp/openapi"
)

// About returns the routes that describe the API of a server, the findings and the caller.
func About(s *symhttp.Server) symhttp.Group {
	document := sync.OnceValues(func() (json.RawMessage, error) { return describe(s) })
	return group(
		symhttp.Get("/api/v1/openapi.json", reader, symhttp.Show(func(context.Context) (json.RawMessage, error) { return document() }), "return this OpenAPI document").Filtered(),
		symhttp.Get("/api/v1/findings", reader, symhttp.Show(listFindings), "list all finding codes").Filtered(),
		symhttp.Get("/api/v1/whoami", reader, symhttp.Query(whoami, loginParam), "show the role and label of the caller's token").Filtered().ForDebuggers(),
	)
}

// describe returns the OpenAPI document for the routes of /api/v1 that a server has.
func describe(s *symhttp.Server) (json.RawMessage, error) {
	var routes []openapi.Route
	for _, r := range s.Routes() {
		if strings.HasPrefix(r.Path, prefix) {
			routes = append(routes, openapi.Route{Method: r.Method, Path: r.Path, Role: r.Role, Open: r.Role == gate.Anybody, Summary: r.Summary, Call: r.Call})
		}
	}
	return openapi.Describe(s.Config().Version, routes)
}

// listFindings returns the codes of findings that this version of the program has.
func listFindings(context.Context) (api.FindingsResponse, error) {
	return api.FindingsResponse{Findings: validate.Checks()}, nil
}

var loginParam = openapi.InQuery[bool]("login", "true records a login with the token in the audit log")

// whoami returns the role and the label of the caller. A caller without a token may do everything, because
// otherwise the request would have been refused.
func whoami(ctx context.Context, rq *symhttp.Request) (api.Identity, error) {
	t := access.CallerOf(ctx).Token
	if t.Hash.IsZero() {
		return api.Identity{Role: operator}, nil
	}
	if rq.Query("login") == "true" {
		rq.AuditLogin()
	}
	return api.Identity{
		Role: t.Role, Label: t.Label, Products: t.Products, NoSources: access.ScopeOf(ctx).NoSources, PusherOf: t.PusherOf, Expires: t.Expires,
		AlsoReads: t.AlsoReads, SingleSignOn: t.IsSession(), Debugger: t.Debugger,
	}, nil
}
