package requestlog_test

import (
	"net/netip"
	"strconv"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/serve/requestlog"
)

func TestRequests(t *testing.T) {
	var r requestlog.Requests
	now := time.Unix(1_800_000_000, 0)
	here, there := netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("10.0.0.1")
	if r.Watching() || (*requestlog.Requests)(nil).Watching() {
		t.Error("requests are remembered although nobody asked for them")
	}
	if got := r.Watch(netip.MustParseAddr("::1"), "", now); len(got) != 0 || !r.Watching() {
		t.Errorf("first Watch = %v, Watching %t", got, r.Watching())
	}
	for i := range 60 {
		r.Add(here, api.DebuggerRequest{Time: now, Path: strconv.Itoa(i)})
		r.Add(there, api.DebuggerRequest{Time: now, Path: "other"})
	}
	if got := r.Watch(here, "", now); len(got) != 50 || got[0].Path != "10" || got[49].Path != "59" {
		t.Errorf("%d requests are remembered, want the last 50 of the loopback", len(got))
	}
	if got := r.Watch(there, "", now); len(got) != 0 {
		t.Errorf("requests from an address that nobody watched: %v", got)
	}
	now = now.Add(api.DebuggerTestTime + time.Second)
	r.Add(here, api.DebuggerRequest{Time: now})
	if r.Watching() {
		t.Error("requests are remembered although nobody asks any more")
	}
	if got := r.Watch(here, "", now); len(got) != 0 {
		t.Errorf("after the test there are still %d requests", len(got))
	}
}

func TestEachTestHasItsOwnStart(t *testing.T) {
	var r requestlog.Requests
	start, here := time.Unix(1_800_000_000, 0), netip.MustParseAddr("127.0.0.1")
	after := func(seconds time.Duration) time.Time { return start.Add(seconds * time.Second) }
	r.Watch(here, "first", start)
	r.Add(here, api.DebuggerRequest{Time: after(1)})
	if got := r.Watch(here, "second", after(2)); len(got) != 0 {
		t.Errorf("a new test has the earlier requests %v", got)
	}
	r.Add(here, api.DebuggerRequest{Time: after(3)})
	for id, want := range map[string]int{"first": 2, "second": 1, "": 2} {
		if got := r.Watch(here, id, after(5)); len(got) != want || got[want-1].AgeMillis != 2000 {
			t.Errorf("test %q has the requests %v, want %d, the last of them 2 seconds old", id, got, want)
		}
	}
}

func TestRefusalOutlastsOtherRequests(t *testing.T) {
	var r requestlog.Requests
	now, here := time.Unix(1_800_000_000, 0), netip.MustParseAddr("127.0.0.1")
	r.Watch(here, "test", now)
	r.Add(here, api.DebuggerRequest{Time: now, Path: "challenged", Status: 401})
	r.Add(here, api.DebuggerRequest{Time: now, Path: "challenged", Status: 200})
	r.Add(here, api.DebuggerRequest{Time: now, Path: "refused", Status: 406})
	for i := range 2 * api.MaxDebuggerRequests {
		r.Add(here, api.DebuggerRequest{Time: now, Path: strconv.Itoa(i), Status: 404})
	}
	if got := r.Watch(here, "test", now); len(got) != api.MaxDebuggerRequests || got[0].Path != "refused" || got[1].Status != 404 {
		t.Errorf("requests = %v, want the refusal and the latest ones", got)
	}
}
