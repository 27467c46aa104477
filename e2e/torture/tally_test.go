//go:build linux && slow

package main

import (
	"errors"
	"io"
	"testing"
)

func TestExitStatus(t *testing.T) {
	tl, broken := newTally(io.Discard), errors.New("no disk")
	want := func(when string, err error, status int) {
		t.Helper()
		if got := tl.exitStatus(err); got != status {
			t.Errorf("%s: exit status %d, want %d", when, got, status)
		}
	}
	want("nothing wrong", nil, 0)
	tl.late("not healthy")
	want("only too slow", nil, 3)
	want("the harness failed", broken, 2)
	tl.bug("false 404")
	want("too slow and wrong", nil, 1)
	want("wrong before the harness failed", broken, 1)
}
