package watchdog_test

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/sys/sleep"
	"symkeep/internal/sys/watchdog"
)

// A slowBody sends one byte after each of its pauses. It fails when ctx ends.
type slowBody struct {
	ctx    context.Context
	pauses []time.Duration
}

func (b *slowBody) Read([]byte) (int, error) {
	if len(b.pauses) == 0 {
		return 0, io.EOF
	}
	if !sleep.For(b.ctx, b.pauses[0]) {
		return 0, b.ctx.Err()
	}
	b.pauses = b.pauses[1:]
	return 1, nil
}

func TestReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		ctx, dog := watchdog.Start(t.Context(), 4*time.Second)
		defer dog.Stop()
		time.Sleep(3 * time.Second)
		dog.Reset(30 * time.Second)
		<-ctx.Done()
		if took := time.Since(begun); took != 33*time.Second {
			t.Errorf("the context ended after %s, want 33s", took)
		}
		err := dog.Explain(ctx.Err())
		if !errors.Is(err, watchdog.ErrStalled) || errors.Is(err, context.Canceled) || err.Error() != "no progress for 30s" {
			t.Errorf("Explain(%v) = %v, want only ErrStalled, with the latest limit", ctx.Err(), err)
		}
		if err := dog.Explain(nil); err != nil {
			t.Errorf("Explain(nil) = %v, want nil", err)
		}
	})
}

func TestCancellationIsNoStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		parent, cancel := context.WithCancel(t.Context())
		ctx, dog := watchdog.Start(parent, time.Second)
		defer dog.Stop()
		cancel()
		time.Sleep(time.Minute)
		if err := dog.Explain(ctx.Err()); !errors.Is(err, context.Canceled) {
			t.Errorf("Explain(%v) = %v, want the same error", ctx.Err(), err)
		}
	})
}

func TestStop(t *testing.T) {
	ctx, dog := watchdog.Start(t.Context(), time.Hour)
	dog.Stop()
	if err := dog.Explain(ctx.Err()); !errors.Is(err, context.Canceled) {
		t.Errorf("error after Stop = %v, want %v", err, context.Canceled)
	}
}

func TestSlowSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit, pause = time.Minute, 59 * time.Second
		begun := time.Now()
		ctx, dog := watchdog.Start(t.Context(), time.Second)
		defer dog.Stop()
		got, err := io.ReadAll(dog.Reader(&slowBody{ctx, []time.Duration{pause, pause, time.Hour}}, limit, nil))
		if took := time.Since(begun); len(got) != 2 || !errors.Is(err, watchdog.ErrStalled) || took != 2*pause+limit {
			t.Errorf("ReadAll = %d bytes, %v after %s, want 2 bytes, ErrStalled after %s", len(got), err, took, 2*pause+limit)
		}
	})
}

func TestSlowConsumer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, dog := watchdog.Start(t.Context(), time.Minute)
		defer dog.Stop()
		total := 0
		body := dog.Reader(&slowBody{ctx, []time.Duration{time.Second, time.Second}}, time.Minute, func(n int) {
			total += n
			time.Sleep(time.Hour)
		})
		for _, want := range []error{nil, nil, io.EOF} {
			time.Sleep(time.Hour)
			if _, err := body.Read(make([]byte, 1)); !errors.Is(err, want) {
				t.Fatalf("Read after an hour = %v, want %v", err, want)
			}
		}
		if total != 2 {
			t.Errorf("received %d bytes, want 2", total)
		}
		if !sleep.For(ctx, time.Hour) {
			t.Errorf("the context ended after the last read: %v", context.Cause(ctx))
		}
	})
}
