package signature

import (
	"strings"
	"testing"

	"symkeep/internal/api"
)

// Users track bugs by signature ID, so the strings that are hashed into an ID must not be reworded.
func TestFrozenIDs(t *testing.T) {
	for name, tt := range map[string]struct{ reason, stack, want string }{
		"ordinary":            {segv, "a b c d", "ea7fb08b7a2d"},
		"no symbols":          {segv, ". .. ...", "4f715690522d"},
		"no application code": {abort, "~ ~~", "9f6d1be2d90e"},
		"shared code":         {segv, "boost::a boost::b boost::c pay main", "cc164a10ed44"},
		"stack overflow":      {"EXCEPTION_STACK_OVERFLOW", strings.Repeat("a b ", 20), "3cec417d3c55"},
		"out of memory":       {abort, "~ std::__throw_bad_alloc grow main", "01f166253095"},
	} {
		if got := stacksOf(tt.reason, tt.stack).Signature.ID; got != tt.want {
			t.Errorf("%s: ID = %s, want %s", name, got, tt.want)
		}
	}
}

func TestFrozenHangID(t *testing.T) {
	s := stacksOf(abort, "~pthread_mutex_lock pay main")
	s.Info.Cause.Kind = api.CauseHang
	crash := &api.Crash{Info: s.Info, Modules: []api.CrashModule{{Name: "app"}, {Name: "libc.so.6"}}}
	const want = "d46ab6995ba7"
	if got := Of(crash, s); got.Cause != api.CauseHang || got.ID != want {
		t.Errorf("cause %q: ID = %s, want %s for a hang", got.Cause, got.ID, want)
	}
}
