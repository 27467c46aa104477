package render_test

import (
	"fmt"
	"slices"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

func TestRuns(t *testing.T) {
	libc := api.Frame{Module: "libc.so.6", Foreign: true}
	guessed := api.Frame{Module: "libc.so.6", Foreign: true, Export: "abort", Guess: "why"}
	own := api.Frame{Place: api.Place{Function: "int price<long>(Item const&)"}, Inlines: []api.Place{{Function: "std::map<int, int>::at(int)"}}}
	for name, tt := range map[string]struct {
		frames []api.Frame
		want   []string
	}{
		"around own code": {[]api.Frame{guessed, libc, own, libc, libc},
			[]string{"3 library calls from std::map::at to abort true", "price", "2 library calls in libc.so.6 false"}},
		"no own code":              {[]api.Frame{guessed, guessed}, []string{"abort", "abort"}},
		"lines that may be frames": {[]api.Frame{guessed, {Text: "?"}, {Offset: 1}, own}, []string{"abort", "?", "0x1", "std::map::at", "price"}},
	} {
		var got []string
		for _, r := range render.NewCrash(api.Stacks{Threads: []api.Stack{{Frames: tt.frames}}}).Threads[0].Runs() {
			if r.Summary() != "" {
				got = append(got, fmt.Sprint(r.Summary(), " ", r.Doubtful()))
				continue
			}
			for _, c := range r.Calls {
				got = append(got, c.Short().Name())
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: rows %q, want %q", name, got, tt.want)
		}
	}
}

func TestHeadlineKeepsDoubts(t *testing.T) {
	s := api.Stacks{
		Info:      api.CrashInfo{Type: "SIGABRT", Thread: new(0), Cause: api.Cause{Kind: api.CauseHang, Guess: "why"}},
		Threads:   []api.Stack{{}, {Frames: []api.Frame{{Guess: "scanned"}}}},
		Signature: api.Signature{Frames: []string{"pay"}, Place: "shop.c:9", Thread: 1},
	}
	want := render.Headline{What: "hang [guess]", Where: "in pay, shop.c:9, thread 1 [guess]", Doubt: "why"}
	if got := render.NewCrash(s).Headline; got != want {
		t.Errorf("headline %+v, want %+v", got, want)
	}
}
