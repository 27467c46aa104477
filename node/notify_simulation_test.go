package node

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/fulltest"
	"symkeep/internal/testenv/memnet"
	"symkeep/raftfsm"
)

var notifySeed = flag.Uint64("notify-seed", 1, "first seed of TestNotificationSimulation")

// Receivers that get every verdict and alarm during the whole simulation.
const devAddress, qaAddress, chatHook = "dev@example.org", "qa@example.org", "chat"

// A notifySimulation uses a cluster at random, and keeps its own record of what happened.
type notifySimulation struct {
	t     *testing.T
	rnd   *rand.Rand
	nodes []*testNode
	*receivers
	record notifyRecord
	extra  bool // the rules that come and go exist
}

// TestNotificationSimulation has three nodes for odd seeds. Even seeds have one, for which hours are cheap to simulate.
func TestNotificationSimulation(t *testing.T) {
	for i := range uint64(fulltest.Rounds(1, 6)) {
		seed := *notifySeed + i
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				s := startNotifySimulation(t, 1+2*int(seed%2), raftfsm.MaxFeature)
				s.rnd = rand.New(rand.NewPCG(seed, 1))
				for range fulltest.Rounds(90, 200) {
					s.step()
				}
				if len(s.nodes) == 1 {
					s.rejectForAnHour()
					s.simulateOutages(150 * time.Minute)
				} else {
					s.simulateOutages(time.Duration(fulltest.Rounds(10, 90)) * time.Second)
				}
				s.drain()
				s.record.check(t, s.all())
			})
		})
	}
}

func startNotifySimulation(t *testing.T, nodes, level int) *notifySimulation {
	s := &notifySimulation{t: t, receivers: startReceivers(t), rnd: rand.New(rand.NewPCG(1, 1))}
	secrets := filepath.Join(t.TempDir(), "secrets")
	s.must(os.WriteFile(secrets, []byte("github made-up\n"), 0o600))
	for i := range nodes {
		n := newTestNode(t, fmt.Sprint("n", i+1))
		n.cfg.SMTPURL, n.cfg.NotifySecretsFile, n.cfg.firstLevel = s.smtpURL, secrets, level
		n.cfg.Settings.MailFrom = "symkeep@example.org"
		if i > 0 {
			n.cfg.Join = []string{s.nodes[0].gossip.Addr()}
		}
		n.start()
		n.stay()
		s.nodes = append(s.nodes, n)
	}
	awaitHealthy(t, s.nodes...)
	s.setRule("team", devAddress, qaAddress)
	s.setRule(chatHook, catalog.TargetWebhook+s.webURL+"/"+chatHook)
	github := catalog.NotifyRule{Name: "github", To: []string{catalog.TargetGitHub}, API: s.webURL, Secret: "github", Repos: []string{"*"}}
	_, err := s.leader().c.SetNotifyRule(t.Context(), github)
	s.must(err)
	return s
}

func (s *notifySimulation) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *notifySimulation) leader() *testNode {
	leader, _ := leaderOf(s.t, s.nodes...)
	return leader
}

func (s *notifySimulation) setRule(name string, to ...string) {
	on := []catalog.Outcome{catalog.OutcomeGood, catalog.OutcomeFailed, catalog.OutcomeAlarm}
	_, err := s.leader().c.SetNotifyRule(s.t.Context(), catalog.NotifyRule{Name: name, On: on, To: to})
	s.must(err)
}

func pickOne[T any](rnd *rand.Rand, choices ...T) T { return choices[rnd.IntN(len(choices))] }

func (s *notifySimulation) step() {
	switch n := s.rnd.IntN(100); {
	case n < 30:
		s.pushRandom()
	case n < 42:
		s.withPush(func(p *simulatedPush) bool { return p.failed && p.removed == "" }, func(p *simulatedPush) { s.retry(p, s.rnd.IntN(3) == 0) })
	case n < 47:
		s.withPush(func(p *simulatedPush) bool { return p.removed == "" }, func(p *simulatedPush) { s.remove(p, "deleted") })
	case n < 51:
		s.withPush(func(p *simulatedPush) bool { return p.removed != "purged" }, func(p *simulatedPush) { s.remove(p, "purged") })
	case n < 63:
		s.toggleAlarm(pickOne[catalog.AlarmCode](s.rnd, "simulated-a", "simulated-b"))
	case n < 68:
		s.toggleRules()
	case n < 75:
		s.retryNotices()
	case n < 80:
		s.changeLeader()
	case n < 84:
		s.setFault(mailRelay, pickOne(s.rnd, "", "", receiverDown, receiverSlow))
	case n < 88:
		s.setFault(qaAddress, pickOne(s.rnd, "", rejectsForNow, rejectsForGood))
	default:
		fault := pickOne(s.rnd, "", "", receiverDown, receiverSlow, receiverLimited, rejectsForNow, rejectsForGood)
		s.setFault(pickOne(s.rnd, chatHook, statusServer, "extra"), fault)
	}
	time.Sleep(pickOne(s.rnd, 0, 0, 300*time.Millisecond, time.Second, 4*time.Second))
}

