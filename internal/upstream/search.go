package upstream

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
)

// errPointer is no miss, because a debugger that can read the share gets the file from this upstream.
var errPointer = errmsg.New(nil, remedy.Say("mount the store, and run symkeep import --follow"),
	"the store has only a pointer (file.ptr), which nodes do not follow")

// pointerForm matches a file.ptr with a path. Other pointers have a message that explains a miss.
var pointerForm = lazyre.New(`^(PATH:|\\\\|/|[A-Za-z]:[\\/])`)

// Get asks for a file, and returns when the header of the answer has arrived. ctx also ends the download. The error may be ErrMiss or
// an *OutageError. Its text has no secret and no query of a URL.
//
// For an image or a PDB, Get asks for the most likely path, and then for all others at the same time. So most hits need one request,
// and a miss takes the time of two. For other files it asks for all paths at once. The search that detects two tiers needs one more round.
func (c *Client) Get(ctx context.Context, r Request) (*Download, error) {
	asked, result := map[string]bool{}, ErrMiss
	for first := true; ; first = false {
		var round []place
		for _, p := range c.layout.places(c.upstream, r.Key) {
			if !asked[p.path] {
				asked[p.path], round = true, append(round, p)
			}
			if first && isSymStoreKey(r.Key) {
				break
			}
		}
		if len(round) == 0 {
			return nil, result
		}
		d, errs := c.askAll(ctx, r, round)
		if d != nil {
			return d, nil
		}
		for _, err := range errs {
			switch status := refusedWith(err); {
			case errors.Is(err, ErrMiss), status == http.StatusBadRequest && !first: // GitLab refuses the name of a packed file
			case status == 0, status == http.StatusUnauthorized:
				return nil, err
			case errors.Is(result, ErrMiss): // a bucket that refuses one path may have another
				result = err
			}
		}
	}
}

// askAll requests places at the same time. It returns the first download that begins, or else the error of each place.
func (c *Client) askAll(ctx context.Context, r Request, places []place) (*Download, []error) {
	downloads, errs, cancels := make([]*Download, len(places)), make([]error, len(places)), make([]context.CancelFunc, len(places))
	done := make(chan int)
	for i, p := range places {
		one, cancel := context.WithCancel(ctx)
		cancels[i] = cancel
		go func() {
			downloads[i], errs[i] = c.ask(one, r, p)
			done <- i
		}()
	}
	cancelAll := func() {
		for _, cancel := range cancels {
			cancel()
		}
	}
	defer cancelAll()
	var found *Download
	for range places {
		switch i := <-done; {
		case downloads[i] == nil:
		case found != nil:
			downloads[i].Close()
		default:
			found = downloads[i]
			found.ReadCloser, cancels[i] = cancelingBody{found.ReadCloser, cancels[i]}, func() {}
			cancelAll()
			c.layout.recordHit(r.Key, places[i].form)
		}
	}
	return found, errs
}

// A cancelingBody releases the context of its request when it is closed.
type cancelingBody struct {
	io.ReadCloser
	cancel context.CancelFunc
}

// Close implements io.Closer.
func (b cancelingBody) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}

// ask requests one place. Most errors for file.ptr and index2.txt count as misses, because many servers do not expect these names.
func (c *Client) ask(ctx context.Context, r Request, p place) (*Download, error) {
	d, err := c.open(ctx, p, r)
	if p.content == plainFile || p.content == packedFile {
		return d, err
	}
	var text []byte
	if err == nil {
		defer d.Close()
		text, err = io.ReadAll(io.LimitReader(d, maxIgnored))
	}
	switch outage, failed := errors.AsType[*OutageError](err); {
	case ctx.Err() != nil:
		return nil, &OutageError{Err: context.Cause(ctx)}
	case p.content == tiersMark && failed && outage.Status != http.StatusInternalServerError: // the second tier may have the file
		return nil, err
	case p.content == pointer && pointerForm().Match(text):
		return nil, errPointer
	case p.content == tiersMark && (err == nil || errors.Is(err, ErrMiss) || refusedWith(err) == http.StatusForbidden):
		c.layout.setTiers(err == nil && !strings.HasPrefix(http.DetectContentType(text), "text/html"))
	}
	return nil, ErrMiss
}
