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

// A testMessage marks a job as a test.
type testMessage struct {
	node     string // name of the sending node
	seq      uint64 // for an ID that no other message has
	invented bool   // the package does not exist
}

// SendTest sends test messages from this node, even if it is not the leader. They go to the targets of a
// rule, or, if rule is empty, to those of all rules and to Settings.MailTo. If p is set, they are about this
// package. The error wraps catalog.ErrNotFound if there is no such rule.
func (w *Worker) SendTest(ctx context.Context, node, rule string, p *catalog.Package) ([]TestResult, error) {
	j, err := w.testJob(node, p)
	if err != nil {
		return nil, err
	}
	s := j.settings
	var results []TestResult
	found := rule == ""
	if found && len(s.MailTo) > 0 {
		results = w.testMail(ctx, j, settingsRecipients(s.MailTo))
	}
	for _, r := range s.NotifyRules {
		if rule != "" && r.Name != rule {
			continue
		}
		found = true
		j := j
		if r.OnlyAlarms() {
			j = testAlarm(j)
		}
		if r.Mails() {
			results = append(results, w.testMail(ctx, j, addressFinder{s, j.pkg}.resolve(r.To, r.Domains))...)
			continue
		}
		results = append(results, TestResult{ruleTarget(r), w.testRequest(ctx, j, r)})
	}
	if !found {
		return nil, fmt.Errorf("notification rule %q: no such rule: `symkeep notify rules` lists all rules: %w", rule, catalog.ErrNotFound)
	}
	return results, nil
}

// testJob returns the job for a test about the current state of p, or about an invented package if p is nil.
func (w *Worker) testJob(node string, p *catalog.Package) (job, error) {
	now := time.Now()
	test := &testMessage{node: node, seq: uint64(now.UnixMicro()), invented: p == nil}
	if p == nil {
		invented := catalog.Package{ID: catalog.NewPackageID(now), Product: "test", Version: "from " + node, State: catalog.StateGood}
		n := catalog.Notice{Kind: catalog.NoticeVerdict, Package: invented.ID, At: now}
		return job{notice: n, settings: w.Outbox.Settings(), pkg: invented, outcome: catalog.OutcomeGood, test: test}, nil
	}
	n := catalog.Notice{Seq: p.VerdictIndex, Kind: catalog.NoticeVerdict, Package: p.ID, At: p.VerdictAt}
	switch {
	case p.State == catalog.StateStuck || p.Previous == catalog.StateStuck:
		n.Kind, n.At = catalog.NoticeStuck, now
	case p.VerdictIndex == 0:
		return job{}, fmt.Errorf("package %s is %s and has no verdict: set --package to a validated package: %w", p.ID, p.State, catalog.ErrConflict)
	}
	j, err := w.describe(n)
	j.test = test
	return j, err
}

// testAlarm turns a test into one about an alarm that does not exist.
func testAlarm(j job) job {
	alarm := catalog.Alarm{Code: "test", Text: "This is a test. Nothing is wrong with the cluster.", Index: j.test.seq, At: time.Now()}
	j.notice = catalog.Notice{Seq: j.test.seq, Kind: catalog.NoticeAlarm, At: alarm.At, Alarm: &alarm}
	return j
}

func (w *Worker) testMail(ctx context.Context, j job, to []recipient) (results []TestResult) {
	if len(to) == 0 {
		return nil
	}
	r := w.sendMail(ctx, j, mailDelivery(to))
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

func (w *Worker) testRequest(ctx context.Context, j job, r catalog.NotifyRule) error {
	if r.SetsStatus() && (!hasStatus(r, j.pkg) || j.pkg.VerdictIndex == 0) {
		return errors.New("to test a commit status, set --package to the ID of a validated package whose repo and commit labels match the rule")
	}
	return w.request(ctx, j, r)
}
