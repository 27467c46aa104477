package validation

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"symkeep/internal/sleep"
	"symkeep/internal/validate"
)

// TestProgress expects that a child writes the number of checked files at most twice a second, and that the node reports the
// number until the verdict.
func TestProgress(t *testing.T) {
	var pipe bytes.Buffer
	synctest.Test(t, func(t *testing.T) {
		a := newAnswer(&pipe)
		for _, files := range []int{1, 2, 4, 3} {
			a.count(files)
			sleep.For(t.Context(), countEvery/2)
		}
		if err := errors.Join(a.write(answerLine{Done: &lastAnswer{}}), a.flush()); err != nil {
			t.Error(err)
		}
	})
	v := &Validator{}
	var told []int
	report, end := v.checked.begin("p")
	done, err := process{progress: func(files int) {
		report(files)
		told = append(told, v.Checked()["p"])
	}}.readAnswer(&pipe, &validate.Report{}, 0)
	if err != nil || done == nil || !slices.Equal(told, []int{4}) {
		t.Errorf("told %v, %v, want 4 alone", told, err)
	}
	if end(); len(v.Checked()) > 0 {
		t.Errorf("%v is left of a package with a verdict", v.Checked())
	}
}
