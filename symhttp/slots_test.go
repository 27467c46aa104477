package symhttp_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/symid"
	"symkeep/internal/sys/admission"
	"symkeep/symhttp/profiler"
)

// TestWaitingRequests fills all slots of a route with requests that wait, and expects an answer to another request at once.
func TestWaitingRequests(t *testing.T) {
	const crashes, profiles = "/api/v1/symbolicate", "/symbolicate/v5"
	post := func(path, body string) string {
		return request("POST", path, fmt.Sprint("Content-Length: ", len(body))) + body
	}
	profile := func(name string, frames int) string {
		return post(profiles, fmt.Sprintf(`{"memoryMap": [[%q, "%033d"]], "stacks": [[%s[0, 2]]]}`, name, 10, strings.Repeat("[0, 1],", frames)))
	}
	unfinished := func(path string) string { return request("POST", path, "Transfer-Encoding: chunked") + "2\r\n{ \r\n" }
	large := post(crashes, `{"notes": ["`+strings.Repeat("n", 512<<10)+`"], "threads": [`+strings.Repeat("{},", 9000)+"{}]}")
	for name, tt := range map[string]struct {
		slots          int
		waiting, other string
	}{
		"senders of crashes":         {admission.SmallSlots, unfinished(crashes), post(crashes, "{}")},
		"readers of large stacks":    {admission.LargeSlots, large, large},
		"senders of profiles":        {admission.SmallSlots, unfinished(profiles), profile("app", 1)},
		"readers of profiles":        {admission.SmallSlots, profile("app", 1000), profile("app", 1)},
		"profiles for an upstream":   {admission.SmallSlots, profile("endless", 1), profile("app", 1)},
		"sender of a retention rule": {1, unfinished("/api/v1/cluster/retention/preview"), post("/api/v1/cluster/retention/preview", "{}")},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				p := newWorld(t).public(t)
				p.Profiler = profiler.New(func(_ context.Context, name string, _ symid.DebugID) (profiler.Module, error) {
					if name == "endless" {
						<-t.Context().Done()
					}
					return profiledModule{name, make(chan struct{}, 1)}, nil
				})
				addr := start(t, testConfig(), p)
				for range tt.slots {
					dial(t, addr).send(t, tt.waiting)
				}
				synctest.Wait()
				begun, c := time.Now(), dial(t, addr)
				c.send(t, tt.other)
				if a, err := c.receive("POST"); err != nil || a.StatusCode != 200 || time.Since(begun) > time.Second {
					t.Errorf("other request = %.200s, %v after %v, want an answer at once", a.body, err, time.Since(begun))
				}
			})
		})
	}
}
