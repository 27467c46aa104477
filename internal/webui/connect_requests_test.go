package webui

import (
	"fmt"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

func TestConnectTestResult(t *testing.T) {
	const waiting, good, bad = "Waiting for a request", "can reach this server", "a request failed"
	start := time.Now().Add(-time.Minute)
	at := func(second int, path string, status int) api.DebuggerRequest {
		clock := start.Add(-time.Duration(status) * time.Minute) // every node has another time
		return api.DebuggerRequest{Time: clock, AgeMillis: int64(60-second) * 1000, Path: path, Status: status}
	}
	withheld := at(5, "source", 404)
	withheld.Withheld = api.WithheldSource
	for _, tt := range []struct {
		name        string
		latestFirst []api.DebuggerRequest
		want        string
	}{
		{"no request", nil, waiting},
		{"a wrong token", []api.DebuggerRequest{at(5, "a", 406)}, bad},
		{"a probe after the refusal", []api.DebuggerRequest{at(6, "probe", 404), at(5, "a", 401)}, bad},
		{"a reset", []api.DebuggerRequest{at(5, "a", 0)}, bad},
		{"withheld source code", []api.DebuggerRequest{withheld, at(5, "a", 200)}, bad},
		{"the remedy for it", []api.DebuggerRequest{withheld}, "source access. Start the debugger with <code>symkeep debug"},
		{"a token on request", []api.DebuggerRequest{at(5, "a", 200), at(5, "a", 401)}, good},
		{"a corrected token", []api.DebuggerRequest{at(30, "a", 200), at(5, "a", 401)}, good},
		{"a later miss", []api.DebuggerRequest{at(30, "vdso", 404), at(5, "a", 406)}, bad},
		{"another product", []api.DebuggerRequest{{Path: "a", Status: 404, Withheld: api.WithheldScope}}, "scope excludes the file"},
		{"an ignored token", []api.DebuggerRequest{{Path: "a", Status: 200, TokenError: "it was revoked"}}, "failed:</strong> invalid token: it was revoked"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFakeAPI(catalog.RoleOperator, catalog.StateGood)
			f.answers["GET /api/v1/debugger-requests"] = api.DebuggerRequests{Requests: tt.latestFirst, Silent: []string{"n2"}}
			test := fmt.Sprint("?test=", start.UnixMilli())
			wantPage(t, f.visit("GET", connectPath+test), 200, tt.want, "n2 is not responding")
			if !f.wasAsked("GET /api/v1/debugger-requests" + test) {
				t.Errorf("the page asks %q, want only the requests of its test", f.asked)
			}
		})
	}
}

func TestStartTest(t *testing.T) {
	wantPage(t, beforeLogin(api.AccessOpen).visit("GET", connectPath+"/test?sources=1"), 303, "/ui/login?next=%2Fui%2Fconnect%2Ftest%3Fsources%3D1")
	wantPage(t, wellAPI().visit("GET", connectPath+"/test?sources=1"), 303, "/ui/connect?sources=1&amp;test=", "#test")
}
