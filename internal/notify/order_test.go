package notify_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"symkeep/internal/catalog"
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
		last := w.verdict(catalog.StateGood, nil, nil)
		if got := w.accepted(time.Second); got != "failure success" {
			t.Errorf("statuses %q, want both in their order", got)
		}
		if r, err := w.worker.SendTest(w.t.Context(), "n1", "", &old); err != nil || !strings.Contains(fmt.Sprint(r), "newer verdict") {
			t.Errorf("SendTest of the older package = %v, %v, want a refusal", r, err)
		}
		if r, err := w.worker.SendTest(w.t.Context(), "n1", "", &last); err != nil || r[0].Err != nil {
			t.Errorf("SendTest of the newer package = %v, %v, want success", r, err)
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
		if got := w.accepted(time.Second); got != "" {
			t.Errorf("statuses %q, want none", got)
		}
		w.wantAllSent()
	})
}