// withPush calls f for one of the newest packages that qualify, if there is any.
func (s *notifySimulation) withPush(qualifies func(*simulatedPush) bool, f func(*simulatedPush)) {
	pushes := slices.DeleteFunc(slices.Clone(s.record.pushes), func(p *simulatedPush) bool { return !qualifies(p) })
	if len(pushes) > 0 {
		f(pickOne(s.rnd, pushes[max(0, len(pushes)-3):]...))
	}
}

// pushRandom pushes a new commit, or another job or a rerun of the last one. Only the product duo has two programs.
func (s *notifySimulation) pushRandom() {
	p := &simulatedPush{product: pickOne(s.rnd, "app", "duo"), branch: pickOne(s.rnd, "main", "main", "topic"), program: "liba.so"}
	if p.product == "duo" {
		p.program = pickOne(s.rnd, "liba.so", "libb.so")
	}
	p.commit = fmt.Sprintf("%040x", len(s.record.pushes))
	if last := s.record.before(p); last != nil && s.rnd.IntN(3) > 0 {
		p.commit = last.commit
	}
	s.push(p, s.rnd.IntN(2) == 0)
}

// push fails a package by denying its lack of line numbers, so that a retry under another policy can pass.
func (s *notifySimulation) push(p *simulatedPush, fails bool) {
	no := len(s.record.pushes) + 1
	build := sha256.Sum256([]byte(p.product + p.commit + p.program)) // another build of a commit would not fix a failure
	text := fmt.Sprintf("MODULE Linux x86_64 %X0 %s\nPUBLIC 1000 0 main\n", build[:16], p.program)
	file := content{p.program + ".sym", []byte(text)}
	labels := map[string]string{"branch": p.branch, "repo": "example/" + p.product, "commit": p.commit}
	s.validate(p, fails, func(n *testNode) {
		p.id = n.openAs(api.OpenRequest{IdempotencyKey: fmt.Sprint(no), Product: p.product, Version: fmt.Sprint(no), Labels: labels}, file)
		s.record.pushes = append(s.record.pushes, p)
		n.commit(p.id, file)
	})
}

func (s *notifySimulation) retry(p *simulatedPush, fails bool) {
	p.retried = true
	s.validate(p, fails, func(n *testNode) { s.must(n.c.Retry(s.t.Context(), p.id)) })
}

func (s *notifySimulation) validate(p *simulatedPush, fails bool, start func(*testNode)) {
	n, policy := s.leader(), catalog.Policy{Allow: []string{simulatedCode}}
	if fails {
		policy = catalog.Policy{Deny: []string{simulatedCode}}
	}
	_, err := n.leader.Propose(s.t.Context(), raftfsm.ChangeSettings{Policy: &policy})
	s.must(err)
	began := time.Now()
	start(n)
	st := n.await(p.id)
	if (st.State == catalog.StateFailed) != fails {
		s.t.Fatalf("package %s is %s, want it failed: %t", p.id, st.State, fails)
	}
	s.record.addVerdict(p, st.Package, began)
}

func (s *notifySimulation) remove(p *simulatedPush, how string) {
	remove, began := s.leader().c.Delete, time.Now()
	if how == "purged" {
		remove = s.leader().c.Purge
	}
	s.must(remove(s.t.Context(), p.id, api.DeleteRequest{}))
	p.removed, p.removedAt = how, time.Now()
	s.record.noteStatus(p, began)
}

func (s *notifySimulation) toggleAlarm(code catalog.AlarmCode) {
	n, kind := s.leader(), "alarm"
	alarm := catalog.Alarm{Node: s.nodes[0].id.Node, Code: code, Text: "simulated", At: time.Now()}
	var c raftfsm.Command = raftfsm.RaiseAlarm{Alarm: alarm}
	if s.hasAlarm(code) {
		c, kind = raftfsm.ClearAlarm{Code: code, At: alarm.At}, "alarm-cleared"
	}
	r, err := n.leader.Propose(s.t.Context(), c)
	s.must(err)
	s.record.events = append(s.record.events, &notifiedEvent{id: fmt.Sprint(r.Index, ".", kind), series: string(code), at: alarm.At})
}

