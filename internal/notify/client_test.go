package notify_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/notify"
)

// TestRedirects follows docs.github.com, "Best practices for using the REST API", "Follow redirects".
func TestRedirects(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		api      string
		status   int
		location string
		refusal  string // empty if the redirect is followed
	}{
		{"https://api.example", 307, "https://api.example/repositories/42", ""},
		{"https://api.example", 301, "/repositories/42", ""},
		{"https://api.example", 302, "https://API.example:443/repositories/42", ""},
		{"http://api.example", 308, "https://api.example/repositories/42", ""},
		{"https://api.example", 307, "http://api.example/" + token, "not following the redirect to http://api.example;"},
		{"https://api.example", 307, "https://api.example:8443/", "not following the redirect to https://api.example:8443"},
		{"https://api.example", 307, "//www.api.example/", "not following the redirect to https://www.api.example"},
		{"https://api.example", 307, "", "no valid target"},
		{"https://api.example", 307, "/%zz" + token, "no valid target"},
		{"https://api.example", 303, "/result", "303 See Other"},
	} {
		rule := github
		rule.API = tt.api
		simulate(t, rule, first(reply{status: tt.status, header: headers{"Location": tt.location}}), func(w *world) {
			w.good("example/old")
			calls := w.pass(5 * time.Second)
			if tt.refusal != "" {
				if w.wantAlarm(tt.refusal); len(calls) != 1 {
					t.Errorf("redirect to %q: %d requests, want 1", tt.location, len(calls))
				}
				return
			}
			w.wantAllSent()
			if len(calls) != 2 || !strings.HasSuffix(calls[1].url, "/repositories/42") || calls[1].body != calls[0].body || calls[1].header.Get("Authorization") != "Bearer "+token {
				t.Errorf("redirect to %q: requests %+v, want the same request at the target", tt.location, calls)
			}
		})
	}
}

// TestWebhookBehindLogin checks that the page of a login does not count as the answer of a webhook.
func TestWebhookBehindLogin(t *testing.T) {
	t.Parallel()
	for text, accepted := range map[string]bool{"ok": true, "\n<!DOCTYPE html>\n<title>Sign in</title>": false, `<html lang="en">`: false} {
		serve := func(c call) reply {
			if c.n == 1 {
				return reply{status: 302, header: headers{"Location": "/next"}}
			}
			return reply{status: 200, text: text, header: headers{"Content-Type": "text/html"}}
		}
		simulate(t, hook("chat", "https://chat.example/hook"), serve, func(w *world) {
			w.good("example/app")
			if w.pass(5 * time.Second); accepted {
				w.wantAllSent()
			} else {
				w.wantAlarm("redirects to a web page")
			}
		})
	}
}

// TestRefusals checks that the alarm about a permanent error says what is wrong.
func TestRefusals(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		rule  catalog.NotifyRule
		reply reply
		alarm string
	}{
		{github, reply{status: 307, header: headers{"Location": "/again"}}, "more than 5 redirects"},
		{github, reply{status: 200, header: headers{"Content-Type": "text/html; charset=utf-8"}}, "returned a web page"},
		{github, reply{status: 403, text: "Resource not accessible by personal access token", header: headers{"X-RateLimit-Remaining": "4711", "X-RateLimit-Reset": "60"}}, "not accessible"},
		{gitlab, reply{status: 403, text: `{"message":"403 Forbidden"}`}, "the Maintainer role"},
		{gitlab, reply{status: 405, text: `{"message":"Non GET methods are not allowed for moved projects"}`}, "update the project path"},
		{hook("chat", "https://chat.example/{secret}"), reply{status: 404, text: "Cannot POST /" + token}, "Cannot POST /{secret}"},
	} {
		simulate(t, tt.rule, always(tt.reply), func(w *world) {
			w.good("example/app")
			w.pass(5 * time.Second)
			if w.wantAlarm(tt.alarm); w.notices[0].State != catalog.NoticeDropped {
				t.Errorf("after %+v: notice %+v, want it given up", tt.reply, w.notices[0])
			}
		})
	}
}

