package gate

import (
	"bytes"
	"encoding/base64"
	"strings"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
)

// A SecretReader returns the secret of the token in a request, or an empty text if there is none. Each protocol has its own place
// for the secret, such as a header or a parameter of the query.
type SecretReader func(*fasthttp.Request) string

var tokenHeader, authorizationHeader = []byte(api.HeaderToken), []byte("Authorization")

// HeaderSecret is the SecretReader of /api/v1, the web interface and debuggers. It reads the header X-Symkeep-Token, or Authorization
// with the scheme Bearer or Basic. It ignores passwords that do not have the form of a secret,
// because they belong to a proxy in front of the node.
func HeaderSecret(req *fasthttp.Request) string {
	h := &req.Header
	if s := h.PeekCanonical(tokenHeader); len(s) > 0 {
		return string(bytes.TrimSpace(s))
	}
	line := h.PeekCanonical(authorizationHeader)
	if len(line) == 0 {
		return ""
	}
	scheme, value, _ := strings.Cut(string(line), " ")
	value = strings.TrimSpace(value)
	switch {
	case strings.EqualFold(scheme, "Bearer") && access.IsSecret(value):
		return value
	case strings.EqualFold(scheme, "Basic"):
		text, err := base64.StdEncoding.DecodeString(value)
		if err != nil {
			return ""
		}
		user, password, _ := strings.Cut(string(text), ":")
		if access.IsSecret(password) {
			return password
		}
		if access.IsSecret(user) && password == "" { // https://SECRET@symbols
			return user
		}
	}
	return ""
}