func (s *notifySimulation) hasAlarm(code catalog.AlarmCode) bool {
	return slices.ContainsFunc(s.leader().fsm.Alarms(), func(a catalog.Alarm) bool { return a.Code == code })
}

func (s *notifySimulation) toggleRules() {
	if s.extra = !s.extra; s.extra {
		s.record.noteAdded("extra", "guest@example.org")
		s.setRule("extra", catalog.TargetWebhook+s.webURL+"/extra")
		s.setRule("guest", "guest@example.org")
		return
	}
	for _, name := range []string{"extra", "guest"} {
		_, err := s.leader().c.RemoveNotifyRule(s.t.Context(), api.RemoveNotifyRuleRequest{Name: name})
		s.must(err)
	}
}

// retryNotices first checks that whatever was given up has raised an alarm. It returns the length of the queue.
func (s *notifySimulation) retryNotices() int {
	queue, err := s.leader().c.NotifyQueue(s.t.Context(), api.DefaultQueued)
	s.must(err)
	for _, n := range queue.Notices {
		for _, target := range n.GivenUp {
			code := catalog.AlarmCode("notify-refused")
			if strings.Contains(target, "@") {
				code = "mail-refused"
			}
			if !s.hasAlarm(code) {
				s.t.Errorf("notification %d was given up for %s without the alarm %s", n.ID, target, code)
			}
		}
	}
	_, err = s.leader().c.RetryNotices(s.t.Context(), api.NotifyRetryRequest{})
	s.must(err)
	return len(queue.Notices)
}

// changeLeader restarts the leader, or transfers its leadership.
func (s *notifySimulation) changeLeader() {
	leader, others := leaderOf(s.t, s.nodes...)
	if len(others) > 0 && s.rnd.IntN(2) == 0 {
		s.must(leader.c.TransferLeader(s.t.Context(), api.NodeRequest{Node: pickOne(s.rnd, others...).cfg.Name}))
	} else {
		leader.halt()
		leader.start()
	}
	time.Sleep(5 * time.Second)
}

// rejectForAnHour lets a webhook reject the messages that are queued now, which must not hold back a later one any longer.
func (s *notifySimulation) rejectForAnHour() {
	s.heal()
	s.setFault(chatHook, receiverDown)
	rerun := func(fails bool) {
		s.push(&simulatedPush{product: "app", branch: "main", program: "liba.so", commit: strings.Repeat("f", 40)}, fails)
	}
	rerun(true)
	rerun(true)
	s.mu.Lock()
	s.old, s.faults[chatHook] = map[string]bool{}, rejectsOldEvents
	for _, e := range s.record.events {
		s.old[e.id] = true
	}
	s.mu.Unlock()
	s.retryNotices()
	rerun(false)
	time.Sleep(20 * time.Minute)
	s.changeLeader()
	s.retryNotices()
	time.Sleep(40 * time.Minute)
	last := s.record.events[len(s.record.events)-1]
	if !slices.ContainsFunc(s.all(), func(a arrival) bool { return a.receiver == chatHook && a.id == last.id && a.accepted() }) {
		s.t.Errorf("message %s has waited for more than an hour", last.id)
	}
}

// drain ends all faults, and retries until the queue is empty.
func (s *notifySimulation) drain() {
	s.heal()
	for tries := 0; s.retryNotices() > 0; tries++ {
		if tries == 10 {
			s.t.Fatal("the queue does not become empty")
		}
		time.Sleep(8 * time.Second)
	}
}

// summary returns what a receiver has accepted since the last call, such as "failed (retried), fixed".
func (s *notifySimulation) summary(receiver string) string {
	s.drain()
	s.mu.Lock()
	defer s.mu.Unlock()
	var words []string
	s.arrivals = slices.DeleteFunc(s.arrivals, func(a arrival) bool {
		if a.receiver == receiver && a.accepted() {
			outcome, _, _ := strings.Cut(a.title, ":")
			if strings.Contains(a.codes, `"error"`) {
				outcome += " with findings"
			}
			words = append(words, outcome)
		}
		return a.receiver == receiver
	})
	return strings.Join(words, ", ")
}

