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
)

func alarmHook(format catalog.WebhookFormat) catalog.NotifyRule {
	rule := hook("ops", "https://chat.example/ops")
	rule.On = []catalog.Outcome{catalog.OutcomeAlarm}
	rule.Format = format
	return rule
}

func (w *world) raise(code catalog.AlarmCode, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := alarmNotice(code, text)
	n.Seq = uint64(len(w.notices) + 1)
	n.Alarm.Index = n.Seq
	n.Alarm.Node = "n1"
	w.notices = append(w.notices, n)
	w.active = append(w.active, *n.Alarm)
}

func (w *world) clearAlarms() {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := catalog.Notice{Seq: uint64(len(w.notices) + 1), Kind: catalog.NoticeCleared, State: catalog.NoticePending, At: at}
	for _, a := range w.active {
		n.Cleared = append(n.Cleared, catalog.ClearedAlarm{Alarm: a})
	}
	w.notices = append(w.notices, n)
	w.active = nil
}

type alarmRequest struct {
	ID, Text, Outcome string
	Test              bool
	Alarms            []struct {
		ID     string
		Active bool
	}
}

func (w *world) decode(c call) (r alarmRequest) {
	w.t.Helper()
	if err := json.Unmarshal([]byte(c.body), &r); err != nil {
		w.t.Fatal(err)
	}
	return r
}

func TestAlarmWebhook(t *testing.T) {
	t.Parallel()
	simulate(t, alarmHook(""), accept, func(w *world) {
		w.good("example/app")
		w.raise(catalog.AlarmDiskFull, "<!channel> & 95 %")
		w.pass(time.Minute)
		w.clearAlarms()
		calls := w.pass(time.Minute)
		if len(calls) != 2 {
			t.Fatalf("requests = %+v, want two, and none about the package", calls)
		}
		raised, cleared := w.decode(calls[0]), w.decode(calls[1])
		const text = "ALARM disk-full on n1\n&lt;!channel&gt; &amp; 95 %\n`symkeep cluster status --server https://sym`\nhttps://sym/ui/cluster"
		if raised.Outcome != "alarm" || raised.Text != text || !raised.Alarms[0].Active {
			t.Errorf("first request = %+v, want an active alarm with the text %q", raised, text)
		}
		if cleared.Outcome != "alarm-cleared" || cleared.ID == raised.ID || cleared.Alarms[0].ID != raised.Alarms[0].ID {
			t.Errorf("second request = %+v, want a new message that clears %s", cleared, raised.Alarms[0].ID)
		}
		w.wantAllSent()

		if _, err := w.worker.SendTest(w.t.Context(), "n1", "ops", nil); err != nil {
			t.Fatal(err)
		}
		if test := w.decode(w.pass(0)[2]); !test.Test || test.Outcome != "alarm" {
			t.Errorf("test request = %+v, want a test alarm", test)
		}
	})
}

func TestOtherRulesGetNoAlarms(t *testing.T) {
	t.Parallel()
	for _, rule := range []catalog.NotifyRule{github, hook("chat", "https://chat.example")} {
		simulate(t, rule, accept, func(w *world) {
			w.raise(catalog.AlarmDiskFull, "95 %")
			w.clearAlarms()
			if calls := w.pass(time.Minute); len(calls) > 0 {
				t.Errorf("rule %s got %+v, want nothing", rule.Name, calls)
			}
			w.wantAllSent()
		})
	}
}

func TestAlarmRuleKeepsDefaultRecipients(t *testing.T) {
	rule := catalog.NotifyRule{On: []catalog.Outcome{catalog.OutcomeAlarm}, To: []string{"oncall@corp.example"}}
	s := catalog.Settings{MailTo: []string{"dev@corp.example"}, NotifyRules: []catalog.NotifyRule{rule}}
	if got := notify.Addresses(s, catalog.Package{}, catalog.OutcomeFailed); !slices.Equal(got, s.MailTo) {
		t.Errorf("recipients of a failure = %v, want %v", got, s.MailTo)
	}
}

// TestAlarmMessagesArriveInOrder lets an alarm flap while the webhook is slow and unreliable, and the leader changes.
func TestAlarmMessagesArriveInOrder(t *testing.T) {
	t.Parallel()
	for seed := range uint64(5) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		unreliable := func(call) reply {
			statuses := []int{http.StatusOK, http.StatusOK, http.StatusConflict, http.StatusBadGateway}
			return reply{status: statuses[rnd.IntN(len(statuses))], after: time.Duration(rnd.IntN(3000)) * time.Millisecond}
		}
		simulate(t, alarmHook(""), unreliable, func(w *world) {
			var want, got []string
			for i := range 4 {
				w.raise(catalog.AlarmDiskSlow, "slow")
				w.clearAlarms()
				want = append(want, fmt.Sprintf("%d.alarm@%s", 2*i+1, cluster), fmt.Sprintf("%d.alarm-cleared@%s", 2*i+2, cluster))
			}
			w.pass(10 * time.Second)
			w.lead()
			for _, c := range w.pass(20 * time.Minute) {
				if c.status == http.StatusOK {
					got = append(got, w.decode(c).ID)
				}
			}
			if !slices.Equal(slices.Compact(got), want) {
				t.Errorf("seed %d: the webhook accepted %v, want %v", seed, got, want)
			}
		})
	}
}

// TestAlarmCard compares with "Send Adaptive Cards using an Incoming Webhook" in the Teams documentation, and with the TextRun schema.
func TestAlarmCard(t *testing.T) {
	t.Parallel()
	const want = `{"type":"message","attachments":[{"contentType":"application/vnd.microsoft.card.adaptive","content":{` +
		`"$schema":"http://adaptivecards.io/schemas/adaptive-card.json","type":"AdaptiveCard","version":"1.2","body":[` +
		`{"type":"RichTextBlock","inlines":[{"type":"TextRun","text":"ALARM disk-full on n1","weight":"bolder","color":"attention"}]},` +
		`{"type":"RichTextBlock","inlines":[{"type":"TextRun","text":"/srv/_data_ is full"}]},` +
		`{"type":"RichTextBlock","inlines":[{"type":"TextRun","text":"symkeep cluster status --server https://sym","fontType":"monospace"}]}],` +
		`"actions":[{"type":"Action.OpenUrl","title":"View cluster","url":"https://sym/ui/cluster"}]}}]}`
	simulate(t, alarmHook(catalog.FormatTeams), accept, func(w *world) {
		w.raise(catalog.AlarmDiskFull, "/srv/_data_ is full")
		if calls := w.pass(time.Minute); len(calls) != 1 || calls[0].body != want {
			t.Errorf("requests = %+v, want %s", calls, want)
		}
	})
}

func TestLongAlarmKeepsItsLink(t *testing.T) {
	t.Parallel()
	simulate(t, alarmHook(catalog.FormatText), accept, func(w *world) {
		w.raise(catalog.AlarmShare, strings.Repeat("<", 2000))
		text := w.decode(w.pass(time.Minute)[0]).Text
		if len(text) > 2000 || !strings.HasSuffix(text, "\nhttps://sym/ui/cluster") {
			t.Errorf("text = %q, want at most 2000 bytes that end with the link", text)
		}
	})
}
