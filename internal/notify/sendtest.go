package notify

import (
	"context"
	"errors"
	"fmt"
	"time"

	"symkeep/internal/catalog"
)

// A TestResult is the result of a test message for one target.
type TestResult struct {
	Target string // a mail address, or "rule NAME"
	Err    error
}

// SendTest sends test messages from this node, even if it is not the leader. They go to the targets of a
// rule, or, if rule is empty, to those of all rules and to Settings.MailTo. If p is set, they are about this
// package. The error wraps catalog.ErrNotFound if there is no such rule.
func (w *Worker) SendTest(ctx context.Context, node, rule string, p *catalog.Package) ([]TestResult, error) {
	s := w.Outbox.Settings()
	j := job{notice: catalog.Notice{Seq: uint64(time.Now().UnixMicro()), Kind: catalog.NoticeVerdict, At: time.Now()}, outcome: catalog.OutcomeGood}
	j.pkg = catalog.Package{ID: catalog.NewPackageID(time.Now()), Product: "test", Version: "from " + node, State: catalog.StateGood}
	if p != nil {
		j.pkg, j.outcome, j.notice.At = *p, outcomeOf(*p, j.notice), p.VerdictAt
	}
	j.notice.Package = j.pkg.ID
	notification := func() (*Notification, error) {
		notification, err := w.notification(ctx, j)
		if notification != nil {
			notification.Test, notification.invented = true, p == nil
		}
		return notification, err
	}
	var results []TestResult
	found := rule == ""
	if found && len(s.MailTo) > 0 {
		results = w.testMail(ctx, j, settingsRecipients(s.MailTo), notification)
	}
	for _, r := range s.NotifyRules {
		if rule != "" && r.Name != rule {
			continue
		}
		found = true
		j := j
		if r.OnlyAlarms() {
			j = testAlarm(node, j.notice.Seq)
		}
		if r.Mails() {
			results = append(results, w.testMail(ctx, j, addressFinder{s, j.pkg}.resolve(r.To, r.Domains), notification)...)
			continue
		}
		results = append(results, TestResult{ruleTarget(r), w.testRequest(ctx, j, r, notification)})
	}
	if !found {
		return nil, fmt.Errorf("notification rule %q: no such rule: `symkeep notify rules` lists all rules: %w", rule, catalog.ErrNotFound)
	}
	return results, nil
}

// testAlarm returns the job for an alarm that does not exist.
func testAlarm(node string, seq uint64) job {
	alarm := catalog.Alarm{Code: "test", Text: "This is a test. Nothing is wrong with the cluster.", Index: seq, At: time.Now()}
	return job{notice: catalog.Notice{Seq: seq, Kind: catalog.NoticeAlarm, At: alarm.At, Alarm: &alarm}, testNode: node}
}

func (w *Worker) testMail(ctx context.Context, j job, to []recipient, notification func() (*Notification, error)) (results []TestResult) {
	if len(to) == 0 {
		return nil
	}
	r := w.sendMail(ctx, j, to, notification)
	for _, addr := range to {
		t := TestResult{addr.addr, r.err}
		for _, refused := range append(r.later, r.lost...) {
			if refused.To == addr.addr {
				t.Err = refused.Err
			}
		}
		results = append(results, t)
	}
	return results
}

func (w *Worker) testRequest(ctx context.Context, j job, r catalog.NotifyRule, notification func() (*Notification, error)) error {
	if r.SetsStatus() && (!hasStatus(r, j.pkg) || j.pkg.VerdictIndex == 0) {
		return errors.New("to test a commit status, set --package to the ID of a validated package whose repo and commit labels match the rule")
	}
	if r.SetsStatus() {
		j.notice.Seq = j.pkg.VerdictIndex // so that the test does not replace the status of a later verdict
	}
	return w.request(ctx, j, delivery{rule: r}, notification)
}
