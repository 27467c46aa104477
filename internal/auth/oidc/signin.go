package oidc

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/textfile"
)

// A SignIn lets people log in to the web interface at an OpenID Connect provider. It uses the authorization code flow with
// PKCE (RFC 6749 section 4.1, RFC 7636). What a person may do then follows from the rules that CI jobs have, too.
type SignIn struct {
	issuer string
	client oauth2.Config // without scopes, unless the operator has chosen them

	mu      sync.Mutex
	pending map[string]*Login // by ID token, while Finish runs
}

// SignInConfig describes a client that the provider knows.
type SignInConfig struct {
	Issuer, ClientID string
	SecretFile       string // empty for a client without a secret
	Scopes           string // separated by commas or blanks; default: email and profile, and groups if the provider offers it
}

// An Attempt is what a browser keeps while a person is at the provider.
type Attempt struct {
	State    string `json:"state"`
	Verifier string `json:"verifier"`
	Guessed  bool   `json:"guessed,omitempty"` // the scope groups was requested only because the provider offers it

	TooManyGroups bool `json:"too_many_groups,omitempty"` // the scope groups is left out because of ErrTooManyGroups
}

// GuessedWrong reports whether the provider has refused the attempt, and may accept it without the scope groups. Keycloak, for
// example, offers all scopes of the realm, but refuses a scope that is not assigned to the client.
func (a Attempt) GuessedWrong(state, refusal string) bool {
	return a.Guessed && state == a.State && refusal == "invalid_scope"
}

// ErrTooManyGroups is an error of Finish. The login may succeed if it begins again without the scope groups.
var ErrTooManyGroups = errors.New("the provider sent no usable ID token for the groups scope")

// NewSignIn returns the login for a client.
func NewSignIn(cfg SignInConfig) (*SignIn, error) {
	issuer := cfg.Issuer
	if err := CheckIssuer(issuer); err != nil {
		return nil, err
	}
	if cfg.ClientID == "" {
		return nil, errmsg.New(catalog.ErrInvalid, remedy.Say("use the one that the provider assigned to symkeep"),
			"login at %s: the client ID is missing", issuer)
	}
	s := &SignIn{issuer: issuer, client: oauth2.Config{ClientID: cfg.ClientID, Scopes: splitList(cfg.Scopes)}, pending: map[string]*Login{}}
	if len(s.client.Scopes) > 0 && !slices.Contains(s.client.Scopes, oidc.ScopeOpenID) {
		s.client.Scopes = slices.Insert(s.client.Scopes, 0, oidc.ScopeOpenID)
	}
	if cfg.SecretFile != "" {
		secret, err := textfile.ReadSmall(cfg.SecretFile)
		if err != nil {
			return nil, fmt.Errorf("login at %s: %w", issuer, err)
		}
		s.client.ClientSecret = strings.TrimSpace(string(secret))
	}
	return s, nil
}

// Begin returns the address at the provider to which the browser goes next. The provider sends it to callback afterwards.
// previous is the attempt that has guessed wrong, or the zero value.
func (s *SignIn) Begin(ctx context.Context, callback string, previous Attempt) (next string, a Attempt, err error) {
	client, provider, err := s.discover(withProviderClient(ctx), callback)
	if err != nil {
		return "", a, err
	}
	a = Attempt{State: oauth2.GenerateVerifier(), Verifier: oauth2.GenerateVerifier(), TooManyGroups: previous.TooManyGroups}
	if len(client.Scopes) == 0 {
		client.Scopes = []string{oidc.ScopeOpenID, "email", "profile"}
		var offered Claims
		if a.Guessed = !previous.Guessed && provider.Claims(&offered) == nil && offered.Has("scopes_supported", "groups"); a.Guessed {
			client.Scopes = append(client.Scopes, "groups")
		}
	}
	return client.AuthCodeURL(a.State, oauth2.S256ChallengeOption(a.Verifier)), a, nil
}

// Finish ends the login of a person whom the provider sent back with a code. It calls admit with the ID token, and returns the
// error of admit. During that call, Pending returns the login.
func (s *SignIn) Finish(ctx context.Context, callback, state, code string, a Attempt, admit func(idToken string) error) error {
	if a.State == "" || state != a.State {
		return errmsg.New(nil, remedy.Say("try again"), "this login has expired or was started elsewhere")
	}
	ctx = withProviderClient(ctx)
	client, provider, err := s.discover(ctx, callback)
	if err != nil {
		return err
	}
	t, err := client.Exchange(ctx, code, oauth2.VerifierOption(a.Verifier))
	switch {
	case a.Guessed && refusesToken(err):
		return ErrTooManyGroups
	case err != nil:
		return fmt.Errorf("login at %s: %w", s.issuer, err)
	}
	token, ok := t.Extra("id_token").(string)
	switch {
	case !ok:
		return fmt.Errorf("login at %s: the provider sent no ID token", s.issuer)
	case a.Guessed && len(token) > MaxToken:
		return ErrTooManyGroups
	}
	login := readUserInfo(ctx, provider, t)
	login.withoutGroups = a.TooManyGroups
	s.mu.Lock()
	s.pending[token] = login
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.pending, token)
	}()
	return admit(token)
}

// refusesToken reports whether the provider issues no token. Okta does this if a person has more than 100 groups for the claim:
// github.com/okta/okta-auth-js, issue 1031. The error code does not tell, because package oauth2 repeats the request with the used code.
func refusesToken(err error) bool {
	answer, ok := errors.AsType[*oauth2.RetrieveError](err)
	return ok && answer.Response.StatusCode/100 == 4
}

// Pending returns the login with this ID token if Finish is running for it, and otherwise nil. s may be nil.
//
// The API does not accept userinfo or an access token beside the ID token. Userinfo is not signed, and an access token may
// belong to another client of the provider, whose owner chooses the claims.
func (s *SignIn) Pending(idToken string) *Login {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pending[idToken]
}

// discover returns the provider, and the client with the addresses of the provider.
func (s *SignIn) discover(ctx context.Context, callback string) (oauth2.Config, *oidc.Provider, error) {
	client := s.client
	provider, err := oidc.NewProvider(ctx, s.issuer)
	if err != nil {
		return client, nil, fmt.Errorf("login at %s: %w", s.issuer, err)
	}
	client.RedirectURL, client.Endpoint = callback, provider.Endpoint()
	return client, provider, nil
}

// withProviderClient returns a context for requests to the provider. They follow no redirect, and their time and answers are limited.
func withProviderClient(ctx context.Context) context.Context {
	return oidc.ClientContext(ctx, &http.Client{
		Transport: limitedAnswers{}, Timeout: fetchTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	})
}

// limitedAnswers is the default transport, but reading more than maxAnswer bytes of an answer fails.
type limitedAnswers struct{}

// RoundTrip implements http.RoundTripper.
func (limitedAnswers) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err == nil {
		resp.Body = http.MaxBytesReader(nil, resp.Body, maxAnswer)
	}
	return resp, err
}

// AttemptTime is how long a person may take at the provider.
const AttemptTime = 10 * time.Minute
