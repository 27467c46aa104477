package upstream

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"symkeep/internal/errmsg"
)

// A Monitor knows whether one upstream answers. It judges the server only by probes and by the time without any answer, because the
// result for one file says nothing about other files. wait.go has the reasons and the times. The zero value is ready to use.
type Monitor struct {
	mu        sync.Mutex
	last      error         // of the latest file or test
	answered  time.Time     // when the server last sent anything
	took      time.Duration // of the latest answer
	own, peer silence       // as this node sees it, and as another node has reported it
	reported  silence       // to the other nodes
	refusal   error         // of a probe that failed quickly
	paused    time.Time     // the server has asked for no requests before
	probed    time.Time
	failed    time.Time // when a file last had an outage
	doubted   bool      // a probe is due at once
	recovered chan struct{}
}

// A silence is a time in which a server had requests, and answered none. The zero value says that it answers.
type silence struct {
	since   time.Time
	failure string // of a probe that failed slowly; then no client waits
}

func (s silence) length() time.Duration {
	if s.since.IsZero() {
		return 0
	}
	return time.Since(s.since)
}

func (s silence) reason() string {
	return cmp.Or(s.failure, fmt.Sprintf("no response for %v", s.length().Round(time.Second)))
}

// A Report tells other nodes that an upstream is silent. Otherwise a debugger would wait once for each home node. The zero value says
// that the upstream answers again.
type Report struct {
	Reason   string `json:"reason,omitempty"`
	SilentMS int64  `json:"silent_ms,omitempty"`
	Dead     bool   `json:"dead,omitempty"` // a probe has failed slowly
}

// Expect notes that a request waits for the server.
func (m *Monitor) Expect() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !time.Now().Before(m.paused) {
		m.own.since = cmp.Or(m.own.since, time.Now())
	}
}

// Answered notes that the server has sent something. took is the time that it needed to begin this answer.
func (m *Monitor) Answered(took time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.silence().length()-took >= reportAfter && m.recovered != nil { // this answer has overtaken the first probe
		close(m.recovered)
		m.recovered = nil
	}
	if (m.refusal != nil || m.own.failure != "") && !time.Now().Before(m.paused) {
		m.refusal, m.last = nil, nil
	}
	m.answered, m.took, m.own, m.peer = time.Now(), took, silence{}, silence{}
}

// Recovered returns a channel that is closed when the server ends a silence by answering a late request. It has probably lost the others.
func (m *Monitor) Recovered() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.recovered == nil {
		m.recovered = make(chan struct{})
	}
	return m.recovered
}

// Record notes the result for a file, or of a test. err is nil for a miss too.
func (m *Monitor) Record(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.last = err
	outage, ok := errors.AsType[*OutageError](err)
	if !ok {
		return
	}
	m.failed, m.doubted = time.Now(), m.refusal == nil && m.own.failure == ""
	if outage.Status == http.StatusTooManyRequests && outage.RetryAfter > 0 {
		m.refuse(outage)
	}
}

// Passed notes that a test has got the right answer, which also ends a pause.
func (m *Monitor) Passed() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.last, m.refusal, m.paused = nil, nil, time.Time{}
}

// refuse notes that the server fails without letting anybody wait. The caller has locked m.mu.
func (m *Monitor) refuse(outage *OutageError) {
	m.refusal, m.own, m.peer, m.paused = outage, silence{}, silence{}, time.Now().Add(outage.RetryAfter)
}

// StartProbe reports whether a probe is due. If so, the caller sends one and calls EndProbe. Probes overlap, because an earlier one may
// be slow or lost.
func (m *Monitor) StartProbe() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	silent, pause := m.silence().length(), time.Since(m.probed)
	due := m.doubted || silent >= probeAfter && pause >= min(max(silent/4, probeAfter), maxProbePause) || m.refusal != nil && pause >= maxProbePause
	if !due || time.Now().Before(m.paused) {
		return false
	}
	m.doubted, m.probed = false, time.Now()
	return true
}

// EndProbe notes the result of a probe that began at a time.
func (m *Monitor) EndProbe(began time.Time, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch outage, failed := errors.AsType[*OutageError](err); {
	case !m.answered.Before(began):
	case !failed: // a wrong answer, or a secret is missing
		m.own, m.peer, m.refusal = silence{}, silence{}, nil
	case time.Since(began) < slowFailure || outage.RetryAfter > 0:
		m.refuse(outage)
	case outage.Status == 0 || m.failed.After(m.answered): // a gateway may fail for a probe while its server extracts a file
		m.own = silence{cmp.Or(m.own.since, began), errmsg.Line(err)}
	}
}

// silence combines what this node and another one know. The caller has locked m.mu.
func (m *Monitor) silence() silence {
	s := silence{m.own.since, cmp.Or(m.own.failure, m.peer.failure)}
	if m.peer.length() > s.length() {
		s.since = m.peer.since
	}
	return s
}

// An Outlook says what a client can expect of a server.
type Outlook uint8

// Values of Outlook.
const (
	Answering Outlook = iota // or failing so quickly that asking costs nothing
	Silent                   // for longer than the client would wait; it may be slow
	Dead                     // requests fail after a long time
	Paused                   // it has asked for no requests
)

// Outlook returns what a client with a Wait.Patience can expect, and the reason unless the result is Answering. A patience of 0 gives
// the result that State shows.
func (m *Monitor) Outlook(patience time.Duration) (Outlook, string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch s := m.silence(); {
	case m.refusal != nil && time.Now().Before(m.paused):
		return Paused, errmsg.Line(m.refusal)
	case s.failure != "":
		return Dead, s.failure
	case s.length() >= cmp.Or(patience, downAfter+m.took):
		return Silent, s.reason()
	case patience == 0 && m.refusal != nil:
		return Dead, errmsg.Line(m.refusal)
	}
	return Answering, ""
}

// State returns the health of the upstream, and the reason unless it is HealthOK or HealthUnused.
func (m *Monitor) State() (Health, string) {
	if outlook, reason := m.Outlook(0); outlook != Answering {
		return HealthDown, reason
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.last != nil:
		return HealthFailing, errmsg.Line(m.last)
	case !m.answered.IsZero():
		return HealthOK, ""
	}
	return HealthUnused, ""
}

// News returns a Report if the other nodes should get one now.
func (m *Monitor) News() (Report, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.own
	if s.length() < reportAfter && s.failure == "" {
		s = silence{}
	}
	same := s.since.Equal(m.reported.since) && (s.failure == "") == (m.reported.failure == "")
	if same || m.reported == (silence{}) && m.peer != (silence{}) { // another node has told them
		return Report{}, false
	}
	if m.reported = s; s == (silence{}) {
		return Report{}, true
	}
	return Report{s.reason(), s.length().Milliseconds(), s.failure != ""}, true
}

// Learn notes the Report of another node. If the server answers this node, the next probe ends its effect.
func (m *Monitor) Learn(r Report) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.peer = silence{}
	if r.Reason == "" {
		return
	}
	m.peer.since, m.doubted = time.Now().Add(-time.Duration(r.SilentMS)*time.Millisecond), true
	if m.answered.After(m.peer.since) {
		m.peer.since = m.answered
	} else if r.Dead {
		m.peer.failure = r.Reason
	}
}
