package render_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

// stackOf returns a stack with one frame for each letter.
func stackOf(functions string) (s api.Stack) {
	for i, name := range functions {
		s.Frames = append(s.Frames, api.Frame{Frame: i, Offset: api.Hex(name), Place: api.Place{Function: string(name)}})
	}
	return s
}

func TestCrashGroupsThreads(t *testing.T) {
	s := api.Stacks{Info: api.CrashInfo{Thread: new(2)}, Threads: []api.Stack{stackOf("ab"), stackOf("ac"), stackOf("ab"), stackOf("ab"), stackOf("ab")}}
	s.Threads[4].Name = api.LastException
	s.Threads[1].Name, s.Threads[1].ID = "worker", 77
	var got []string
	for _, thread := range render.NewCrash(s).Threads {
		got = append(got, fmt.Sprint(thread.Title, " ", thread.Crashed))
	}
	want := []string{"thread 2 true", "Last Exception Backtrace false", "thread 0, and 1 more with the same stack false", `thread 1 "worker" (id 77) false`}
	if !slices.Equal(got, want) {
		t.Errorf("threads = %q, want %q", got, want)
	}
}

func TestCrashShortensRecursion(t *testing.T) {
	for _, tt := range []struct{ stack, want string }{
		{"xaaaam", "xaaaam"},
		{"x" + strings.Repeat("a", 20) + "m", "xa(frames 2 to 20 repeat frame 1)m"},
		{strings.Repeat("abc", 10) + "am", "abc(frames 3 to 29 repeat frames 0 to 2)am"},
	} {
		got := ""
		for _, c := range render.NewCrash(api.Stacks{Threads: []api.Stack{stackOf(tt.stack)}}).Threads[0].Calls {
			if got += c.Name(); c.Repeats != "" {
				got += "(" + c.Repeats + ")"
			}
		}
		if got != tt.want {
			t.Errorf("calls of %s = %s, want %s", tt.stack, got, tt.want)
		}
	}
}
