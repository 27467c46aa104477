//go:build linux

package planted

import (
	"reflect"
	"strings"
	"testing"

	"symkeep/internal/api"
)

func TestScore(t *testing.T) {
	var answer api.CrashGroups
	for files, notice := range map[string]string{"a1 a2": "needless", "b1": "", "b2 c1": "", "c2 d1 d2": "right"} {
		g := api.CrashGroup{SeveralBugs: notice}
		for file := range strings.FieldsSeq(files) {
			g.Crashes = append(g.Crashes, api.GroupedCrash{File: file, Info: api.CrashInfo{Cause: api.Cause{Kind: api.CauseHang}}})
		}
		answer.Groups = append(answer.Groups, g)
	}
	var bugs []Bug
	for name, cause := range map[string]string{"a": "hang", "b": "hang", "c": "null", "d": "none"} {
		bugs = append(bugs, Bug{Name: name, Cause: cause, Dumps: []Dump{{Path: name + "1"}, {Path: name + "2"}}})
	}
	var got Score
	err := got.Add(bugs, answer)
	if want := (Score{Bugs: 4, Alone: 1, Silent: 2, Alarmed: 1, Dumps: 8, WithCause: 6, Named: 4, Wrong: 4, Faults: got.Faults}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("score = %+v, %v, want %+v", got, err, want)
	}
	if got.Add(bugs, api.CrashGroups{}) == nil {
		t.Error("an answer without the dumps is no error")
	}
}

func TestScoreMessageAndLocation(t *testing.T) {
	for _, tt := range []struct {
		message, location, guess string
		shown, wrong             int
	}{
		{"no card 4711", "app.go:3", "", 1, 0},
		{"", "app.go:3", "", 0, 0},
		{"timeout", "app.go:3", "", 0, 1},
		{"no card 4711", "bufio.go:9", "", 1, 1},
		{"timeout", "bufio.go:9", "marked", 0, 0},
	} {
		cause := api.Cause{Kind: api.CausePanic, Message: tt.message, Guess: tt.guess}
		crash := api.GroupedCrash{Info: api.CrashInfo{Cause: cause}, Place: tt.location, Guess: tt.guess}
		var got Score
		got.addDump(Bug{Cause: "panic", Message: "no card"}, Dump{Location: "app.go:3", HasMessage: true}, crash)
		if got.WithMessage != 1 || got.Shown != tt.shown || got.Wrong != tt.wrong {
			t.Errorf("%+v: score = %+v", tt, got)
		}
	}
}
