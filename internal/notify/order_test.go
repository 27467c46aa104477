package notify_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/notify"
	"symkeep/internal/testenv/fulltest"
)

// GitHub and GitLab show the status that arrived last: docs.github.com, "Get the combined status for a specific reference",
// and docs.gitlab.com, "External commit statuses".

// TestOrderUnderFaults expects that no status arrives after a newer one, and that the newest one arrives.
func TestOrderUnderFaults(t *testing.T) {
	t.Parallel()
	replies := []reply{{}, {}, {}, {after: 15 * time.Second}, {status: 500}, {status: 503}, {status: 404}, {status: 429, header: headers{"Retry-After": "7"}}}
	for seed := range uint64(fulltest.Rounds(20, 200)) {
		server, user := rand.New(rand.NewPCG(seed, 1)), rand.New(rand.NewPCG(seed, 2))
		simulate(t, github, func(call) reply { return replies[server.IntN(len(replies))] }, func(w *world) {
			newest, shown := map[string]int{}, map[string]int{}
			for range 30 {
				switch user.IntN(6) {
				case 0:
					w.lead()
				case 1:
					w.retry()
				default:
					os := fmt.Sprint(user.IntN(2))
					newest["symkeep: app (os="+os+")"] = w.verdict(catalog.StateGood, map[string]string{"os": os}, nil).Files
				}
				w.pass(time.Duration(user.IntN(3000)) * time.Millisecond)
			}
			w.answerWith(accept)
			w.pass(20 * time.Second)
			w.retry()
			for _, c := range w.pass(20 * time.Second) {
				var number int
				if _, err := fmt.Sscan(c.Description, &number); err != nil || c.status != 201 {
					continue
				}
				if number < shown[c.Context] {
					t.Errorf("seed %d: verdict %d arrives after %d", seed, number, shown[c.Context])
				}
				shown[c.Context] = number
			}
			if fmt.Sprint(shown) != fmt.Sprint(newest) || len(w.pending()) > 0 {
				t.Errorf("seed %d: the commit shows %v, want %v; pending: %d", seed, shown, newest, w.pending())
			}
		})
	}
}

func TestOrderWithoutFaults(t *testing.T) {
	t.Parallel()
	simulate(t, github, accept, func(w *world) {
		old := w.verdict(catalog.StateFailed, nil, nil)
		w.verdict(catalog.StateGood, nil, nil)
		if got := w.accepted(time.Second); got != "failure success" {
			t.Errorf("statuses %q, want both in their order", got)
		}
		if r, err := w.worker.SendTest(w.t.Context(), "n1", "", &old); err != nil || r[0].Err != nil || w.accepted(0) != "failure success success" {
			t.Errorf("SendTest of the older package = %v, %v, statuses %q, want the commit to stay green", r, err, w.accepted(0))
		}
	})
}

// TestOutdated checks which newer packages replace a failed status that is retried.
func TestOutdated(t *testing.T) {
	t.Parallel()
	type labels = map[string]string
	onMain := github
	onMain.Branch = "main"
	for _, tt := range []struct {
		name     string
		rule     catalog.NotifyRule
		newer    labels
		pipeline int64
		replaces bool
	}{
		{"same build", github, labels{"repo": "Example/App", "branch": "next"}, 0, true},
		{"merge of the commit", github, labels{"commit": strings.Repeat("c", 40), "head": commit}, 0, true},
		{"other commit", github, labels{"commit": strings.Repeat("c", 40)}, 0, false},
		{"other repository", github, labels{"repo": "example/fork"}, 0, false},
		{"other platform", github, labels{"os": "linux"}, 0, false},
		{"branch without a status", onMain, labels{"branch": "next"}, 0, false},
		{"part of a failed build", github, labels{catalog.LabelLeftOut: "1"}, 0, false},
		{"same pipeline", gitlab, nil, 7, true},
		{"other pipeline", gitlab, nil, 8, false},
	} {
		simulate(t, tt.rule, always(reply{status: 404}), func(w *world) {
			w.verdict(catalog.StateFailed, labels{"branch": "main"}, inPipeline(7))
			w.pass(time.Second)
			w.answerWith(accept)
			w.verdict(catalog.StateGood, tt.newer, inPipeline(tt.pipeline))
			w.pass(time.Second)
			w.retry()
			w.lead()
			if got := w.accepted(time.Second); strings.Contains(got, "fail") == tt.replaces || len(w.pending()) > 0 {
				t.Errorf("%s: statuses %q, pending %d, want the older status skipped: %t", tt.name, got, w.pending(), tt.replaces)
			}
		})
	}
}

// TestWithdrawnVerdict checks that a failed package does not become green while it is validated again.
func TestWithdrawnVerdict(t *testing.T) {
	t.Parallel()
	simulate(t, github, accept, func(w *world) {
		w.verdict(catalog.StateCommitted, nil, nil)
		if got := w.accepted(time.Second); got != "failure" {
			t.Errorf("statuses %q, want a failure", got)
		}
		w.wantAllSent()
	})
}

// hookEvents returns the verdicts that a webhook has accepted, by their numbers. An outdated one has a star.
func hookEvents(calls []call) string {
	var events []string
	for _, c := range calls {
		var e notify.Event
		if json.Unmarshal([]byte(c.body), &e) != nil || c.status != http.StatusCreated {
			continue
		}
		text := fmt.Sprint(e.Files)
		if e.Outdated && strings.Contains(e.Text, "(outdated)") {
			text += "*"
		}
		events = append(events, text)
	}
	return strings.Join(events, " ")
}

// refusing returns a webhook that responds with status to the verdicts up to a number.
func refusing(status, last int) func(call) reply {
	return func(c call) reply {
		var e notify.Event
		if json.Unmarshal([]byte(c.body), &e) == nil && e.Files <= last {
			return reply{status: status}
		}
		return reply{}
	}
}

