package api_test

import (
	"errors"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// TestJoinErrors expects the error of every server, but only the remedy for the one that needs action.
func TestJoinErrors(t *testing.T) {
	down := api.Unreachable(errors.New("a: timeout"))
	refused := errmsg.New(api.ErrRefused, remedy.Say("log in"), "b: no token")
	for want, errs := range map[string][]error{
		"a: timeout; a: timeout; check the --server address and make sure that the node is running": {down, down},
		"a: timeout; b: no token; log in": {down, refused},
		"c: failed; a: timeout; check the --server address and make sure that the node is running": {errmsg.Errorf(catalog.ErrInvalid, "c: failed"), down},
	} {
		if got := errmsg.Line(api.JoinErrors(errs)); got != want {
			t.Errorf("JoinErrors = %q, want %q", got, want)
		}
	}
}
