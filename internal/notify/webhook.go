package notify

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/report"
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
	Findings []EventFinding    `json:"findings"`       // the first 20, errors first
	URL      string            `json:"url,omitempty"`  // page of the package
	Test     bool              `json:"test,omitempty"` // sent by symkeep notify test
}

// An EventFinding is one finding in an Event.
type EventFinding struct {
	Path     string           `json:"path,omitempty"` // empty for a finding about the package
	Code     string           `json:"code"`
	Severity catalog.Severity `json:"severity"`
	Message  string           `json:"message"`
}

// Event returns the notification for a webhook.
func (s *Notification) Event() Event {
	p := s.Package
	e := Event{
		ID: s.id(), Text: s.chat(), Outcome: s.Outcome, Time: s.Notice.At.UTC(), Package: p.ID, Product: p.Product, Version: p.Version, Labels: p.Labels,
		Files: p.Files, Errors: p.Errors, Warnings: p.Warnings, Infos: p.Infos, Findings: []EventFinding{}, URL: s.link(), Test: s.Test,
	}
	switch s.Outcome {
	case catalog.OutcomeGood, catalog.OutcomeFixed:
		e.Verdict = catalog.Good
	case catalog.OutcomeFailed:
		e.Verdict = catalog.Failed
	}
	for _, f := range s.listed {
		e.Findings = append(e.Findings, EventFinding{f.path, f.Code, f.Severity, clip(f.Message, maxReason)})
	}
	return e
}

// chat returns a short text for chat programs, with the codes of the errors.
func (s *Notification) chat() string {
	text := s.title()
	if s.Outcome == catalog.OutcomeFailed {
		text += "\n" + s.codes(catalog.Error)
	}
	if s.Outcome == catalog.OutcomeStuck {
		text += "\n" + s.meaning()
	}
	if link := s.link(); link != "" {
		text += "\n" + link
	}
	return strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(text)
}

// callWebhook sends the notification. It signs the request if there is a secret.
func callWebhook(ctx context.Context, s *Notification, rawURL, secret string, now time.Time) error {
	body, err := json.Marshal(s.Event())
	if err != nil {
		return err
	}
	header := http.Header{}
	switch {
	case strings.Contains(rawURL, SecretInURL):
		rawURL = strings.ReplaceAll(rawURL, SecretInURL, (&url.URL{Path: secret}).EscapedPath())
	case secret != "":
		stamp := strconv.FormatInt(now.Unix(), 10)
		header.Set(HeaderTime, stamp)
		header.Set(HeaderSignature, "sha256="+sign(secret, stamp+"."+string(body)))
	}
	return post(ctx, rawURL, header, string(body))
}

func sign(secret, text string) string {
	h := hmac.New(sha256.New, []byte(secret))
	h.Write([]byte(text))
	return hex.EncodeToString(h.Sum(nil))
}

// summary returns the text for the status of a commit. GitHub accepts at most 140 characters.
func (s *Notification) summary() string {
	p := s.Package
	switch {
	case s.Outcome == catalog.OutcomeStuck:
		return clip("No verdict: "+oneLine(p.Reason), maxSummary-len(clipped))
	case s.Outcome == catalog.OutcomeFailed:
		return clip(fmt.Sprintf("%s: %s", report.Count(p.Errors, "error"), s.codes(catalog.Error)), maxSummary-len(clipped))
	case p.Warnings > 0:
		return clip(fmt.Sprintf("%s, %s: %s", report.Count(p.Files, "file"), report.Count(p.Warnings, "warning"), s.codes(catalog.Warning)), maxSummary-len(clipped))
	}
	return report.Count(p.Files, "file") + ", no warnings"
}

const maxSummary = 140
