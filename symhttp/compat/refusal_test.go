package compat_test

import (
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/symhttp/compat"
)

func TestExplain(t *testing.T) {
	const text = "token 1 (ci: set SYMKEEP_TOKEN here) has expired" // the label is the user's text
	for r, want := range map[remedy.Remedy]string{
		remedy.SetToken.With("a new token"): text + "; pass --api-key",
		remedy.SendToken.With():             text + "; pass --api-key",
		remedy.Say("use https://"):          text + "; use https://",
		{}:                                  text,
	} {
		refusal := api.NewError(errmsg.New(api.ErrRefused, r, text), "n1")
		if got := compat.Explain(refusal, "pass --api-key"); got != want {
			t.Errorf("Explain = %q, want %q", got, want)
		}
	}
}
