package ops

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/sys/sleep"
)

// probeEvery is how often a long request checks that its server is still running.
const probeEvery = 5 * time.Second

// sendLong is like Send, for a request whose time depends on the size of the catalog.
func sendLong[Q, A any](ctx context.Context, s *Servers, f func(*api.Client, context.Context, Q) (A, error), q Q) (answer A, err error) {
	err = s.doLong(ctx, func(ctx context.Context, c *api.Client) (err error) {
		answer, err = f(c, ctx, q)
		return err
	})
	return answer, err
}

// doLong is like Do, but waits for as long as the server responds to health checks.
func (s *Servers) doLong(ctx context.Context, f func(context.Context, *api.Client) error) error {
	return s.Try(ctx, 0, func(ctx context.Context, c *api.Client) (bool, error) {
		return true, whileLive(ctx, c, f)
	})
}

func whileLive(ctx context.Context, c *api.Client, f func(context.Context, *api.Client) error) error {
	var probing sync.WaitGroup
	defer probing.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silent := api.Unreachable(fmt.Errorf("%s: no response for %s", c.Base(), AnswerTimeout))
	deadline := time.AfterFunc(AnswerTimeout, func() { cancel(silent) })
	defer deadline.Stop()
	probing.Go(func() {
		for sleep.For(ctx, probeEvery) {
			if c.Live(ctx) == nil {
				deadline.Reset(AnswerTimeout)
			}
		}
	})
	err := f(ctx, c)
	if err != nil && errors.Is(context.Cause(ctx), silent) {
		return silent
	}
	return err
}
