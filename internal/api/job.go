package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"symkeep/internal/auth/access"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/sleep"
)

// A JobToken returns a new OIDC token for the CI job of this process. The error is oidc.ErrNoJob if the
// process does not run in a CI job. Other errors explain how to change the job.
type JobToken func(ctx context.Context) (string, error)

type jobTokenKey struct{}

// WithJobToken returns a context whose requests log in with the token of a CI job, if the server requires a
// token and the client has none.
func WithJobToken(ctx context.Context, token JobToken) context.Context {
	return context.WithValue(ctx, jobTokenKey{}, token)
}

const (
	renewBefore = 10 * time.Minute // renew the token early, because a request may take long
	tokenPause  = 100 * time.Millisecond
	tokenPauses = 4 // each three times as long as the one before, about 4 seconds in total
)

// do sends a request. It returns an *Error for every status but success. In a CI job it first logs in if that
// is necessary.
func (c *caller) do(req *http.Request) (*http.Response, error) {
	job, _ := req.Context().Value(jobTokenKey{}).(JobToken)
	if job == nil || !c.typed || c.hasToken() {
		return c.send(req)
	}
	used := c.addCredentials(req) // set it again, because another request may have logged in meanwhile
	if used != nil && used.until != nil && time.Until(*used.until) < renewBefore {
		if c.login(req.Context(), job, used) == nil { // after an error try the old token
			used = c.addCredentials(req)
		}
	}
	resp, err := c.send(req)
	if !asksForToken(err) {
		return resp, err
	}
	switch failed := c.login(req.Context(), job, used); {
	case errors.Is(failed, oidc.ErrNoJob):
		return nil, err
	case failed != nil:
		return nil, fmt.Errorf("%s: cannot authenticate this CI job: %w", c.base, failed)
	}
	return c.repeat(req)
}

// hasToken reports whether the user has given this client a token.
func (c *caller) hasToken() bool {
	password, _ := c.user.Password()
	token := c.token.Load()
	return token != nil && token.until == nil || strings.HasPrefix(password, string(access.API))
}

func asksForToken(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.Status == http.StatusUnauthorized && e.Node != ""
}

// login exchanges the token of the job for a token of the cluster. If another request has already replaced
// the token used, login does nothing.
func (c *caller) login(ctx context.Context, job JobToken, used *clientToken) error {
	_, err, _ := c.logins.Do("", func() (any, error) {
		if c.token.Load() != used {
			return nil, nil
		}
		return nil, c.exchange(WithJobToken(ctx, nil), job)
	})
	if ctx.Err() == nil && (errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)) {
		err = errmsg.Errorf(catalog.ErrUnavailable, "the request timed out") // the login belonged to another request, whose context has ended
	}
	return err
}

func (c *caller) exchange(ctx context.Context, job JobToken) error {
	u, err := url.Parse(c.base)
	if err != nil {
		return err
	}
	token, err := job(ctx)
	switch {
	case errors.Is(err, oidc.ErrNoJob), errors.Is(err, catalog.ErrUnavailable):
		return err
	case err != nil:
		return errmsg.Errorf(ErrRefused, "%w", err)
	case u.Scheme != "https" && !catalog.IsLoopback(u.Hostname()):
		return errmsg.New(ErrRefused, remedy.Say("use https://%s", u.Host), "its token is only sent over HTTPS, so that it cannot be intercepted")
	}
	var out ExchangeResponse
	if _, err := c.call(ctx, "POST", exchangePath, ExchangeRequest{IDToken: token}, &out); err != nil {
		return err
	}
	c.token.Store(&clientToken{out.Secret, &out.Expires})
	return nil
}

// repeat sends a request again after a login. It retries for some seconds, because the next node behind a
// load balancer may not know the new token yet.
func (c *caller) repeat(req *http.Request) (*http.Response, error) {
	if req.Body != nil && req.Body != http.NoBody && req.GetBody == nil {
		return nil, errmsg.Errorf(catalog.ErrUnavailable, "%s: this CI job's token was renewed, so the file must be sent again", c.base)
	}
	pause := tokenPause
	for i := 0; ; i++ {
		again := req.Clone(req.Context())
		if req.GetBody != nil {
			body, err := req.GetBody()
			if err != nil {
				return nil, err
			}
			again.Body = body
		}
		c.addCredentials(again)
		resp, err := c.send(again)
		if !asksForToken(err) || i == tokenPauses {
			return resp, err
		}
		if !sleep.For(req.Context(), pause) {
			return nil, req.Context().Err()
		}
		pause *= 3
	}
}
