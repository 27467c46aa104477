package notify

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// testTimeout is shorter than the time that the CLI and the web interface wait for the results.
const testTimeout = 20 * time.Second

var errTestTimeout = fmt.Errorf("no response within %v", testTimeout)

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
	var tests []receiverTest
	if rule == "" && len(s.MailTo) > 0 {
		tests = append(tests, w.mailTest(j, settingsRecipients(s.MailTo)))
	}
	for _, r := range s.NotifyRules {
		if rule == "" || r.Name == rule {
			tests = append(tests, w.ruleTest(j, r))
		}
	}
	if rule != "" && len(tests) == 0 {
		return nil, errmsg.New(catalog.ErrNotFound, remedy.Say("`symkeep notify rules` lists all rules"), "there is no notification rule %q", rule)
	}
	return runTests(ctx, tests), nil
}

// A receiverTest sends one test message.
type receiverTest struct {
	isMail bool
	send   func(context.Context) []TestResult
}

func (w *Worker) mailTest(j job, to []recipient) receiverTest {
	return receiverTest{true, func(ctx context.Context) []TestResult { return w.testMail(ctx, j, to) }}
}

func (w *Worker) ruleTest(j job, r catalog.NotifyRule) receiverTest {
	if r.OnlyAlarms() {
		j = testAlarm(j)
	}
	if r.Mails() {
		return w.mailTest(j, addressFinder{j.settings, j.pkg}.resolve(r.To, r.Domains))
	}
	return receiverTest{false, func(ctx context.Context) []TestResult { return []TestResult{{ruleTarget(r), w.testRequest(ctx, j, r)}} }}
}

// runTests runs tests at the same time, so that a receiver that hangs fails only its own. Relays limit the number of connections,
// so an email waits briefly for the one before it.
func runTests(ctx context.Context, tests []receiverTest) []TestResult {
	ctx, cancel := context.WithTimeoutCause(ctx, testTimeout, errTestTimeout)
	defer cancel()
	results := make([][]TestResult, len(tests))
	var running sync.WaitGroup
	for i, test := range tests {
		if !test.isMail {
			running.Go(func() { results[i] = test.send(ctx) })
		}
	}
	for i, test := range tests {
		if !test.isMail {
			continue
		}
		sent := make(chan struct{})
		running.Go(func() {
			defer close(sent)
			results[i] = test.send(ctx)
		})
		select {
		case <-sent:
		case <-time.After(min(time.Second, testTimeout/2/time.Duration(len(tests)))):
		}
	}
	running.Wait()
	return slices.Concat(results...)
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
		return job{}, errmsg.New(catalog.ErrConflict, remedy.Say("set --package to a validated package"), "package %s is %s and has no verdict", p.ID, p.State)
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
		return errmsg.New(nil, remedy.Say("set --package to the ID of a validated package whose repo and commit labels match the rule"),
			"a commit status cannot be tested without a package")
	}
	return w.request(ctx, j, r)
}
