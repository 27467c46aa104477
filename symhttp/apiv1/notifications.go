package apiv1

import (
	"context"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

// A Notifier shows and changes who gets mail and other notifications, and which of them wait to be sent.
type Notifier interface {
	ShowMail(ctx context.Context) (api.ClusterMail, error)
	// SetMail returns a catalog.ErrInvalid for a text that is no mail address.
	SetMail(ctx context.Context, r api.MailRequest) (api.ClusterMail, error)
	ShowNotifyRules(ctx context.Context) (api.NotifyRules, error)
	SetNotifyRule(ctx context.Context, r catalog.NotifyRule) (api.NotifyRules, error)
	RemoveNotifyRule(ctx context.Context, r api.RemoveNotifyRuleRequest) (api.NotifyRules, error)
	NotifyQueue(ctx context.Context, limit int) (api.NotifyQueue, error)
	RetryNotices(ctx context.Context, r api.NotifyRetryRequest) (api.NotifyRetryResponse, error)
	// TestNotify sends from this node, whether it leads or not.
	TestNotify(ctx context.Context, r api.NotifyTestRequest) (api.NotifyTestResponse, error)
}

// Notifications returns the routes for mail and other notifications.
func Notifications(node Notifier) symhttp.Group {
	return group(
		symhttp.Get("/api/v1/cluster/mail", reader, symhttp.Show(node.ShowMail), "show the email settings"),
		symhttp.Post("/api/v1/cluster/mail", operator, symhttp.AuditBody, symhttp.Change(node.SetMail), "change the email settings"),
		symhttp.Get("/api/v1/cluster/notify", operator, symhttp.Show(node.ShowNotifyRules), "list notification rules"),
		symhttp.Post("/api/v1/cluster/notify", operator, symhttp.AuditRequest, symhttp.Change(node.SetNotifyRule), "add or replace a notification rule"),
		symhttp.Post("/api/v1/cluster/notify/remove", operator, symhttp.AuditBody, symhttp.Change(node.RemoveNotifyRule), "remove a notification rule"),
		symhttp.Get("/api/v1/cluster/notify/queue", reader, notifyQueue(node), "list notifications that are queued or have permanently failed"),
		symhttp.Post("/api/v1/cluster/notify/retry", operator, symhttp.AuditBody, symhttp.Change(node.RetryNotices), "retry notifications now"),
		symhttp.Post("/api/v1/cluster/notify/test", operator, symhttp.AuditBody, symhttp.Change(node.TestNotify), "send a test notification from this node"),
	)
}

func notifyQueue(node Notifier) symhttp.Handler {
	return symhttp.Query(func(ctx context.Context, rq *symhttp.Request) (api.NotifyQueue, error) {
		limit, err := rq.Number("limit", api.DefaultQueued, 1, api.MaxQueued)
		if err != nil {
			return api.NotifyQueue{}, err
		}
		return node.NotifyQueue(ctx, limit)
	}, openapi.InQuery[int]("limit", "maximum number of waiting and of failed notifications, 100 by default"))
}
