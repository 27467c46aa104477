package symhttp

import (
	"context"
	"net/http"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/audit"
	"symkeep/internal/catalog"
)

// maxAsked bounds the members that one check asks about.
const maxAsked = 1024

// operatorRoutes are those of /api/v1/cluster beside the membership.
func (a *agents) operatorRoutes() []route {
	s := a.Server
	return []route{
		{"POST", "/api/v1/cluster/maintenance", operator, a.onMember(a.node.MaintainMember), "announce that a member will be away"},
		{"POST", "/api/v1/cluster/transfer-leader", operator, change(s, withoutResult(a.node.TransferLeader)), "transfer leadership to another voter"},
		{"GET", "/api/v1/cluster/check", reader, show(s, a.node.CheckCluster), "check the cluster for problems"},
		{"POST", "/api/v1/cluster/alarms/clear", operator, change(s, withoutResult(a.node.ClearAlarms)), "clear alarms"},
		{"GET", "/api/v1/cluster/audit", operator, query(s, a.auditLog, auditParam), "list the latest changes and refused requests"},
		{"GET", "/api/v1/cluster/layout", reader, show(s, a.showLayout), "show the layout, which assigns copies to members"},
		{"POST", "/api/v1/cluster/layout/plan", reader, change(s, a.node.PlanLayout), "compute which copies a change of the layout would move"},
		{"POST", "/api/v1/cluster/layout/apply", operator, change(s, a.node.ApplyLayout), "change the layout"},
		{"GET", "/api/v1/cluster/repl", reader, show(s, a.node.ReplStatus), "show the progress of repair and scrub on each node"},
		{"POST", "/api/v1/cluster/repl", operator, change(s, a.node.SetRepl), "change the settings of repair and scrub, or start a scrub"},
		{"GET", "/api/v1/cluster/policy", reader, show(s, a.node.ShowPolicy), "show the validation policy of the cluster"},
		{"POST", "/api/v1/cluster/policy", operator, change(s, a.node.SetPolicy), "change the validation policy of the cluster"},
		{"GET", "/api/v1/cluster/retention", reader, show(s, a.node.ShowRetention), "show how long packages are kept"},
		{"POST", "/api/v1/cluster/retention", operator, change(s, a.node.SetRetention), "change how long packages are kept"},
		{"POST", "/api/v1/cluster/retention/preview", reader, a.oneByOne(change(s, a.node.PreviewRetention)), "show which packages retention rules would delete"},
		{"GET", "/api/v1/cluster/mail", reader, show(s, a.node.ShowMail), "show who gets mail"},
		{"POST", "/api/v1/cluster/mail", operator, change(s, a.node.SetMail), "change who gets mail"},
		{"GET", "/api/v1/cluster/notify", operator, show(s, a.node.ShowNotifyRules), "list rules for notifications"},
		{"POST", "/api/v1/cluster/notify", operator, change(s, a.node.SetNotifyRule), "add or replace a rule for notifications"},
		{"POST", "/api/v1/cluster/notify/remove", operator, change(s, a.node.RemoveNotifyRule), "remove a rule for notifications"},
		{"GET", "/api/v1/cluster/notify/queue", reader, show(s, a.node.NotifyQueue), "list notifications that wait or failed for good"},
		{"POST", "/api/v1/cluster/notify/retry", operator, change(s, a.node.RetryNotices), "retry notifications now"},
		{"POST", "/api/v1/cluster/notify/test", operator, change(s, a.node.TestNotify), "send a test notification from this node"},
		{"GET", "/api/v1/cluster/access", reader, show(s, a.node.ShowAccess), "show which requests need a token"},
		{"POST", "/api/v1/cluster/access", operator, change(s, a.node.SetAccess), "change which requests need a token"},
		{"GET", "/api/v1/tokens", operator, show(s, a.node.ListTokens), "list tokens without their secrets"},
		{"POST", "/api/v1/tokens", operator, change(s, a.node.CreateToken), "create a token"},
		{"POST", "/api/v1/tokens/revoke", operator, change(s, a.node.RevokeTokens), "revoke tokens"},
		{"GET", "/api/v1/cluster/trust", operator, show(s, a.node.ListJobRules), "list rules for CI jobs"},
		{"POST", "/api/v1/cluster/trust", operator, change(s, a.node.AddJobRule), "add a rule for CI jobs"},
		{"POST", "/api/v1/cluster/trust/remove", operator, change(s, a.node.RemoveJobRule), "remove a rule for CI jobs"},
		{"POST", "/api/v1/token/exchange", anybody, a.exchangeToken(), "exchange the OIDC token of a CI job for a token of the cluster"},
		{"GET", "/api/v1/cluster/feature", reader, show(s, a.node.FeatureStatus), "show the feature level in use"},
		{"POST", "/api/v1/cluster/feature", operator, change(s, a.node.RaiseFeature), "raise the feature level"},
		{"POST", "/api/v1/cluster/keys", operator, change(s, a.node.ChangeKeys), "run the next step of a change of the cluster key"},
	}
}

var auditParam = queryParam[int]("limit", "1 to 1000 entries, 100 by default")

func (a *agents) auditLog(ctx context.Context, rc *fasthttp.RequestCtx) (api.AuditPage, error) {
	limit, err := number(rc, "limit", 100, 1, api.MaxAudit)
	if err != nil {
		return api.AuditPage{}, err
	}
	return a.node.AuditLog(ctx, limit)
}

func (h *peers) auditLog(_ context.Context, rc *fasthttp.RequestCtx) ([]audit.Entry, error) {
	limit, err := number(rc, "limit", 100, 1, api.MaxAudit)
	if err != nil {
		return nil, err
	}
	return h.node.OwnAuditLog(limit)
}

func (a *agents) showLayout(ctx context.Context) (api.LayoutPlan, error) {
	return a.node.PlanLayout(ctx, api.LayoutRequest{})
}

func (h *peers) checkNode(rc *fasthttp.RequestCtx, _ []string) {
	texts := rc.QueryArgs().PeekMulti("ask")
	if len(texts) > maxAsked {
		h.fail(rc, refuse(http.StatusBadRequest, "%d members to check, but at most %d are accepted", len(texts), maxAsked))
		return
	}
	ask := make([]catalog.NodeID, len(texts))
	for i, t := range texts {
		ask[i] = catalog.NodeID(t)
	}
	ctx, cancel := h.call(rc)
	defer cancel()
	v, err := h.node.CheckNode(ctx, ask)
	h.result(rc, v, err)
}

func (h *peers) scrubNow(ctx context.Context) (done, error) { return done{}, h.node.ScrubNow(ctx) }

func (h *peers) handOver(rc *fasthttp.RequestCtx, _ []string) {
	to := string(rc.QueryArgs().Peek("to"))
	if to != "" && len(to) != 36 {
		h.fail(rc, refuse(http.StatusBadRequest, "node %q: wanted the 36 characters of a node id, or none", clip(to)))
		return
	}
	ctx, cancel := h.call(rc)
	defer cancel()
	h.result(rc, done{}, h.node.HandOver(ctx, catalog.NodeID(to)))
}

func (h *peers) raiseLevel(ctx context.Context, r api.FeatureRequest) error {
	return h.node.RaiseLevel(ctx, r.Level)
}
