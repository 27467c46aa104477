package notify

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
)

const (
	requestTimeout = 30 * time.Second // including redirects
	maxRedirects   = 5
	maxAnswer      = 4 << 10 // bytes that are read of an answer
	minSecret      = 8       // bytes; a shorter secret is not removed from answers, because it may be a part of any word
)

// A client sends the requests for webhooks and commit statuses. It follows redirects itself, because http.Client would
// repeat a POST as a GET without the body, and would send the token of GitLab to other hosts.
type client struct{ transport http.RoundTripper }

// A request is a POST with a JSON body.
type request struct {
	url    string
	header http.Header
	body   []byte
	secret string // as it is in the URL or the header
	toAPI  bool   // the receiver never answers with a web page
}

// A response has the parts of an HTTP response that the client needs.
type response struct {
	status int
	header http.Header
	text   string // beginning of the body, without the secret
}

// webPage matches the start of an HTML document. The content type is no sign, because many webhooks send "ok" as text/html.
var webPage = lazyre.New(`(?i)<!doctype html|<html[\s>]`)

// post sends a request. The error wraps ErrDown if the server would probably refuse other requests on the channel, too. It wraps
// errLater if only this request should be repeated. Other errors are permanent. The text contains neither the URL nor
// the secret.
func (c client) post(ctx context.Context, r request) error {
	ctx, cancel := context.WithTimeoutCause(ctx, requestTimeout, fmt.Errorf("no response within %v", requestTimeout))
	defer cancel()
	to, err := url.Parse(r.url)
	if err != nil {
		return errors.New("the URL is malformed")
	}
	var isConnecting atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { isConnecting.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { isConnecting.Store(false) },
	})
	for redirects := 0; ; redirects++ {
		resp, err := c.roundTrip(ctx, to, r)
		switch {
		case err != nil && isConnecting.Load():
			return errmsg.Errorf(errUnreachable, "%s: %w", to.Host, shortenDialError(err))
		case err != nil:
			return fmt.Errorf("%w: %s: %w", ErrDown, to.Host, err)
		case resp.status/100 == 2 && r.toAPI && strings.HasPrefix(resp.header.Get("Content-Type"), "text/html"):
			return errmsg.New(nil, remedy.Say("check the rule's API URL"), "%s returned a web page, possibly a login page", to.Host)
		case resp.status/100 == 2 && redirects > 0 && webPage().MatchString(resp.text):
			return errmsg.New(nil, remedy.Say("check the rule's URL, or make it accessible without a login"),
				"%s redirects to a web page, possibly a login page", to.Host)
		case resp.status/100 == 2:
			return nil
		case resp.status/100 != 3:
			return answerError(to.Host, resp)
		case redirects == maxRedirects:
			return errmsg.New(nil, remedy.Say("check the rule's URL"), "%s: more than %d redirects", to.Host, maxRedirects)
		}
		next, err := redirectTarget(to, resp)
		if err != nil {
			return errmsg.New(nil, remedy.Say("set the final URL in the rule"), "%s: %w: %w", to.Host, &Answer{Status: resp.status}, err)
		}
		to = next
	}
}

// roundTrip sends r to one URL.
func (c client) roundTrip(ctx context.Context, to *url.URL, r request) (response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, to.String(), bytes.NewReader(r.body))
	if err != nil {
		return response{}, errors.New("the URL is malformed")
	}
	req.Header = r.header.Clone()
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "symkeep")
	resp, err := c.transport.RoundTrip(req)
	if err != nil {
		return response{}, err
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	return response{resp.StatusCode, resp.Header, hideSecret(string(text), r.secret)}, nil
}

// hideSecret removes a secret from an answer. The error pages of many servers repeat the path of the request.
func hideSecret(text, secret string) string {
	unescaped, _ := url.PathUnescape(secret)
	for _, s := range []string{secret, unescaped} {
		if len(s) >= minSecret {
			text = strings.ReplaceAll(text, s, SecretInURL)
		}
	}
	return text
}

// redirectTarget returns the URL at which a request may be repeated with its secret. This is the same server, or the same
// host with HTTPS in place of HTTP.
func redirectTarget(from *url.URL, resp response) (*url.URL, error) {
	location := resp.header.Get("Location")
	to, err := from.Parse(location)
	switch {
	case resp.status == http.StatusSeeOther: // RFC 9110, 15.4.4
		return nil, errors.New("this type of redirect does not allow resending the request")
	case err != nil || location == "":
		return nil, errors.New("the redirect has no valid target")
	case !strings.EqualFold(to.Hostname(), from.Hostname()):
	case to.Scheme == from.Scheme && portOf(to) == portOf(from), from.Scheme == "http" && to.Scheme == "https":
		return to, nil
	}
	return nil, fmt.Errorf("not following the redirect to %s", render.Clip(oneLine(to.Scheme+"://"+to.Host), shownAnswer))
}

func portOf(u *url.URL) string {
	switch {
	case u.Port() != "":
		return u.Port()
	case u.Scheme == "http":
		return "80"
	}
	return "443"
}
