package compat

import (
	"strings"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/symhttp/gate"
)

// Secret returns the secret that a client has sent in the place of its protocol, or else the result of gate.HeaderSecret. It ignores
// a key that does not have the form of a secret, because some clients need a key even if the cluster is open.
func Secret(req *fasthttp.Request, key []byte) string {
	if s := strings.TrimSpace(string(key)); access.IsSecret(s) {
		return s
	}
	return gate.HeaderSecret(req)
}

// Explain returns an error as one line for the user of an uploader. tokenAdvice says how this uploader gets a token, and replaces
// the advice for the commands of symkeep.
func Explain(e *api.Error, tokenAdvice string) string {
	advice := e.Remedy
	if advice.ID == remedy.SendToken || advice.ID == remedy.SetToken {
		advice = remedy.Say("%s", tokenAdvice)
	}
	return render.CleanLine(advice.After(e.Text))
}
