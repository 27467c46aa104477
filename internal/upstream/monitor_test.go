package upstream_test

import (
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/upstream"
)

var errOutage = &upstream.OutageError{Err: errors.New("connection refused")}

func wantMonitor(t *testing.T, m *upstream.Monitor, after string, health upstream.Health, outlook upstream.Outlook) {
	t.Helper()
	gotHealth, reason := m.State()
	if got, _ := m.Outlook(time.Minute); gotHealth != health || got != outlook {
		t.Errorf("after %s: %s (%s) with outlook %d, want %s with %d", after, gotHealth, reason, got, health, outlook)
	}
}

func TestOnlyProbesJudgeTheServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m upstream.Monitor
		wantMonitor(t, &m, "no request", upstream.HealthUnused, upstream.Answering)
		m.Record(&upstream.OutageError{Err: errOutage, Status: http.StatusServiceUnavailable, RetryAfter: time.Hour})
		wantMonitor(t, &m, "a failed file", upstream.HealthFailing, upstream.Answering)
		if !m.StartProbe() || m.StartProbe() {
			t.Error("a failed file does not cause exactly one probe")
		}
		began := time.Now()
		m.EndProbe(began, errOutage)
		wantMonitor(t, &m, "a quick failure", upstream.HealthDown, upstream.Answering)
		time.Sleep(12 * time.Second)
		m.EndProbe(began, errOutage)
		wantMonitor(t, &m, "a slow failure", upstream.HealthDown, upstream.Dead)
		m.Answered(0)
		m.EndProbe(began, errOutage)
		wantMonitor(t, &m, "an answer and the failure of an older probe", upstream.HealthOK, upstream.Answering)
	})
}

func TestGatewayFailsForProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m upstream.Monitor
		gateway, began := &upstream.OutageError{Err: errOutage, Status: http.StatusGatewayTimeout}, time.Now()
		m.Expect()
		time.Sleep(10 * time.Second)
		m.EndProbe(began, gateway)
		wantMonitor(t, &m, "a failed probe beside a slow file", upstream.HealthUnused, upstream.Answering)
		m.Record(gateway)
		m.EndProbe(began, gateway)
		wantMonitor(t, &m, "a failed probe and a failed file", upstream.HealthDown, upstream.Dead)
	})
}

func TestSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m, peer upstream.Monitor
		tell := func() {
			report, ok := m.News()
			if _, again := m.News(); !ok || again {
				t.Fatalf("News = %t and then %t, want one report", ok, again)
			}
			peer.Learn(report)
		}
		m.Answered(40 * time.Second)
		m.Expect()
		time.Sleep(40 * time.Second)
		wantMonitor(t, &m, "the usual time of a slow server", upstream.HealthOK, upstream.Answering)
		tell()
		time.Sleep(30 * time.Second)
		wantMonitor(t, &m, "a long silence", upstream.HealthDown, upstream.Silent)
		wantMonitor(t, &peer, "a reported silence", upstream.HealthDown, upstream.Silent)
		m.Answered(70 * time.Second)
		tell()
		wantMonitor(t, &peer, "a reported answer", upstream.HealthUnused, upstream.Answering)
	})
}

func TestTooManyRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m upstream.Monitor
		m.Record(&upstream.OutageError{Err: errOutage, Status: http.StatusTooManyRequests, RetryAfter: time.Minute})
		m.Answered(0)
		wantMonitor(t, &m, "status 429", upstream.HealthDown, upstream.Paused)
		began := time.Now()
		for !m.StartProbe() {
			time.Sleep(time.Second)
		}
		if time.Since(began) != time.Minute {
			t.Errorf("probe after %v, want it after the pause", time.Since(began))
		}
	})
}
