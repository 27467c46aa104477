package api

import "context"

// ClusterMail is GET /api/v1/cluster/mail, and answers a MailRequest: who is told of
// verdicts and alarms, and in whose name.
type ClusterMail struct {
	From string   `json:"from"`          // the sender's address
	To   []string `json:"to"`            // the default recipients
	URL  string   `json:"url,omitempty"` // of the cluster, as mails print it

	HasAlarmRule bool `json:"has_alarm_rule,omitempty"` // a notification rule sends alarms

	// SetupProblems says, by node name, what a node lacks to send notifications, such as a mail relay.
	SetupProblems map[string]string `json:"setup_problems,omitempty"`
}

// MailRequest is POST /api/v1/cluster/mail: it replaces what is set here. A list that is
// empty but not nil ends all mail.
type MailRequest struct {
	From *string   `json:"from,omitempty"` // the sender's address
	To   *[]string `json:"to,omitempty"`   // the default recipients
	URL  *string   `json:"url,omitempty"`  // an empty one removes the address
}

// Mail returns who is told.
func (c *Client) Mail(ctx context.Context) (ClusterMail, error) {
	return get[ClusterMail](ctx, c, "/api/v1/cluster/mail")
}

// SetMail changes who is told, of what waits to be sent too. An error that wraps
// catalog.ErrInvalid names what is no address.
func (c *Client) SetMail(ctx context.Context, r MailRequest) (ClusterMail, error) {
	return post[ClusterMail](ctx, c, "/api/v1/cluster/mail", r)
}
