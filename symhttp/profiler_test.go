package symhttp_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/symid"
	"symkeep/symhttp/debugger"
	"symkeep/symhttp/profiler"
)

// A profiledModule has one function with a long name, which has one inlined call.
type profiledModule struct {
	name   string
	closed chan<- struct{}
}

func (m profiledModule) Found() bool     { return m.name == "app" }
func (m profiledModule) Problem() string { return "" }
func (m profiledModule) Close()          { m.closed <- struct{}{} }

func (m profiledModule) Lookup(context.Context, uint64) (addrmap.Location, error) {
	return addrmap.Location{Function: strings.Repeat("f", 8<<10), File: "a.c", Inlines: []addrmap.Inline{{File: "a.h"}}}, nil
}

func (m profiledModule) Source(_ context.Context, path string) ([]byte, error) {
	if path == "a.c" {
		return nil, fmt.Errorf("not pushed: %w", catalog.ErrNotFound)
	}
	return []byte("text of " + path), nil
}

func TestProfiler(t *testing.T) {
	t.Parallel()
	const page, id = "https://profiler.firefox.com", "0123456789ABCDEF0123456789ABCDEF0"
	var opened atomic.Int32
	closed := make(chan struct{}, 100)
	w := newWorld(t)
	w.access.Debuggers = true
	token := "/t/" + w.grant(access.Debugger, catalog.RoleReader)
	p := w.public(t)
	p.Origins = debugger.Origins{page}
	p.Profiler = profiler.New(func(_ context.Context, name string, _ symid.DebugID) (profiler.Module, error) {
		if name == "undecided" {
			return nil, catalog.ErrUnavailable
		}
		opened.Add(1)
		return profiledModule{name, closed}, nil
	})
	addr := start(t, testConfig(), p)

	frames := func(name string, n int) string {
		return fmt.Sprintf(`{"memoryMap": [[%q, %q]], "stacks": [[%s[0, 2]]]}`, name, id, strings.Repeat("[0, 1],", n-1))
	}
	source := func(name, file string) string {
		return fmt.Sprintf(`{"debugName": %q, "debugId": %q, "moduleOffset": "0x1", "file": %q}`, name, id, file)
	}
	for _, tt := range []struct {
		path, body string
		status     int
		want       string
	}{
		{"/symbolicate/v5", frames("app", 1), 401, "token"},
		{"/source/v1", source("app", "a.h"), 401, "token"},
		{token + "/symbolicate/v5", frames("app", 1), 200, `"app/` + id + `":true`},
		{token + "/symbols/symbolicate/v5", frames("other", 1), 200, `"other/` + id + `":false`},
		{token + "/symbolicate/v5", frames("app", 200), 200, `{"frame":199,"module":"app","module_offset":"0x2"`}, // streamed
		{token + "/symbolicate/v5", frames("undecided", 1), 503, "undecided"},
		{token + "/symbolicate/v5", "{}", 400, "memoryMap"},
		{token + "/source/v1", source("app", "a.h"), 200, `{"symbolsLastModified":null,"sourceLastModified":null,"file":"a.h","source":"text of a.h"}`},
		{token + "/source/v1", source("app", "a.c"), 200, `{"error":"not pushed`},
		{token + "/source/v1", source("app", "b.h"), 200, `not compiled from this file`},
		{token + "/source/v1", source("other", "a.h"), 200, `no symbols`},
		{token + "/source/v1", `{"moduleOffset": 1}`, 200, `{"error":"the request body is not`},
		{token + "/source/v1", source("undecided", "a.h"), 503, "undecided"},
	} {
		c := dial(t, addr)
		c.send(t, request("POST", tt.path, "Origin: "+page, "Content-Type: text/plain", fmt.Sprint("Content-Length: ", len(tt.body)))+tt.body)
		a, err := c.receive("POST")
		if err != nil || a.StatusCode != tt.status || !strings.Contains(string(a.body), tt.want) || a.Header.Get("Access-Control-Allow-Origin") != page {
			t.Errorf("POST %s with %.100s = %+v, %.300s, %v, want %d with %s for the page", tt.path, tt.body, a.Response, a.body, err, tt.status, tt.want)
		}
		c.Close()
	}
	for range opened.Load() {
		<-closed
	}

	ask(t, addr, "OPTIONS", "/symbolicate/v5", "Origin: "+page, "Access-Control-Request-Method: POST").
		want(t, 204, nil, map[string]string{"Access-Control-Allow-Origin": page, "Access-Control-Allow-Methods": "POST"})
	ask(t, addr, "POST", token+"/symbolicate/v5", "Content-Length: 2000000", "Expect: 100-continue").want(t, 100, nil, nil)
	wantRefusal(t, addr, token+"/symbolicate/v5", 413)
	wantRefusal(t, addr, "/symbolicate/v5", 401)
}