// TestWaits checks the time of the second request. The answers follow RFC 9110, 10.2.3, docs.github.com, "Rate limits for
// the REST API", and docs.gitlab.com, "User and IP rate limits" and "External commit statuses".
func TestWaits(t *testing.T) {
	t.Parallel()
	server := time.Date(2026, 5, 17, 8, 30, 0, 0, time.UTC) // far from the clock of the leader
	date, reset := server.Format(http.TimeFormat), fmt.Sprint(server.Unix()+300)
	const secondary = `{"message":"You have exceeded a secondary rate limit."}`
	for _, tt := range []struct {
		reply   reply
		seconds time.Duration
	}{
		{reply{status: 403, text: secondary, header: headers{"Retry-After": "120", "X-RateLimit-Remaining": "4711", "X-RateLimit-Reset": reset, "Date": date}}, 120},
		{reply{status: 403, text: secondary, header: headers{"X-RateLimit-Remaining": "4711", "X-RateLimit-Reset": reset, "Date": date}}, 60},
		{reply{status: 403, header: headers{"X-RateLimit-Remaining": "0", "X-RateLimit-Reset": reset, "Date": date}}, 300},
		{reply{status: 429, header: headers{"RateLimit-Reset": reset, "Date": date}}, 300},
		{reply{status: 429, header: headers{"RateLimit-Remaining": "0", "RateLimit-Reset": "45"}}, 45},
		{reply{status: 503, header: headers{"Retry-After": server.Add(90 * time.Second).Format(http.TimeFormat), "Date": date}}, 90},
		{reply{status: 500, header: headers{"Retry-After": "30"}}, 30},
		{reply{status: 429, header: headers{"Retry-After": "99999999999999999999"}}, 3600},
		{reply{status: 429, header: headers{"Retry-After": "-5"}}, 1},
		{reply{status: 429, header: headers{"Retry-After": "soon"}}, 1},
		{reply{status: 409, text: `{"message":"Another update to this commit status is in progress"}`}, 1},
	} {
		for _, rule := range []catalog.NotifyRule{github, hook("chat", "https://chat.example")} {
			simulate(t, rule, first(tt.reply), func(w *world) {
				w.good("example/app")
				want := tt.seconds * time.Second
				if calls := w.pass(want + 5*time.Second); len(calls) != 2 || (calls[1].at-calls[0].at-want).Truncate(2*time.Second) != 0 || calls[1].at-calls[0].at < want {
					t.Errorf("%s after %+v: requests %+v, want the second after %v", rule.Name, tt.reply, calls, want)
				}
				w.wantAllSent()
			})
		}
	}
}

func FuzzWait(f *testing.F) {
	f.Add("120", "Sun, 17 May 2026 08:30:00 GMT")
	f.Add("NaN", "")
	f.Add("1e400", "x")
	f.Add("Fri, 31 Dec 9999 23:59:59 GMT", "Mon, 01 Jan 0001 00:00:00 GMT")
	f.Fuzz(func(t *testing.T, value, date string) {
		if got := notify.WaitOf(http.Header{"Retry-After": {value}, "Date": {date}}, "Retry-After"); got < 0 || got > time.Hour {
			t.Errorf("wait for %q at %q = %v, want 0 to 1h", value, date, got)
		}
	})
}

// TestRateLimitOfToken checks that a rate limit stops all repositories, and that its repetition doubles the wait.
func TestRateLimitOfToken(t *testing.T) {
	t.Parallel()
	simulate(t, github, always(reply{status: 403, text: "You have exceeded a secondary rate limit"}), func(w *world) {
		w.good("example/a")
		w.pass(5 * time.Second)
		w.good("example/b")
		w.good("example/c")
		var minutes []int
		for _, c := range w.pass(8 * time.Minute) {
			minutes = append(minutes, int(c.at.Minutes()))
		}
		if want := []int{0, 1, 3, 7}; !slices.Equal(minutes, want) {
			t.Errorf("requests in the minutes %d, want %d", minutes, want)
		}
		w.answerWith(accept)
		w.retry()
		w.pass(2 * time.Second)
		w.wantAllSent()
	})
}

func TestWaitOutlastsLeader(t *testing.T) {
	t.Parallel()
	simulate(t, github, first(reply{status: 429, header: headers{"Retry-After": "120"}}), func(w *world) {
		w.good("example/app")
		w.pass(5 * time.Second)
		w.lead()
		if calls := w.pass(2 * time.Minute); len(calls) != 2 || calls[1].at < 2*time.Minute {
			t.Errorf("requests %+v, want the second after two minutes", calls)
		}
	})
}

// TestExpiredToken checks that a 401 raises an alarm, causes few requests, and loses no status.
func TestExpiredToken(t *testing.T) {
	t.Parallel()
	simulate(t, github, always(reply{status: 401, text: `{"message":"Bad credentials"}`}), func(w *world) {
		for i := range 10 {
			w.good(fmt.Sprint("example/", i))
		}
		before := len(w.pass(5 * time.Minute))
		if n := len(w.pass(5*time.Minute)) - before; n > 5 {
			t.Errorf("%d requests in five minutes, want one a minute", n)
		}
		w.wantFailing(`the secret "github" is wrong or has expired`)
		w.answerWith(accept)
		if got := strings.Count(w.accepted(2*time.Minute), "success"); got != 10 {
			t.Errorf("%d statuses with the new token, want 10", got)
		}
		w.wantAllSent()
	})
}

func TestRepositoriesAreApart(t *testing.T) {
	t.Parallel()
	for _, trouble := range []reply{{status: 503}, {status: 503, header: headers{"Retry-After": "600"}}, {status: 500}, {status: 404}, {after: time.Hour}} {
		serve := func(c call) reply {
			if strings.Contains(c.url, "/broken") {
				return trouble
			}
			return reply{}
		}
		simulate(t, github, serve, func(w *world) {
			for i := range 40 {
				w.good(fmt.Sprint("example/broken", i%5))
			}
			for i := range 3 {
				w.good("example/app")
				if got := w.accepted(time.Second); strings.Count(got, "success") != i+1 {
					t.Errorf("beside %+v: statuses %q after a second, want %d", trouble, got, i+1)
				}
				w.pass(20 * time.Second)
			}
		})
	}
}
