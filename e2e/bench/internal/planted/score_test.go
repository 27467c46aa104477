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
		bugs = append(bugs, Bug{name, cause, []string{name + "1", name + "2"}})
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