func TestRejectedMessageHoldsItsSeriesForAnHour(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range map[string]func(*world){
		"nothing":     func(*world) {},
		"new leaders": (*world).lead,
		"retries":     (*world).retry,
	} {
		simulate(t, hook("chat", "https://chat.example"), refusing(http.StatusInternalServerError, 3), func(w *world) {
			for range 4 {
				w.verdict(catalog.StateFailed, nil, nil)
			}
			w.verdict(catalog.StateFailed, map[string]string{"branch": "other"}, nil)
			for range 5 {
				w.pass(11 * time.Minute)
				meanwhile(w)
			}
			if got := hookEvents(w.pass(0)); got != "5" {
				t.Errorf("%s: accepted %q after 55 minutes, want only the other branch", name, got)
			}
			if got := hookEvents(w.pass(5 * time.Minute)); got != "5 4" {
				t.Errorf("%s: accepted %q after an hour, want the end of the series too", name, got)
			}
			w.answerWith(accept)
			w.lead()
			w.retry()
			if got := hookEvents(w.pass(time.Minute)); got != "5 4 1* 2* 3*" {
				t.Errorf("%s: accepted %q, want the overtaken ones as outdated", name, got)
			}
			w.wantAllSent()
		})
	}
}

func TestRejectionAfterLongOutageKeepsOrder(t *testing.T) {
	t.Parallel()
	simulate(t, hook("chat", "https://chat.example"), always(reply{status: http.StatusServiceUnavailable}), func(w *world) {
		w.verdict(catalog.StateFailed, nil, nil)
		w.verdict(catalog.StateGood, nil, nil)
		w.pass(2 * time.Hour)
		w.answerWith(refusing(http.StatusInternalServerError, 1))
		w.pass(10 * time.Minute)
		w.answerWith(accept)
		if got := hookEvents(w.pass(20 * time.Minute)); got != "1 2" {
			t.Errorf("accepted %q, want both in order", got)
		}
	})
}

// TestUnavailableForOneMessage checks a receiver that claims to be down whenever it gets one particular message.
func TestUnavailableForOneMessage(t *testing.T) {
	t.Parallel()
	simulate(t, hook("chat", "https://chat.example"), refusing(http.StatusBadGateway, 1), func(w *world) {
		w.verdict(catalog.StateFailed, nil, nil)
		w.verdict(catalog.StateGood, nil, nil)
		for range 70 {
			w.verdict(catalog.StateGood, map[string]string{"branch": "other"}, nil)
			w.pass(time.Minute)
		}
		if got := w.pending(); len(got) == 0 || got[0] != 1 || slices.Contains(got, 2) {
			t.Errorf("pending %d, want the first message but not the second", got)
		}
	})
}

func TestOvertakenAfterRetry(t *testing.T) {
	t.Parallel()
	rule := hook("chat", "https://chat.example")
	rule.On = append([]catalog.Outcome{catalog.OutcomeAlarm}, everything...)
	simulate(t, rule, always(reply{status: http.StatusNotFound}), func(w *world) {
		w.verdict(catalog.StateFailed, nil, nil)
		w.raise(catalog.AlarmDiskFull, "full")
		w.raise(catalog.AlarmDiskSlow, "slow")
		w.clearAlarms()
		before := len(w.pass(time.Minute))
		w.answerWith(accept)
		w.verdict(catalog.StateGood, nil, nil)
		w.raise(catalog.AlarmDiskFull, "full again")
		w.pass(time.Minute)
		w.lead()
		w.retry()
		var titles []string
		for _, c := range w.pass(time.Minute)[before+2:] {
			title, _, _ := strings.Cut(w.decode(c).Text, "\n")
			titles = append(titles, title)
		}
		slices.Sort(titles)
		want := []string{"ALARM disk-slow on n1 (already cleared)", "CLEARED disk-slow on n1", "failed: app 1 (outdated)"}
		if !slices.Equal(titles, want) || len(w.pending()) > 0 {
			t.Errorf("the retry sent %q, and left %d, want %q", titles, w.pending(), want)
		}
	})
}

// TestChangeDuringRequestLosesNothing changes something while a webhook is being called and the email has to wait.
func TestChangeDuringRequestLosesNothing(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*world){
		"retry": (*world).retry,
		"setting": func(w *world) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.settings.MailFrom = "other@corp.example"
		},
	} {
		simulate(t, hook("chat", "https://chat.example"), always(reply{after: 5 * time.Second}), func(w *world) {
			w.mu.Lock()
			w.settings.MailTo = []string{"a@corp.example"}
			w.mu.Unlock()
			for range 3 {
				w.verdict(catalog.StateFailed, nil, nil)
				w.pass(2 * time.Second)
				change(w)
				w.pass(10 * time.Second)
			}
			if got := hookEvents(w.pass(0)); got != "1 2 3" || len(w.pending()) != 3 {
				t.Errorf("%s: the webhook got %q, and %d are pending, want all three to wait for the relay", name, got, w.pending())
			}
		})
	}
}

func TestRejectionsBackOff(t *testing.T) {
	t.Parallel()
	simulate(t, hook("chat", "https://chat.example"), always(reply{status: http.StatusInternalServerError}), func(w *world) {
		w.good("example/app")
		var seconds []int
		for _, c := range w.pass(40 * time.Second) {
			seconds = append(seconds, int(c.at.Seconds()))
		}
		if want := []int{1, 2, 4, 8, 16, 32}; !slices.Equal(seconds, want) {
			t.Errorf("requests in the seconds %d, want %d", seconds, want)
		}
	})
}
