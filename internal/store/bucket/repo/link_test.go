package repo

import (
	"testing"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket"
)

// TestProblemFollowsRemedy expects that the text of an alarm changes only when the operator has to do something else.
func TestProblemFollowsRemedy(t *testing.T) {
	missing := errmsg.New(bucket.ErrRefused, remedy.Say("create it"), "the directory does not exist")
	stillMissing := errmsg.New(bucket.ErrRefused, remedy.Say("create it"), "the directory still does not exist")
	empty := errmsg.New(bucket.ErrRefused, remedy.Say("mount it"), "the directory is empty")
	var l Link
	for _, step := range []struct{ noted, want error }{{missing, missing}, {stillMissing, missing}, {empty, empty}} {
		l.Note(Reach, step.noted)
		if got, _ := l.Problem(); got != errmsg.Line(step.want) {
			t.Errorf("problem after %q = %q, want %q", step.noted, got, errmsg.Line(step.want))
		}
	}
}
