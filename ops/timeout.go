package ops

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/pflag"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/sys/sleep"
)

// pollEvery is how often a command that waits looks again.
const pollEvery = 500 * time.Millisecond

// A Timeout is the flag --timeout of a command that waits. 0 means no limit.
type Timeout struct{ limit time.Duration }

// Add adds the flag with a default.
func (t *Timeout) Add(f *pflag.FlagSet, limit time.Duration) {
	f.DurationVar(&t.limit, "timeout", limit, "give up and exit with status 4 after this long; 0 for no limit")
}

// Check returns a usage error if the value is negative.
func (t *Timeout) Check() error {
	if t.limit < 0 {
		return Usage("invalid --timeout %s: expected 0 or more", t.limit)
	}
	return nil
}

// Wait calls f every half second until f is done, fails with an error that is not temporary, or the time is over. why is what
// f still waits for. It becomes a part of the error when the time is over.
func (t *Timeout) Wait(ctx context.Context, f func(context.Context) (done bool, why string, err error)) error {
	wctx, cancel := ctx, context.CancelFunc(func() {})
	if t.limit > 0 {
		wctx, cancel = context.WithTimeout(ctx, t.limit)
	}
	defer cancel()
	last := api.Unreachable(errors.New("no server has responded"))
	for {
		done, why, err := f(wctx)
		switch {
		case err == nil && done:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil && wctx.Err() == nil && !IsTemporary(err):
			return err
		case err != nil && wctx.Err() == nil:
			last = err
		case err == nil:
			last = errors.New(why)
		}
		if !sleep.For(wctx, pollEvery) {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return &ExitError{ExitUnavailable, errmsg.Errorf(nil, "gave up after %s: %v", render.Duration(t.limit), last)}
		}
	}
}

// IsTemporary reports whether a retry may succeed later, for example because a server is down now.
func IsTemporary(err error) bool {
	return errors.Is(err, catalog.ErrUnavailable) || errors.Is(err, api.ErrNotLeader)
}

// passedOver reports whether another server may answer where this one did not.
func passedOver(err error) bool {
	return errors.Is(err, catalog.ErrUnavailable) || errors.Is(err, api.ErrWrongServer) || errors.Is(err, api.ErrRefused)
}