// TestNotificationsAcrossUpgrade queues messages at the previous feature level, and sends them before and after the level is raised.
func TestNotificationsAcrossUpgrade(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := startNotifySimulation(t, 1, raftfsm.PreviousFeature)
		want := func(receiver, want string) {
			t.Helper()
			if got := s.summary(receiver); got != want {
				t.Errorf("%s got %q, want %q", receiver, got, want)
			}
		}
		push := func(program string, commit int, fails bool) *simulatedPush {
			p := &simulatedPush{product: "app", branch: "main", program: program, commit: fmt.Sprintf("%040x", commit)}
			s.push(p, fails)
			return p
		}
		failAndRetry := func(commit int) {
			s.setFault(chatHook, receiverDown)
			s.retry(push("liba.so", commit, true), false)
		}
		failAndRetry(1)
		want(chatHook, "failed with findings, fixed")
		failAndRetry(2)
		_, err := s.leader().leader.Propose(t.Context(), raftfsm.RaiseFeature{Level: raftfsm.MaxFeature})
		s.must(err)
		failAndRetry(3)
		want(chatHook, "failed with findings, fixed, failed with findings, fixed")

		s.summary(statusServer)
		failed := push("liba.so", 4, true)
		want(statusServer, "failure")
		push("libb.so", 4, false)
		want(statusServer, "failure")
		s.remove(failed, "deleted")
		want(statusServer, "success")
		s.must(s.leader().c.Undelete(t.Context(), failed.id))
		want(statusServer, "failure")
		push("liba.so", 4, false)
		want(statusServer, "success")
	})
}

func TestEditedRulesAndBacklog(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := startNotifySimulation(t, 1, raftfsm.MaxFeature)
		s.setFault(chatHook, receiverDown)
		s.setRule("team", "typo@example.org")
		s.setFault("typo@example.org", rejectsForGood)
		s.push(&simulatedPush{product: "app", branch: "main", program: "liba.so"}, true)
		time.Sleep(5 * time.Second)
		if alarms := fmt.Sprint(s.leader().fsm.Alarms()); !strings.Contains(alarms, "typo@example.org (rule team)") {
			t.Errorf("alarms %s, want one about the only recipient", alarms)
		}
		s.setRule("new", catalog.TargetWebhook+s.webURL+"/new")
		s.setRule(chatHook, catalog.TargetWebhook+s.webURL+"/moved")
		s.setRule("team", qaAddress, "type@example.org")
		time.Sleep(5 * time.Second)
		for receiver, want := range map[string]bool{"moved": true, "type@example.org": true, "new": false, qaAddress: false} {
			if got := s.summary(receiver); strings.Contains(got, "failed") != want {
				t.Errorf("%s got %q, want the earlier failure: %t", receiver, got, want)
			}
		}
		s.leader().awaitAlarms(time.Minute)
	})
}

func TestRetryOfManyNotifications(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := startNotifySimulation(t, 1, raftfsm.MaxFeature)
		n := s.leader()
		_, err := n.c.RemoveNotifyRule(t.Context(), api.RemoveNotifyRuleRequest{Name: "team"})
		s.must(err)
		s.setFault(chatHook, rejectsForGood)
		for range api.DefaultQueued + 10 {
			s.toggleAlarm("simulated")
		}
		time.Sleep(5 * time.Second)
		if queue, err := n.c.NotifyQueue(t.Context(), api.DefaultQueued); err != nil || !queue.More || !s.hasAlarm("notify-refused") {
			t.Errorf("the queue has %d entries, %v, want a sign of more, and an alarm", len(queue.Notices), err)
		}
		s.heal()
		s.retryNotices()
		time.Sleep(5 * time.Second)
		if left := s.retryNotices(); left > 0 {
			t.Errorf("%d notifications are left after one retry", left)
		}
		n.awaitAlarms(time.Minute)
	})
}

func TestFixIsAnnouncedOnce(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		s := startNotifySimulation(t, 1, raftfsm.MaxFeature)
		var got []string
		for i := range 3 {
			p := &simulatedPush{product: "app", branch: "main", program: "liba.so"}
			s.push(p, i == 0)
			got = append(got, s.summary(chatHook))
			if i == 1 {
				s.remove(p, "deleted")
			}
		}
		if want := []string{"failed with findings", "fixed", "good"}; !slices.Equal(got, want) {
			t.Errorf("messages %q, want %q", got, want)
		}
	})
}
