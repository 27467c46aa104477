package errmsg_test

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

var errKind = errors.New("invalid")

func TestKindIsNotInTheText(t *testing.T) {
	err := errmsg.Errorf(errKind, "reason %q: %w", "signature: invalid", io.EOF)
	if err.Error() != `reason "signature: invalid": EOF` || !errors.Is(err, errKind) || !errors.Is(err, io.EOF) {
		t.Errorf("error = %q, want the text alone, and that it wraps its kind and its cause", err)
	}
	if hidden := errmsg.Errorf(errKind, "%v", io.EOF); errors.Is(hidden, io.EOF) {
		t.Errorf("an error wraps a cause that was formatted with %%v")
	}
}

func TestOneRemedy(t *testing.T) {
	inner, outer := remedy.Say("mount it"), remedy.Say("choose another directory")
	cause := errmsg.New(errKind, inner, "no disk")
	for name, tt := range map[string]struct {
		err  error
		want string
	}{
		"none":        {errmsg.Errorf(errKind, "no disk"), "no disk"},
		"wrapped":     {fmt.Errorf("backup: %w", cause), "backup: no disk; mount it"},
		"quoted":      {errmsg.Errorf(io.EOF, "backup: %v", cause), "backup: no disk; mount it"},
		"of the kind": {errmsg.Errorf(cause, "backup failed"), "backup failed; mount it"},
		"replaced":    {errmsg.Advise(cause, outer), "no disk; choose another directory"},
		"removed":     {errmsg.Advise(cause, remedy.Remedy{}), "no disk"},
		"joined":      {errors.Join(io.EOF, cause), "EOF\nno disk; mount it"},
	} {
		if got := errmsg.Line(tt.err); got != tt.want {
			t.Errorf("%s: Line = %q, want %q", name, got, tt.want)
		}
	}
}

func TestJoin(t *testing.T) {
	kind := errors.New("kind")
	first := errmsg.New(nil, remedy.Say("add one"), "no name")
	second := errmsg.New(kind, remedy.Say("remove one"), "two sizes")
	if err := errmsg.Join(nil, nil); err != nil {
		t.Errorf("Join of no problems = %v", err)
	}
	if err := errmsg.Join(nil, first); err.Error() != "no name" || errmsg.RemedyOf(err).Text != "add one" {
		t.Errorf("Join of one problem = %q with the remedy %q", err, errmsg.RemedyOf(err))
	}
	if err := errmsg.Join(first, second); errmsg.Line(err) != "no name; add one\ntwo sizes; remove one" || !errors.Is(err, kind) {
		t.Errorf("Join of two problems = %q, want each with its own remedy", errmsg.Line(err))
	}
}
