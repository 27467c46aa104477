package notify

import (
	"cmp"
	"errors"
	"iter"
	"net/textproto"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
)

// A channel is one way to send notices: the mail relay, the webhook of a rule, or one repository of a rule with commit
// statuses. If one channel does not work, the others continue.
type channel struct {
	target string // name in logs. For a rule, it is also the entry in Notice.Told
	repo   string // in lower case
	token  string // API and name of the secret, if there is a repo
}

var (
	channelMail = channel{target: "mail"}
	noChannel   = channel{target: "nobody"} // for a notice that only has to be recorded
)

func ruleTarget(r catalog.NotifyRule) string { return "rule " + r.Name }

func ruleChannel(r catalog.NotifyRule, p catalog.Package) channel {
	if !r.SetsStatus() {
		return channel{target: ruleTarget(r)}
	}
	return channel{ruleTarget(r), strings.ToLower(p.Labels[catalog.LabelRepo]), apiOf(r) + " " + r.Secret}
}

// shared returns the channel that stands for all repositories with the same token. They share its rate limit, and all
// of them fail if it expires.
func (c channel) shared() channel { return channel{token: c.token} }

// A channelState decides which notices may be sent on one channel now. While the receiver accepts notices,
// several are sent at the same time. Otherwise one notice at a time tests whether the receiver works again.
type channelState struct {
	tasks        []*task       // sorted by Seq
	sending      int           // running attempts
	works        bool          // the receiver accepted or refused the last notice; false at the start
	failures     int           // number of failures since then
	outageEnd    time.Time     // when it last worked again after failures
	again        time.Time     // time of the next test
	tried        uint64        // the notice of the last test
	answered     bool          // the receiver answered this notice, so the next test uses another notice
	probeTimeout time.Duration // how long to wait for a test before another notice tests the receiver
	width        int           // notices that may be sent at the same time
	hold         time.Time     // the receiver has asked for no requests before this time
	guess        time.Duration // the last wait, if the rate limit named no time
}

func newChannelState(c channel, probeTimeout time.Duration) *channelState {
	t := &channelState{probeTimeout: probeTimeout, width: parallel}
	switch {
	case c.repo != "": // statuses for different GitLab pipelines may replace each other, and GitHub asks for serial requests
		t.width = 1
	case c.token != "": // a repository that hangs must not be the test for all others
		t.width, t.works = perToken, true
	}
	return t
}

func (t *channelState) add(added *task) {
	at, _ := slices.BinarySearchFunc(t.tasks, added.seq, func(other *task, seq uint64) int { return cmp.Compare(other.seq, seq) })
	t.tasks = slices.Insert(t.tasks, at, added)
}

func (t *channelState) remove(removed *task) {
	at := slices.Index(t.tasks, removed)
	t.tasks = slices.Delete(t.tasks, at, at+1)
}

// hasRoom reports whether another attempt may begin.
func (t *channelState) hasRoom(now time.Time) bool {
	return t.sending < t.width && !now.Before(t.hold) && (t.works || !now.Before(t.again))
}

// next returns the ready tasks of the oldest notice. Tests take turns, because the error may be about one message.
func (t *channelState) next(ready iter.Seq[*task]) (tasks []*task) {
	isItsTurn := func(other *task) bool { return t.works || !t.answered || other.seq > t.tried }
	for candidate := range ready {
		switch {
		case len(tasks) == 0 || candidate.seq == tasks[0].seq:
			tasks = append(tasks, candidate)
		case isItsTurn(tasks[0]):
			return tasks
		case isItsTurn(candidate):
			tasks = []*task{candidate}
		}
	}
	return tasks
}

func (t *channelState) begin(seq uint64, now time.Time) {
	t.sending++
	if !t.works {
		t.tried, t.again = seq, now.Add(t.probeTimeout)
	}
}

// obey stops all requests for as long as the answer in err demands. If a rate limit names no time, each repetition doubles
// the wait.
func (t *channelState) obey(err error) {
	now, a := time.Now(), answerOf(err)
	switch {
	case now.Before(t.hold): // another request has already met this limit, so the wait does not double
	case a.guessed:
		a.wait = min(max(a.wait, 2*t.guess), maxWait)
		t.guess = a.wait
	default:
		t.guess = 0
	}
	if until := now.Add(a.wait); until.After(t.hold) {
		t.hold = until
	}
}

// finished updates the state after one attempt. It returns the pause until the next test, or 0 if there is
// none. pause computes it from the number of failures and the last error.
func (t *channelState) finished(seq uint64, err error, pause func(failures int, err error) time.Duration) time.Duration {
	t.sending--
	t.obey(err)
	now := time.Now()
	switch {
	case !errors.Is(err, ErrDown):
		if t.failures > 0 {
			t.outageEnd = now
		}
		t.works, t.failures, t.again = true, 0, time.Time{}
	case seq == t.tried || !now.Before(t.again): // otherwise it ran beside a test, whose result counts
		t.works, t.failures, t.tried = false, t.failures+1, seq
		t.answered = errors.As(err, new(*textproto.Error)) || errors.As(err, new(*Answer))
		t.again = now.Add(pause(t.failures, err))
		return max(t.again.Sub(now), t.hold.Sub(now))
	}
	return 0
}
