package webui

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

// A connectTest shows whether requests of the visitor's debugger arrive.
type connectTest struct {
	Running bool
	From    string // address of the visitor
	Arrived int    // number of requests
	Refused bool   // the debugger does not accept the certificate
	Problem string // why a request failed; empty if none did
	Remedy  string // for Problem; may be empty

	Silent []string // nodes that did not respond
}

// startTest redirects to a page whose address contains the start time of the test, which is also its ID. A login comes first, because
// it would drop the fragment of that address.
func (u *UI) startTest(w http.ResponseWriter, r *http.Request) {
	if who, err := u.api.Identity(r.Context()); err != nil {
		u.fail(w, r, who, err)
		return
	}
	query := url.Values{"test": {strconv.FormatInt(time.Now().UnixMilli(), 10)}}
	if r.FormValue(withTokenParam) != "" {
		query.Set(withTokenParam, "1")
	}
	http.Redirect(w, r, connectPath+"?"+query.Encode()+"#test", http.StatusSeeOther)
}

// test lists the latest requests of the visitor's debugger, if the test is not too old.
func (u *UI) test(ctx context.Context, started string) (*connectTest, *Table, error) {
	t := &Table{ID: "requests", Caption: "Requests from your debugger", Columns: []string{"Time", "Answer", "Request", "Program", "Node"},
		Empty: "No requests have arrived yet."}
	milliseconds, err := strconv.ParseInt(started, 10, 64)
	if err != nil || time.Since(time.UnixMilli(milliseconds)) > api.DebuggerTestTime {
		return &connectTest{}, t, nil
	}
	got, err := u.api.DebuggerRequests(ctx, started)
	if err != nil {
		return nil, nil, err
	}
	for _, q := range got.Requests {
		if q.RefusedCertificate {
			continue
		}
		at := Cell{Text: q.Time.UTC().Format("15:04:05"), Data: q.Time.UTC().Format(time.RFC3339)} // all requests are recent
		request := text(q.Path)
		if q.Status == http.StatusNotFound {
			request.Link = keyPath(q.Path)
		}
		t.Rows = append(t.Rows, []Cell{at, answerOf(q), request, text(q.Client), text(q.Node)})
	}
	if len(t.Rows) >= api.MaxDebuggerRequests {
		t.Caption += ": only the latest " + render.Number(api.MaxDebuggerRequests) + " of each node"
	}
	test := &connectTest{Running: true, From: got.From, Silent: got.Silent, Arrived: len(t.Rows), Refused: refusesCertificate(got.Requests)}
	if q, ok := latestFailure(got.Requests); ok {
		test.Problem, test.Remedy = answerOf(q).Text, remedyFor(q)
	}
	return test, t, nil
}

// latestFailure returns the latest request that has failed. A request doesn't count if the debugger has repeated it
// since, as some do with a token after the server has asked for one. The list starts with the latest request.
func latestFailure(list []api.DebuggerRequest) (_ api.DebuggerRequest, ok bool) {
	repeated := map[string]bool{}
	for _, q := range list {
		if answerOf(q).Mark == "bad" && !q.RefusedCertificate && !repeated[q.Path] {
			return q, true
		}
		repeated[q.Path] = true
	}
	return api.DebuggerRequest{}, false
}

// remedyFor says what to do about a failed request, or returns "".
func remedyFor(q api.DebuggerRequest) string {
	switch {
	case q.TokenError != "":
		return "Check the token in your debugger's settings."
	case q.Withheld == api.WithheldScope:
		return "Ask an operator for a token that includes it."
	case q.Withheld != "" || asksForToken(q.Status):
		return "Start the debugger with `symkeep debug`, which sends the token of your login."
	}
	return ""
}

func asksForToken(status int) bool {
	return status == http.StatusUnauthorized || status == http.StatusForbidden || status == http.StatusNotAcceptable
}

// refusesCertificate reports whether the first and latest entry is a refusal, with no request at about the same time. gdb connects to
// all its servers at once, and closes the other connections when one server answers.
func refusesCertificate(list []api.DebuggerRequest) bool {
	return len(list) > 0 && !slices.ContainsFunc(list, func(q api.DebuggerRequest) bool {
		return !q.RefusedCertificate && timeBetween(q, list[0]) < time.Second
	})
}

func timeBetween(earlier, later api.DebuggerRequest) time.Duration {
	return time.Duration(earlier.AgeMillis-later.AgeMillis) * time.Millisecond
}

var withheldReasons = map[string]string{
	api.WithheldSource:   "source code needs a token with source access",
	api.WithheldUpstream: "no package has the file, and an upstream that may have it needs a token",
	api.WithheldEmbedded: "the file embeds source code, so it needs a token with source access",
	api.WithheldScope:    "the token's scope excludes the file",
}

// answerOf returns a cell with the meaning of an HTTP status for a debugger.
func answerOf(q api.DebuggerRequest) Cell {
	c := Cell{Data: strconv.Itoa(q.Status)}
	if q.TokenError != "" { // even if the file needed no token
		c.Text, c.Mark = "invalid token: "+q.TokenError, "bad"
		return c
	}
	if reason, ok := withheldReasons[q.Withheld]; ok {
		c.Text, c.Mark = reason, "bad"
		return c
	}
	if asksForToken(q.Status) {
		c.Text, c.Mark = "the request needs a token", "bad"
		return c
	}
	switch q.Status {
	case http.StatusOK, http.StatusPartialContent, http.StatusNotModified, http.StatusFound:
		c.Text, c.Mark = "served", "good"
	case http.StatusNotFound:
		c.Text, c.Mark = "not found", "warn"
	case 0:
		c.Text, c.Mark = "connection reset", "bad"
	default:
		c.Text, c.Mark = "status "+strconv.Itoa(q.Status), "bad"
	}
	return c
}
