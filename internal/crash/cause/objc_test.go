package cause_test

import (
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/cause"
)

func TestExceptionBacktrace(t *testing.T) {
	for _, tt := range []struct {
		reason  string
		crashed *int
		want    string
	}{
		{"EXC_BREAKPOINT (SIGTRAP)", new(1), "uncaught exception"},
		{"EXC_BAD_INSTRUCTION (SIGILL)", new(1), "uncaught exception"},
		{"EXC_BAD_ACCESS (SIGSEGV)", new(1), ""},
		{"NSError", nil, ""}, // Crashlytics also exports exceptions that were not fatal
	} {
		frames := []api.Frame{{Place: api.Place{Function: "pay"}}}
		s := api.Stacks{System: api.SystemInfo{CPU: "arm64"}, Info: api.CrashInfo{Type: tt.reason, Thread: tt.crashed},
			Threads: []api.Stack{{Name: api.LastException, Frames: frames}, {Frames: frames}}}
		if got := cause.Of(api.Cause{}, &s).String(); got != tt.want {
			t.Errorf("%s: cause %q, want %q", tt.reason, got, tt.want)
		}
	}
}
