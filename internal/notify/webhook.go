package notify

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/sys/lazyre"
)

// Headers of a request to a webhook.
const (
	HeaderTime      = "X-Symkeep-Timestamp"     // seconds since 1970
	HeaderSignature = "X-Symkeep-Signature-256" // "sha256=" and HMAC-SHA256 of the time, a full stop and the body, in hexadecimal
)

// SecretInURL is a placeholder for the secret in the URL of a webhook. Requests to such a URL are not signed.
const SecretInURL = "{secret}"

// An Event is the body of a request to a webhook. Later versions may add fields.
type Event struct {
	ID       string            `json:"id"`   // the same if the request is repeated
	Text     string            `json:"text"` // for people. Chat programs show it, so &, < and > are escaped as in HTML
	Outcome  catalog.Outcome   `json:"outcome"`
	Verdict  catalog.Verdict   `json:"verdict,omitempty"` // empty if the package is stuck
	Time     time.Time         `json:"time"`
	Package  catalog.PackageID `json:"package"`
	Product  string            `json:"product"`
	Version  string            `json:"version"`
	Labels   map[string]string `json:"labels,omitempty"`
	Files    int               `json:"files"`
	Errors   int               `json:"errors"`
	Warnings int               `json:"warnings"`
	Infos    int               `json:"infos"`
	Findings []EventFinding    `json:"findings"`       // the first 20, errors first, and among them causes first
	URL      string            `json:"url,omitempty"`  // page of the package
	Test     bool              `json:"test,omitempty"` // sent by symkeep notify test

	Platforms []string `json:"platforms,omitempty"` // such as "Linux arm64"

	NeedsAction bool `json:"needs_action,omitempty"` // the package failed or is stuck, and belongs to a release or to the main branch

	Fixes    *EventFailure `json:"fixes,omitempty"`    // for the outcome fixed
	Since    string        `json:"since,omitempty"`    // what has happened to the package since: deleted, purged or retried
	Outdated bool          `json:"outdated,omitempty"` // the webhook has accepted a later message about the product and branch
}

// An EventFailure identifies the failed verdict that a package has fixed.
type EventFailure struct {
	ID      string            `json:"id"` // of the message about it
	Package catalog.PackageID `json:"package"`
	Version string            `json:"version"`
}

// An EventFinding is one finding in an Event.
type EventFinding struct {
	Path     string           `json:"path,omitempty"` // empty for a finding about the package
	Code     string           `json:"code"`
	Severity catalog.Severity `json:"severity"`
	Message  string           `json:"message"`
	CausedBy EventCause       `json:"caused_by,omitzero"` // only for a consequence
}

// An EventCause identifies the finding that explains another one.
type EventCause struct {
	Path string `json:"path"`
	Code string `json:"code"`
}

// Event returns the notification for a webhook.
func (s *Notification) Event() Event {
	p := s.Package
	e := Event{
		ID: s.id(), Text: s.chat(), Outcome: s.Outcome, Time: s.Notice.At.UTC(), Package: p.ID, Product: p.Product, Version: p.Version, Labels: p.Labels,
		Files: p.Files, Errors: p.Errors, Warnings: p.Warnings, Infos: p.Infos, Findings: []EventFinding{}, URL: s.link(), Test: s.Test,
		Platforms: p.Platforms, NeedsAction: s.NeedsAction, Fixes: s.fixed, Since: s.change(), Outdated: s.outdated,
	}
	switch s.Outcome {
	case catalog.OutcomeGood, catalog.OutcomeFixed:
		e.Verdict = catalog.Good
	case catalog.OutcomeFailed:
		e.Verdict = catalog.Failed
	}
	var consequences []EventFinding
	for _, c := range s.listed {
		e.Findings = append(e.Findings, EventFinding{c.Path, c.Code, c.Severity, render.Clip(c.Message, maxReason), EventCause{}})
		for _, f := range c.Consequences {
			consequences = append(consequences, EventFinding{f.Path, f.Code, f.Severity, render.Clip(f.Message, maxReason), EventCause{c.Path, c.Code}})
		}
	}
	e.Findings = append(e.Findings, consequences...)
	slices.SortStableFunc(e.Findings, func(a, b EventFinding) int { return severities[b.Severity] - severities[a.Severity] })
	e.Findings = e.Findings[:min(len(e.Findings), maxListed)]
	return e
}

var severities = map[catalog.Severity]int{catalog.Error: 2, catalog.Warning: 1}

// webhookContent is a message about a package or about alarms.
type webhookContent interface {
	webhookBody(catalog.WebhookFormat) ([]byte, error)
}

// callWebhook sends the notification. It signs the request if there is a secret.
func (c client) callWebhook(ctx context.Context, s webhookContent, r catalog.NotifyRule, secret string) error {
	body, err := s.webhookBody(r.Format)
	if err != nil {
		return err
	}
	req := request{url: r.Webhook(), header: http.Header{}, body: body, secret: secret}
	switch {
	case strings.Contains(req.url, SecretInURL):
		req.secret = urlText(secret)
		req.url = strings.ReplaceAll(req.url, SecretInURL, req.secret)
	case secret != "":
		stamp := strconv.FormatInt(time.Now().Unix(), 10)
		req.header.Set(HeaderTime, stamp)
		req.header.Set(HeaderSignature, "sha256="+sign(secret, stamp+"."+string(body)))
	}
	return c.post(ctx, req)
}

func (s *Notification) webhookBody(format catalog.WebhookFormat) ([]byte, error) {
	switch format {
	case catalog.FormatText:
		return json.Marshal(textMessage{render.Clip(s.chat(), maxChatText)})
	case catalog.FormatTeams:
		return json.Marshal(s.teamsMessage())
	}
	return json.Marshal(s.Event())
}

// urlUnit matches an escape sequence, or one character that the path or query of a URL cannot contain (RFC 3986, 3.3 and 3.4).
var urlUnit = lazyre.New(`%[0-9a-fA-F]{2}|[^\w.~!$&'()*+,;=:@/?-]`)

// urlText returns a secret as it was copied from a URL. It escapes only characters that cannot be sent otherwise.
func urlText(secret string) string {
	return urlUnit().ReplaceAllStringFunc(secret, func(unit string) string {
		if len(unit) > 1 && unit[0] == '%' {
			return unit
		}
		return url.PathEscape(unit)
	})
}

func sign(secret, text string) string {
	h := hmac.New(sha256.New, []byte(secret))
	h.Write([]byte(text))
	return hex.EncodeToString(h.Sum(nil))
}
