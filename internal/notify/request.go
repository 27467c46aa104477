package notify

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"symkeep/internal/catalog"
)

const (
	requestTimeout = 30 * time.Second
	maxAnswer      = 4 << 10 // bytes that are read of an answer
	shownAnswer    = 300     // bytes of it in an error
)

// An Answer is the answer of a server that did not accept a request.
type Answer struct {
	Status int
	Text   string // beginning of the body, in one line
}

// Error returns a text such as "401 Unauthorized: bad credentials".
func (a *Answer) Error() string {
	s := fmt.Sprintf("%d %s", a.Status, http.StatusText(a.Status))
	if a.Text != "" {
		s += ": " + a.Text
	}
	return s
}

// errLater is wrapped by errors about a single request, which may succeed later. The server accepts other
// requests meanwhile.
var errLater = errors.New("not accepted now")

// client does not follow redirects, because requests contain secrets.
var client = &http.Client{
	Timeout:       requestTimeout,
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// post sends a JSON body. The error wraps ErrDown if the server would refuse other requests, too. It wraps
// errLater if only this request should be repeated. Other errors are permanent. The text does not contain the
// URL, which may have a secret.
func post(ctx context.Context, rawURL string, header http.Header, body string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, rawURL, strings.NewReader(body))
	if err != nil {
		return errors.New("the URL is malformed")
	}
	req.Header = header
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "symkeep")
	resp, err := client.Do(req)
	if err != nil {
		var ue *url.Error
		if errors.As(err, &ue) {
			err = ue.Err
		}
		return fmt.Errorf("%w: %s: %w", ErrDown, req.URL.Host, err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	if resp.StatusCode/100 == 2 {
		return nil
	}
	answer := &Answer{resp.StatusCode, clip(strings.TrimSpace(oneLine(string(text))), shownAnswer)}
	err = fmt.Errorf("%s: %w", req.URL.Host, answer)
	switch {
	case resp.StatusCode/100 == 3:
		return fmt.Errorf("%w: %w: redirects are not followed, so set the final URL in the rule", ErrDown, err)
	case refusesAll(resp):
		return fmt.Errorf("%w: %w", ErrDown, err)
	case resp.StatusCode/100 == 5:
		return fmt.Errorf("%w: %w", errLater, err)
	}
	return err
}

// refusesAll reports whether the server would answer other requests in the same way.
func refusesAll(resp *http.Response) bool {
	switch resp.StatusCode {
	case http.StatusUnauthorized, http.StatusProxyAuthRequired, http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests,
		http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	case http.StatusForbidden: // GitHub's answer to too many requests
		return resp.Header.Get("Retry-After") != "" || resp.Header.Get("X-RateLimit-Remaining") == "0"
	}
	return false
}

// request sends a notification to a webhook, GitHub or GitLab.
func (w *Worker) request(ctx context.Context, s *Notification, r catalog.NotifyRule) error {
	secret := ""
	if r.Secret != "" {
		var err error
		if secret, err = w.Secrets.Secret(r.Secret); err != nil {
			return fmt.Errorf("%w: %w", ErrDown, err)
		}
	}
	if r.SetsStatus() {
		return setStatus(ctx, s, r, secret)
	}
	return callWebhook(ctx, s, r.Webhook(), secret, time.Now())
}
