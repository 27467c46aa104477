package render_test

import (
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

func TestHeadlineOfFaults(t *testing.T) {
	access := api.Cause{Kind: api.CauseInvalidAccess}
	for _, tt := range []struct {
		signal       string
		address      api.Hex
		cause        api.Cause
		what, reason string // reason follows the signal
	}{
		{"SIGSEGV / SEGV_MAPERR", 0x123456, access, "invalid memory access through a wild pointer to 0x123456", " at 0x123456"},
		{"SIGSEGV / SEGV_ACCERR", 0x123456, access, "invalid memory access at 0x123456", " at 0x123456"},
		{"SIGSEGV / SI_KERNEL", 0, api.Cause{Kind: access.Kind, Guess: "why"}, "invalid memory access through a wild pointer [guess]", ""},
		{"SIGABRT / SI_TKILL", 0x7f00, api.Cause{}, "SIGABRT / SI_TKILL", " at 0x7f00"},
		{"SIGABRT", 0x7f00, api.Cause{Kind: access.Kind, Signal: "SIGSEGV"}, "invalid memory access", " at 0x7f00, from the handler for SIGSEGV"},
	} {
		c := render.NewCrash(api.Stacks{Info: api.CrashInfo{Type: tt.signal, Address: &tt.address, Cause: tt.cause}})
		if c.Headline.What != tt.what || c.Reason != tt.signal+tt.reason {
			t.Errorf("headline %q and reason %q, want %q and %q", c.Headline.What, c.Reason, tt.what, tt.signal+tt.reason)
		}
	}
}

func TestHeadlineMarksLocationInOtherThread(t *testing.T) {
	s := api.Stacks{
		Info:      api.CrashInfo{Thread: new(0), Cause: api.Cause{Kind: api.CauseAssertion}},
		Threads:   []api.Stack{{}, {Frames: []api.Frame{{Trust: api.TrustContext, Place: api.Place{Function: "idle"}}}}},
		Signature: api.Signature{Thread: 1, Frames: []string{"idle"}, Cause: api.CauseHang},
	}
	if got, want := render.NewCrash(s).Headline.Where, "in idle, thread 1 [guess]"; got != want {
		t.Errorf("location %q, want %q", got, want)
	}
}
