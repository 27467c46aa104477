package apiv1

import (
	"context"
	"net/http"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/symhttp"
	"symkeep/symhttp/gate"
)

// A TokenRegistry manages tokens, the rules for CI jobs, and the settings that say which requests need a token.
type TokenRegistry interface {
	ShowAccess(ctx context.Context) (api.ClusterAccess, error)
	// SetAccess returns a catalog.ErrConflict instead of closing the API while no operator has a token.
	SetAccess(ctx context.Context, r api.AccessRequest) (api.ClusterAccess, error)
	ListTokens(ctx context.Context) (api.TokensResponse, error)
	CreateToken(ctx context.Context, r api.TokenRequest) (api.TokenResponse, error)
	RevokeTokens(ctx context.Context, r api.RevokeRequest) (api.RevokeResponse, error)
	ListJobRules(ctx context.Context) (api.JobRules, error)
	AddJobRule(ctx context.Context, r api.JobRule) (api.JobRule, error)
	RemoveJobRule(ctx context.Context, r api.RemoveJobRuleRequest) (api.JobRule, error)
	// ExchangeToken answers anybody. The error wraps api.ErrRefused unless a rule accepts the job.
	ExchangeToken(ctx context.Context, r api.ExchangeRequest) (api.ExchangeResponse, error)
}

// Tokens returns the routes that decide who may send requests.
func Tokens(node TokenRegistry) symhttp.Group {
	return group(
		symhttp.Get("/api/v1/cluster/access", reader, symhttp.Show(node.ShowAccess), "show which requests need a token"),
		symhttp.Post("/api/v1/cluster/access", operator, symhttp.AuditBody, symhttp.Strict(symhttp.Change(node.SetAccess)), "change which requests need a token"),
		symhttp.Get("/api/v1/tokens", operator, symhttp.Show(node.ListTokens), "list tokens without their secrets"),
		symhttp.Post("/api/v1/tokens", operator, symhttp.AuditBody, symhttp.Strict(symhttp.Change(node.CreateToken)), "create a token"),
		symhttp.Post("/api/v1/tokens/revoke", operator, symhttp.AuditBody, symhttp.Change(node.RevokeTokens), "revoke tokens"),
		symhttp.Get("/api/v1/cluster/trust", operator, symhttp.Show(node.ListJobRules), "list the trust rules for CI jobs and single sign-on"),
		symhttp.Post("/api/v1/cluster/trust", operator, symhttp.AuditBody, symhttp.Strict(symhttp.Change(node.AddJobRule)), "add a trust rule for CI jobs or single sign-on"),
		symhttp.Post("/api/v1/cluster/trust/remove", operator, symhttp.AuditBody, symhttp.Change(node.RemoveJobRule), "remove a trust rule for CI jobs or single sign-on"),
		symhttp.Post("/api/v1/token/exchange", gate.Anybody, symhttp.AuditRequest, exchangeToken(node), "exchange a CI job's OIDC token for a symkeep token"),
	)
}

var errPlainExchange = errmsg.New(api.ErrRefused, remedy.Say("use https://, and pass the address of any proxy that terminates TLS to --trust-proxy on the nodes"),
	"the ID token was sent over plain HTTP, where others can read it")

// exchangeToken handles the login of a CI job. If too many logins from an address were refused, it delays the answer.
func exchangeToken(node TokenRegistry) symhttp.Handler {
	h := symhttp.Change(node.ExchangeToken)
	exchange := h.Handle
	h.Handle = func(rq *symhttp.Request) error {
		g := rq.Server.Gate()
		from, private := rq.Client()
		if !private || g == nil { // the server for the owner of the data directory has no gate
			return errPlainExchange
		}
		if err := exchange(rq); err != nil {
			rq.Server.Fail(rq.RequestCtx, err)
		}
		if rq.Response.StatusCode() == http.StatusForbidden {
			g.LoginFailed(from)
		}
		return nil
	}
	return h
}
