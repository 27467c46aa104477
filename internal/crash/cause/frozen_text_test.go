package cause

import (
	"testing"

	"symkeep/internal/api"
)

// A client sends these guesses with a crash. The node compares their text, and drops a guess if the stack trace confirms the cause.
// Client and node may run different versions, so the wording must not change.
func TestFrozenGuesses(t *testing.T) {
	for _, tt := range []struct {
		sent       api.Cause
		want       string
		confirming api.Frame
	}{
		{
			MayBeCaught(api.Cause{Kind: api.CauseException}),
			"the program may have caught the exception before it aborted",
			api.Frame{Place: api.Place{Function: "__cxa_throw"}},
		},
		{
			api.Cause{Kind: api.CauseNullPointer, Guess: guessEarlierFault},
			"the stack has the record of this fault, but its handler may have returned",
			api.Frame{Interrupted: true},
		},
	} {
		if tt.sent.Guess != tt.want {
			t.Errorf("guess = %q, want %q", tt.sent.Guess, tt.want)
		}
		stacks := &api.Stacks{Info: api.CrashInfo{Type: "SIGABRT", Thread: new(0)}, Threads: []api.Stack{{Frames: []api.Frame{tt.confirming}}}}
		if got := Of(api.Cause{Kind: tt.sent.Kind, Guess: tt.want}, stacks); got.Guess != "" {
			t.Errorf("Of kept the guess %q although the stack trace confirms the cause", got.Guess)
		}
	}
}
