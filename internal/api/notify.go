package api

import (
	"context"
	"strconv"
	"time"

	"symkeep/internal/catalog"
)

// NotifyRules answers GET /api/v1/cluster/notify. It has the rules for notifications about packages.
type NotifyRules struct {
	Rules []catalog.NotifyRule `json:"rules"`
	// Default has the recipients of mails about packages to which no rule with mail applies. They get a mail if a package is
	// failed or stuck, and about the first good package after that.
	Default []string `json:"default"`

	Warnings []string `json:"warnings,omitempty"` // about the rule that was just saved
}

// NotifyRules returns the rules for notifications.
func (c *Client) NotifyRules(ctx context.Context) (NotifyRules, error) {
	return get[NotifyRules](ctx, c, "/api/v1/cluster/notify")
}

// SetNotifyRule adds a rule, or replaces the rule with the same name. The server replaces empty fields by
// defaults. The result has all rules.
func (c *Client) SetNotifyRule(ctx context.Context, r catalog.NotifyRule) (NotifyRules, error) {
	return post[NotifyRules](ctx, c, "/api/v1/cluster/notify", r)
}

// RemoveNotifyRuleRequest is the body of POST /api/v1/cluster/notify/remove.
type RemoveNotifyRuleRequest struct {
	Name string `json:"name"` // of the rule
}

// RemoveNotifyRule removes a rule, and returns the remaining rules.
func (c *Client) RemoveNotifyRule(ctx context.Context, r RemoveNotifyRuleRequest) (NotifyRules, error) {
	return post[NotifyRules](ctx, c, "/api/v1/cluster/notify/remove", r)
}

// NotifyQueue answers GET /api/v1/cluster/notify/queue.
type NotifyQueue struct {
	Notices []QueuedNotice `json:"notices"`        // pending notices, oldest first, then dropped ones, newest first; at most limit of each
	More    bool           `json:"more,omitempty"` // some notices are omitted; a higher limit lists them
	Total   int            `json:"total"`          // including the omitted ones
}

// Limits of the notices of each state in a NotifyQueue.
const (
	DefaultQueued = 100
	MaxQueued     = 1_000_000
)

// A QueuedNotice is a notification that at least one recipient did not get.
type QueuedNotice struct {
	ID       uint64              `json:"id"`    // for a NotifyRetryRequest
	State    catalog.NoticeState `json:"state"` // pending or dropped
	About    string              `json:"about"` // such as "app 1.2" or "alarm disk-full"
	Package  catalog.PackageID   `json:"package,omitempty"`
	At       time.Time           `json:"at"`                 // time of the verdict or alarm
	Attempts int                 `json:"attempts"`           // number of attempts so far
	Error    string              `json:"error,omitempty"`    // of the last attempt
	Told     []string            `json:"told,omitempty"`     // recipients that got it
	GivenUp  []string            `json:"given_up,omitempty"` // recipients that get it only after a retry
}

// NotifyQueue returns the notifications that at least one recipient did not get, at most limit of each state.
func (c *Client) NotifyQueue(ctx context.Context, limit int) (NotifyQueue, error) {
	return get[NotifyQueue](ctx, c, "/api/v1/cluster/notify/queue?limit="+strconv.Itoa(limit))
}

// NotifyRetryRequest is the body of POST /api/v1/cluster/notify/retry.
type NotifyRetryRequest struct {
	IDs []uint64 `json:"ids,omitempty"` // ids in a NotifyQueue; empty means all, including those that it omits
}

// NotifyRetryResponse has the number of notifications that are sent now.
type NotifyRetryResponse struct {
	Retried int `json:"retried"` // number of notifications
}

// RetryNotices makes the cluster send notifications now.
func (c *Client) RetryNotices(ctx context.Context, r NotifyRetryRequest) (NotifyRetryResponse, error) {
	return post[NotifyRetryResponse](ctx, c, "/api/v1/cluster/notify/retry", r)
}

// NotifyTestRequest is the body of POST /api/v1/cluster/notify/test. The node that gets the request sends
// test messages.
type NotifyTestRequest struct {
	Rule    string            `json:"rule,omitempty"`    // empty means every rule, and the addresses of ClusterMail
	Package catalog.PackageID `json:"package,omitempty"` // package in the test messages; a commit status needs one
}

// NotifyTestResponse has the result of each test message.
type NotifyTestResponse struct {
	Node    string             `json:"node"`
	Results []NotifyTestResult `json:"results"`

	Warnings []string `json:"warnings,omitempty"` // about rules that match no product
}

// A NotifyTestResult is the result for one address or rule.
type NotifyTestResult struct {
	Target string `json:"target"`          // the address or rule that was tested
	Error  string `json:"error,omitempty"` // empty if the message was accepted

	Parts Advisory `json:"error_parts,omitzero"` // of Error
}

// TestNotify makes a node send test messages.
func (c *Client) TestNotify(ctx context.Context, r NotifyTestRequest) (NotifyTestResponse, error) {
	return post[NotifyTestResponse](ctx, c, "/api/v1/cluster/notify/test", r)
}
