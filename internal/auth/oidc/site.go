package oidc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

const (
	fetchTimeout = 10 * time.Second
	maxAnswer    = 1 << 20          // bytes; those of known issuers have less than 16 KiB
	repeatFor    = 10 * time.Second // an answer or failure is reused for as long
)

// A site is the only way to an issuer. It requests nothing from other hosts, follows no redirect, and reuses an
// answer for a moment: anybody can send tokens with invented key ids, and each of them needs a look at the keys.
type site struct {
	url       *url.URL
	transport http.RoundTripper
	now       func() time.Time
	fetches   singleflight.Group

	mu      sync.Mutex
	answers map[string]answer // by URL
}

type answer struct {
	at   time.Time
	body []byte
	err  error
}

func newSite(issuer string, now func() time.Time) *site {
	u, err := url.Parse(issuer)
	if err != nil {
		u = &url.URL{} // matches no request
	}
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.DisableKeepAlives = true // one request an hour
	return &site{url: u, transport: t, now: now, answers: map[string]answer{}}
}

func (s *site) client() *http.Client { return &http.Client{Transport: s} }

// RoundTrip implements http.RoundTripper. Every error wraps catalog.ErrUnavailable.
func (s *site) RoundTrip(req *http.Request) (*http.Response, error) {
	u := req.URL
	if u.Scheme != s.url.Scheme || !strings.EqualFold(u.Host, s.url.Host) {
		return nil, errmsg.New(catalog.ErrUnavailable, remedy.Say("if you trust that server, add the rule with --jwks-url %.200q", u),
			"its signing keys are on a different server (%s://%s)", u.Scheme, u.Host)
	}
	a := s.recent(u.String())
	if a == nil {
		v, _, _ := s.fetches.Do(u.String(), func() (any, error) { return s.ask(req), nil })
		a = v.(*answer)
	}
	if a.err != nil {
		return nil, a.err
	}
	return &http.Response{
		StatusCode: http.StatusOK, Status: "200 OK", Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: http.Header{"Content-Type": {"application/json"}}, ContentLength: int64(len(a.body)),
		Body: io.NopCloser(bytes.NewReader(a.body)), Request: req,
	}, nil
}

func (s *site) recent(u string) *answer {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a, ok := s.answers[u]; ok && s.now().Sub(a.at) < repeatFor {
		return &a
	}
	return nil
}

func (s *site) ask(req *http.Request) *answer {
	body, err := s.fetch(req)
	if err != nil {
		err = errmsg.Errorf(catalog.ErrUnavailable, "%w", err)
	}
	a := answer{s.now(), body, err}
	s.mu.Lock()
	defer s.mu.Unlock()
	for u, old := range s.answers {
		if a.at.Sub(old.at) >= repeatFor {
			delete(s.answers, u)
		}
	}
	s.answers[req.URL.String()] = a
	return &a
}

// fetch goes on if the request that caused it ends: others wait for the same answer.
func (s *site) fetch(req *http.Request) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(req.Context()), fetchTimeout)
	defer cancel()
	resp, err := s.transport.RoundTrip(req.Clone(ctx))
	if err != nil {
		if ctx.Err() != nil {
			return nil, fmt.Errorf("no response within %s", fetchTimeout)
		}
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s returned %s, expected 200", req.URL.Path, resp.Status)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer+1))
	if err == nil && len(body) > maxAnswer {
		err = errors.New("the response exceeds 1 MiB")
	}
	return body, err
}
