package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// CheckCopies is the name of a check of /readyz?for=ingest. It fails if too few nodes can store copies of new
// files.
const CheckCopies = "copies"

// shortageTimeout is how long a client retries if too few nodes are running or have disk space.
const shortageTimeout = 30 * time.Second

// A shortage is the reason why the cluster cannot accept files, although it has a leader.
type shortage struct {
	why     string
	refused error // error that the server has sent
	lasts   bool  // it has lasted for shortageTimeout, so the client stops retrying
}

// Error leaves out the server's error, which says the same about one blob.
func (s *shortage) Error() string { return s.why }

// Advice implements errmsg.Advised.
func (s *shortage) Advice() remedy.Remedy {
	return cmp.Or(errmsg.RemedyOf(s.refused), remedy.Say("run `symkeep cluster check` to see what to do"))
}

// Unwrap returns catalog.ErrConflict for a shortage that lasts, so that the agent stops. It also returns
// catalog.ErrUnavailable, so that the caller of the agent knows that a later push may succeed.
func (s *shortage) Unwrap() []error {
	if s.lasts {
		return []error{s.refused, catalog.ErrConflict, catalog.ErrUnavailable}
	}
	return []error{s.refused, catalog.ErrUnavailable}
}

// explain replaces an error of a push with its reason, if the cluster cannot accept files because too few nodes can
// store them.
func (c *Client) explain(ctx context.Context, err error) error {
	if !errors.As(err, new(*Error)) || !errors.Is(err, catalog.ErrUnavailable) && !errors.Is(err, catalog.ErrFull) {
		return err
	}
	why := c.findShortage(ctx)
	if why == "" {
		c.short.Store(nil)
		return err
	}
	now := time.Now()
	c.short.CompareAndSwap(nil, &now)
	if took := now.Sub(*c.short.Load()); took >= shortageTimeout {
		return &shortage{fmt.Sprintf("%s; gave up after %s", why, took.Round(time.Second)), err, true}
	}
	return &shortage{why, err, false}
}

// findShortage returns the reason why the server is not ready for a push because of missing nodes or disk
// space. It returns an empty text for other reasons. It ignores a server that knows no leader, because the
// other nodes may be fine without this one.
func (c *Client) findShortage(ctx context.Context) (why string) {
	req, err := c.request(ctx, "GET", "/readyz?for=ingest", nil)
	if err != nil {
		return ""
	}
	resp, err := c.fresh.Do(req)
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 64<<10))
	if err != nil || !strings.Contains(string(text), "[+] leader ok\n") {
		return ""
	}
	for line := range strings.Lines(string(text)) {
		if found, ok := strings.CutPrefix(line, "[-] "+CheckCopies+": "); ok {
			return strings.TrimSpace(found)
		}
	}
	return ""
}
