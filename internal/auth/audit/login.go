package audit

import (
	"context"
	"fmt"
	"strings"
)

// maxLoginText bounds each text of a Login, in bytes. Anybody can send a token with any content.
const maxLoginText = 200

// A Login describes the person or CI job that presented an OpenID Connect token.
type Login struct {
	Name     string `json:"name,omitempty"`    // of the person or the CI job
	Subject  string `json:"subject,omitempty"` // the claim sub of the ID token
	Issuer   string `json:"issuer"`            // URL of the OpenID Connect provider
	Verified bool   `json:"verified"`          // false if the token could not be verified, so the fields above are only claims

	Rules []string `json:"rules,omitempty"` // IDs of the trust rules that accepted the login
	Token string   `json:"token,omitempty"` // ID of the token that was issued
}

type loginKey struct{}

// WithLogin returns a context in which DescribeLogin sets login.
func WithLogin(ctx context.Context, login *Login) context.Context {
	return context.WithValue(ctx, loginKey{}, login)
}

// DescribeLogin sets the Login of the entry about the request in ctx. The login must contain no secret.
func DescribeLogin(ctx context.Context, l Login) {
	login, ok := ctx.Value(loginKey{}).(*Login)
	if !ok {
		return
	}
	for _, text := range []*string{&l.Name, &l.Subject, &l.Issuer} {
		*text = strings.ToValidUTF8((*text)[:min(len(*text), maxLoginText)], "")
	}
	*login = l
}

// Who returns a short description of the person or job that sent the request.
func (e Entry) Who() string {
	switch {
	case e.Login == nil || e.Login.Name == "":
		return e.Origin.Who()
	case e.Login.Verified:
		return e.Login.Name
	}
	return fmt.Sprintf("%s, claiming to be %q", e.Origin.Who(), e.Login.Name)
}
